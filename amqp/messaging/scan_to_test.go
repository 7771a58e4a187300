package messaging

import (
	"encoding/binary"
	"slices"
	"testing"
)

func TestPropertiesTo_EveryKindOfMessageID(t *testing.T) {
	for _, id := range []string{"\x40", "\x44", "\x53\x07", "\x80abcdefgh", "\x98abcdefghijklmnop", "\xa0\x02id", "\xa1\x02id"} {
		for to, want := range map[string]string{"\xa1\x05queue": "queue", "\x40": ""} {
			fields := []byte(id + "\xa0\x01u" + to)
			short := append([]byte{0, 0x53, 0x73, 0xc0, byte(1 + len(fields)), 3}, fields...)
			long := slices.Concat(binary.BigEndian.AppendUint32([]byte{0, 0x53, 0x73, 0xd0}, uint32(4+len(fields))), []byte{0, 0, 0, 3}, fields)
			for _, section := range [][]byte{short, long} {
				if got, ok, sure := fastTo(section); !sure || string(got) != want || ok != (want != "") {
					t.Errorf("% x: got %q, %t, sure %t, want %q", section, got, ok, sure, want)
				}
				for n := range len(section) {
					if got, _, err := PropertiesTo(section[:n:n]); err == nil {
						t.Errorf("% x, cut at %d: got %q and no error", section, n, got)
					}
				}
			}
		}
	}
}
