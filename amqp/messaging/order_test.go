package messaging

import (
	"testing"

	"pgregory.net/rapid"

	"sluice/amqp"
)

// Sections are in order or not, in however many pieces they come.
func TestOrder(t *testing.T) {
	sections := map[string]string{
		"header": "\x00\x53\x70\x45", "annotations": "\x00\x53\x72\xd1\x00\x00\x00\x04\x00\x00\x00\x00", "properties": "\x00\x80\x00\x00\x00\x00\x00\x00\x00\x73\xc0\x03\x01\xa1\x00",
		"map": "\x00\xa3\x1famqp:application-properties:map\xc1\x01\x00", "data": "\x00\x53\x75\xa0\x04\x00\x53\x73\x45", "sequence": "\x00\x53\x76\x45",
		"value": "\x00\x53\x77\x00\x00\x53\x01\x41\x98\x00\x53\x73\x45567890123456", "footer": "\x00\x53\x78\xc1\x01\x00",
	}
	for _, c := range []struct {
		names []string
		wrong string // empty if the order is right
	}{
		{[]string{"header", "annotations", "properties", "map", "data", "data", "footer"}, ""},
		{[]string{"properties", "value"}, ""},
		{[]string{"sequence", "sequence"}, ""},
		{[]string{"properties", "properties", "data"}, "the message has two properties sections"},
		{[]string{"map", "properties", "data"}, "the properties section of the message must come before its application-properties section"},
		{[]string{"data", "properties"}, "the properties section of the message must come before its data section"},
		{[]string{"value", "properties"}, "the properties section of the message must come before its amqp-value section"},
		{[]string{"value", "value"}, ""},
		{[]string{"data", "value"}, ""},
		{[]string{"footer", "data"}, ""},
		{[]string{"footer", "properties"}, "the properties section of the message must come before its footer section"},
		{[]string{"properties", "footer", "map", "properties"}, "the properties section of the message must come before its application-properties section"},
		{[]string{"data", "annotations"}, "the message-annotations section of the message must come before its data section"},
	} {
		b := []byte{}
		for _, name := range c.names {
			b = append(b, sections[name]...)
		}
		rapid.Check(t, func(t *rapid.T) {
			var o Order
			var err error
			for rest := b; len(rest) > 0 && err == nil; {
				n := rapid.IntRange(1, len(rest)).Draw(t, "n")
				err, rest = o.Write(rest[:n]), rest[n:]
			}
			got := ""
			if err != nil {
				got = err.(*amqp.Error).Description
			}
			if got != c.wrong {
				t.Fatalf("%v: %q, want %q", c.names, got, c.wrong)
			}
		})
	}
}
