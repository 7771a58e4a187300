package filter

import (
	"encoding/binary"
	"math"
)

// A kind is the type of a value. Numeric kinds are in the order of promotion.
type kind uint8

const (
	kindNull kind = iota // also the truth value unknown
	kindBool
	kindInt
	kindLong
	kindUlong // only above the range of long
	kindFloat
	kindDouble
	kindString // also a symbol
	kindBinary
	kindOpaque   // any other AMQP type; compared by its encoding
	kindMismatch // result of arithmetic on a non-number; comparable to nothing
)

func (k kind) numeric() bool { return k >= kindInt && k <= kindDouble }

type value struct {
	bytes []byte
	bits  uint64 // a boolean, an integer, or the bits of a float64
	kind  kind
}

func boolValue(b bool) value {
	if b {
		return value{kind: kindBool, bits: 1}
	}
	return value{kind: kindBool}
}

func intValue(n int32) value      { return value{kind: kindInt, bits: uint64(n)} }
func longValue(n int64) value     { return value{kind: kindLong, bits: uint64(n)} }
func floatValue(f float32) value  { return value{kind: kindFloat, bits: math.Float64bits(float64(f))} }
func doubleValue(f float64) value { return value{kind: kindDouble, bits: math.Float64bits(f)} }
func stringValue(b []byte) value  { return value{kind: kindString, bytes: b} }

func ulongValue(n uint64) value {
	if n > math.MaxInt64 {
		return value{kind: kindUlong, bits: n}
	}
	return longValue(int64(n))
}

// promoted converts a number to float if to is kindFloat, else to double.
func (v *value) promoted(to kind) float64 {
	switch {
	case v.kind >= kindFloat:
		return math.Float64frombits(v.bits)
	case v.kind == kindUlong && to == kindFloat:
		return float64(float32(v.bits))
	case v.kind == kindUlong:
		return float64(v.bits)
	case to == kindFloat:
		return float64(float32(int64(v.bits)))
	}
	return float64(int64(v.bits))
}

// encodedLen returns the length of the AMQP value that b begins with, or 0 if it
// is malformed or truncated. Unlike Decoder.Skip it does not look inside: the
// high nibble of a format code determines the width (§1.2.2).
func encodedLen(b []byte) int {
	n := uint64(0)
	size := uint64(len(b))
	for pending := 1; pending > 0; pending-- {
		if n >= size {
			return 0
		}
		code := b[n]
		n++
		switch code >> 4 {
		case 0x4:
		case 0x5, 0x6, 0x7, 0x8, 0x9:
			n += 1 << (code>>4 - 5)
		case 0xa, 0xc, 0xe:
			if n >= size {
				return 0
			}
			n += 1 + uint64(b[n])
		case 0xb, 0xd, 0xf:
			if n+4 > size {
				return 0
			}
			n += 4 + uint64(binary.BigEndian.Uint32(b[n:]))
		default:
			if code != 0 {
				return 0
			}
			pending += 2 // a descriptor and its value
		}
	}
	if n > size {
		return 0
	}
	return int(n)
}

// decode reads b, which is exactly one value according to encodedLen. An unsigned
// type becomes the smallest Java type that holds it, and a timestamp a long.
func (v *value) decode(b []byte) {
	be := binary.BigEndian
	switch code, data := b[0], b[1:]; code {
	case 0x40:
		*v = value{}
	case 0x41, 0x42:
		*v = boolValue(code == 0x41)
	case 0x56:
		*v = boolValue(data[0] != 0)
	case 0x43, 0x44: // uint0, ulong0
		*v = longValue(0)
	case 0x50: // ubyte
		*v = intValue(int32(data[0]))
	case 0x51, 0x54: // byte, smallint
		*v = intValue(int32(int8(data[0])))
	case 0x52, 0x53: // smalluint, smallulong
		*v = longValue(int64(data[0]))
	case 0x55: // smalllong
		*v = longValue(int64(int8(data[0])))
	case 0x60: // ushort
		*v = intValue(int32(be.Uint16(data)))
	case 0x61: // short
		*v = intValue(int32(int16(be.Uint16(data))))
	case 0x70: // uint
		*v = longValue(int64(be.Uint32(data)))
	case 0x71:
		*v = intValue(int32(be.Uint32(data)))
	case 0x72:
		*v = floatValue(math.Float32frombits(be.Uint32(data)))
	case 0x80:
		*v = ulongValue(be.Uint64(data))
	case 0x81, 0x83: // long, timestamp
		*v = longValue(int64(be.Uint64(data)))
	case 0x82:
		*v = value{kind: kindDouble, bits: be.Uint64(data)}
	case 0xa0:
		*v = value{kind: kindBinary, bytes: data[1:]}
	case 0xb0:
		*v = value{kind: kindBinary, bytes: data[4:]}
	case 0xa1, 0xa3:
		*v = stringValue(data[1:])
	case 0xb1, 0xb3:
		*v = stringValue(data[4:])
	default:
		*v = value{kind: kindOpaque, bytes: b}
	}
}
