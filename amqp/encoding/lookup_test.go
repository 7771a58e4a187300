package encoding

import "testing"

func TestLookup(t *testing.T) {
	for name, c := range map[string]struct {
		fields string
		found  bool
	}{
		"second entry":  {"\xc1\x09\x04\xa3\x01a\x42\xa3\x01k\x41", true},
		"absent":        {"\xc1\x05\x02\xa3\x01a\x41", false},
		"malformed key": {"\xc1\x07\x04\x43\x42\xa3\x01k\x41", false},
		"truncated":     {"\xc1\x09\x04\xa3\x01a", false},
		"no map":        {"\x41", false},
		"empty":         {"", false},
	} {
		value, found := Lookup([]byte(c.fields), "k")
		got, err := value.Bool()
		if found != c.found || got != c.found || (err == nil) != c.found {
			t.Errorf("%s: found %v, value %v, error %v", name, found, got, err)
		}
	}
}
