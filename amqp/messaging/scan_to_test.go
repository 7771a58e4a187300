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
				if got, _, ok, sure := fastTo(section); !sure || string(got) != want || ok != (want != "") {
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

func FuzzPropertiesRoute(f *testing.F) {
	for _, rest := range []string{"\x40\xa1\x01r", "\xa1\x01s\xa1\x01r", "\x40\xa1\x00", "\x40\x40", "\x40\xb1\x00\x00\x00\x01r", "\x40\xb1\x00\x00\x00\x00"} {
		fields := "\x40\x40\xa1\x01t" + rest
		f.Add(append([]byte{0, 0x53, 0x73, 0xc0, byte(1 + len(fields)), 5}, fields...))
	}
	f.Fuzz(func(t *testing.T, section []byte) {
		to, hasReplyTo, err := PropertiesRoute(section)
		if want, _, wantErr := PropertiesTo(section); string(to) != string(want) || (err == nil) != (wantErr == nil) {
			t.Fatalf("got %q and %v, want %q and %v", to, err, want, wantErr)
		}
		if replyTo, err := PropertiesReplyTo(section); err == nil && len(to) > 0 && hasReplyTo != (replyTo != "") {
			t.Errorf("got %t for the reply-to %q", hasReplyTo, replyTo)
		}
	})
}
