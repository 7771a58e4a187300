package links

import (
	"bytes"
	"slices"
	"testing"
)

func TestWithoutExpiry(t *testing.T) {
	const (
		header = "\x00\x53\x70\x45"
		notes  = "\x00\x53\x72\xc1\x01\x00"
		body   = "\x00\x53\x77\x40"
		// Decoding and encoding would shorten the message-id, and drop the empty subject.
		before = "\x80\x00\x00\x00\x00\x00\x00\x00\x07\x40\x40\xa1\x00\x40\x40\x40\x40"
		stamp  = "\x83\x00\x00\x00\x00\x00\x00\x00\x01"
	)
	properties := func(count byte, fields string) string {
		return "\x00\x53\x73\xc0" + string([]byte{byte(len(fields) + 1), count}) + fields
	}
	for name, c := range map[string]struct{ sent, want string }{
		"last field":    {properties(9, before+stamp) + body, properties(9, before+"\x40") + body},
		"creation time": {notes + properties(10, before+stamp+stamp) + body, notes + properties(10, before+"\x40"+stamp) + body},
		"no body":       {properties(9, before+stamp), properties(9, before+"\x40")},
		"null":          {sent: properties(10, before+"\x40"+stamp) + body},
		"short list":    {sent: properties(8, before) + body},
		"no properties": {sent: notes + body},
		"malformed":     {sent: properties(10, before+stamp+"\x83") + body},
	} {
		message := []byte(header + c.sent)
		prefix, skip := withoutExpiry([]byte("new header"), message, len(header))
		if c.want == "" {
			c.want = c.sent
		}
		if got := slices.Concat(prefix, message[skip:]); string(got) != "new header"+c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if !bytes.Equal(message, []byte(header+c.sent)) {
			t.Errorf("%s: the received bytes have changed", name)
		}
	}
}
