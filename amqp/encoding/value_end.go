package encoding

import "encoding/binary"

// ValueEnd returns the offset at which the value that begins at b[at] ends, or -1 if that is beyond end or cannot be
// determined. It reads only constructors and sizes (§1.6).
func ValueEnd(b []byte, at, end int) int {
	if at < 0 || at >= end {
		return -1
	}
	switch code := b[at]; code >> 4 {
	case 0x4:
		at++
	case 0x5:
		at += 2
	case 0x6:
		at += 3
	case 0x7:
		at += 5
	case 0x8:
		at += 9
	case 0x9:
		at += 17
	case 0xa, 0xc, 0xe:
		if at+1 >= end {
			return -1
		}
		at += 2 + int(b[at+1])
	case 0xb, 0xd, 0xf:
		if at+4 >= end {
			return -1
		}
		n := binary.BigEndian.Uint32(b[at+1:])
		if uint64(n) > uint64(end-at-5) {
			return -1
		}
		at += 5 + int(n)
	default: // described: descriptor, then value
		if code != 0 {
			return -1
		}
		return ValueEnd(b, ValueEnd(b, at+1, end), end)
	}
	if at > end {
		return -1
	}
	return at
}
