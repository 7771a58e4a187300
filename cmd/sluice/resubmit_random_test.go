package main

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// formatCodes has every format code of AMQP 1.0, §1.6.
const formatCodes = "\x40\x41\x42\x43\x44\x45\x50\x51\x52\x53\x54\x55\x56\x60\x61\x70\x71\x72\x73\x74\x80\x81\x82\x83\x84\x94\x98" +
	"\xa0\xa1\xa3\xb0\xb1\xb3\xc0\xc1\xd0\xd1\xe0\xf0"

// A wireGenerator writes random AMQP encodings byte by byte, including those that no encoder would choose.
type wireGenerator struct {
	*rand.Rand
	used map[byte]bool // the format codes so far
}

func (g wireGenerator) unusedCodes() []byte {
	used := slices.Collect(maps.Keys(g.used))
	return slices.DeleteFunc([]byte(formatCodes), func(code byte) bool { return slices.Contains(used, code) })
}

func (g wireGenerator) bytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(g.Uint32())
	}
	return b
}

// code returns a random format code, which is that of a primitive at depth 0.
func (g wireGenerator) code(depth int) byte {
	n := len(formatCodes)
	if depth == 0 {
		n = strings.IndexByte(formatCodes, 0xc0)
	}
	return formatCodes[g.IntN(n)]
}

func (g wireGenerator) value(depth int) []byte {
	if depth > 0 && g.IntN(8) == 0 {
		return slices.Concat([]byte{0x00, 0xa3, 3, 'x', ':', 'y'}, g.value(depth-1))
	}
	return g.valueOf(g.code(depth), depth)
}

func (g wireGenerator) valueOf(code byte, depth int) []byte {
	return append([]byte{code}, g.content(code, depth)...)
}

// content returns what follows the format code in a value.
func (g wireGenerator) content(code byte, depth int) []byte {
	g.used[code] = true
	switch {
	case code == 0x56:
		return []byte{byte(g.IntN(2))}
	case code == 0x73:
		return binary.BigEndian.AppendUint32(nil, g.Uint32N(0xd800))
	case code < 0xa0:
		return g.bytes([]int{0, 1, 2, 4, 8, 16}[code>>4-4])
	case code == 0xa0 || code == 0xb0:
		return sized(code, g.bytes(g.IntN(9)))
	case code < 0xc0:
		return sized(code, []byte("abcdefgh"[g.IntN(9):]))
	}
	for {
		var elements []byte
		count := g.IntN(4)
		if code >= 0xe0 {
			elements = []byte{g.code(depth - 1)}
		} else if code&1 == 1 {
			count *= 2
		}
		for range count {
			if code >= 0xe0 {
				elements = append(elements, g.content(elements[0], depth-1)...)
			} else {
				elements = append(elements, g.value(depth-1)...)
			}
		}
		if len(elements) < 255 || isWide(code) {
			return sized(code, append(number(code, count), elements...))
		}
	}
}

func isWide(code byte) bool { return code&0x10 != 0 }

// number encodes a size or count in the width that the format code demands.
func number(code byte, n int) []byte {
	if isWide(code) {
		return binary.BigEndian.AppendUint32(nil, uint32(n))
	}
	return []byte{byte(n)}
}

func sized(code byte, content []byte) []byte { return append(number(code, len(content)), content...) }

func (g wireGenerator) section(descriptor byte, value []byte) []byte {
	if g.IntN(4) == 0 {
		return append([]byte{0x00, 0x80, 0, 0, 0, 0, 0, 0, 0, descriptor}, value...)
	}
	return append([]byte{0x00, 0x53, descriptor}, value...)
}

// namedValues returns a map of primitives, whose keys have the given format code and are in random order.
func (g wireGenerator) namedValues(keyCode byte) []byte {
	entries := number(0xd1, 6)
	for _, i := range g.Perm(3) {
		entries = slices.Concat(entries, []byte{keyCode, 1, 'a' + byte(i)}, g.value(0))
	}
	return append([]byte{0xd1}, sized(0xd1, entries)...)
}

// bareMessage returns a random bare message, sometimes with a footer.
func (g wireGenerator) bareMessage() (b []byte) {
	if g.IntN(2) == 0 {
		id := g.valueOf([]byte{0x80, 0x98, 0xb0, 0xb1}[g.IntN(4)], 0)
		b = g.section(0x73, append([]byte{0xd0}, sized(0xd0, slices.Concat(number(0xd0, 3), id, []byte{0x40, 0x40}))...))
	}
	if g.IntN(2) == 0 {
		b = append(b, g.section(0x74, g.namedValues(0xa1))...)
	}
	switch g.IntN(6) {
	case 0:
		for range 1 + g.IntN(3) {
			size := []int{0, 5, 300, 40_000}[g.IntN(4)] // two of the largest exceed a frame
			b = append(b, g.section(0x75, append([]byte{0xb0}, sized(0xb0, g.bytes(size))...))...)
		}
	case 1:
		for range 1 + g.IntN(3) {
			b = append(b, g.section(0x76, g.valueOf(0xd0, 3))...)
		}
	case 2:
		b = append(b, g.section(0x77, g.valueOf(0xd1, 3))...)
	default:
		b = append(b, g.section(0x77, g.value(3))...)
	}
	if g.IntN(4) == 0 {
		b = append(b, g.section(0x78, g.namedValues(0xa3))...)
	}
	return b
}
