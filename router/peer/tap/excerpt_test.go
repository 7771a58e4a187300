package tap

import "testing"

func TestExcerpt_UnusualBodies(t *testing.T) {
	const header, data, value, footer = "\x00\x53\x70\x45", "\x00\x53\x75", "\x00\x53\x77", "\x00\x53\x78\xc1\x01\x00"
	for name, test := range map[string]struct {
		head, want           string
		whole                bool
		truncated, undecoded bool
	}{
		"cut in a character": {head: header + value + "\xa1\x09a\xe2\x82", want: header + value + "\xa1\x01a", truncated: true},
		"not text":           {head: value + "\xa1\x09\xff\xff\xff\xff\xff", want: data + "\xa0\x02\xff\xff", truncated: true},
		"text as data":       {head: data + "\xa1\x01a", want: data + "\xa0\x01a", truncated: true},
		"shorter than said":  {head: data + "\xa0\x02a", whole: true, want: data + "\xa0\x01a", truncated: true},
		"footer":             {head: header + footer, want: header + data + "\xa0\x06" + footer, truncated: true, undecoded: true},
		"no section":         {head: "\x00\x53\x10\xa0\x00", whole: true, want: data + "\xa0\x05\x00\x53\x10\xa0\x00", undecoded: true},
		"malformed header":   {head: "\x00\x53\x70\x41", whole: true, want: data + "\xa0\x04\x00\x53\x70\x41", undecoded: true},
	} {
		got, truncated, undecoded := excerpt([]byte(test.head), test.whole)
		if string(got) != test.want || truncated != test.truncated || undecoded != test.undecoded {
			t.Errorf("%s: got %q, truncated %v, undecoded %v", name, got, truncated, undecoded)
		}
	}
}
