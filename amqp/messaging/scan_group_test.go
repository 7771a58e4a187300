package messaging

import (
	"strings"
	"testing"

	"sluice/amqp/encoding"
)

// FuzzPropertiesGroupID compares the quick reader with the decoder, and passes it every prefix of each section.
func FuzzPropertiesGroupID(f *testing.F) {
	for _, p := range []Properties{
		{},
		{GroupID: "a"},
		{MessageID: uint64(7), To: "jobs", HasTo: true, Subject: "s", CreationTime: 1, HasCreationTime: true, GroupID: "parcel-7"},
		{MessageID: strings.Repeat("m", 300), GroupID: strings.Repeat("ü", 200), ReplyToGroupID: "other"},
		{ReplyToGroupID: "other"},
	} {
		f.Add(p.Append(nil))
	}
	f.Fuzz(func(t *testing.T, section []byte) {
		for n := range min(len(section), 1000) {
			PropertiesGroupID(section[:n])
		}
		got := PropertiesGroupID(section)
		decoder := encoding.NewDecoder(section)
		if p, err := DecodeProperties(&decoder); err == nil && string(got) != p.GroupID {
			t.Errorf("got %q, want %q", got, p.GroupID)
		}
	})
}
