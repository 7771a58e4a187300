package encoding

import "testing"

func TestValueEnd_EveryWidthAndEveryTruncation(t *testing.T) {
	for _, value := range []string{
		"\x40", "\x50a", "\x60ab", "\x70abcd", "\x80abcdefgh", "\x98abcdefghijklmnop",
		"\xa1\x00", "\xa1\x02ab", "\xc0\x02\x01\x40", "\xe0\x02\x01\x40",
		"\xb1\x00\x00\x00\x00", "\xb1\x00\x00\x00\x02ab", "\xd0\x00\x00\x00\x05\x00\x00\x00\x01\x40", "\xf0\x00\x00\x00\x05\x00\x00\x00\x01\x40",
		"\x00\x53\x70\xa1\x01a", "\x00\xa3\x01d\x00\x53\x01\x40",
	} {
		b := []byte("\xff" + value + "\x40")
		for end := range len(b) + 1 {
			want := 1 + len(value)
			if end < want {
				want = -1
			}
			if got := ValueEnd(b[:end], 1, end); got != want {
				t.Errorf("% x, cut at %d: the end is %d, want %d", value, end, got, want)
			}
		}
	}
	if got := ValueEnd([]byte("\x01\x40\x40"), 0, 3); got != -1 {
		t.Errorf("an unknown format code ends at %d", got)
	}
}
