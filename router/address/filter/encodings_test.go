package filter

import "testing"

// A selector gives the same result for every encoding of a message, and a malformed section matches nothing.
func TestEncodingsOfMessages(t *testing.T) {
	const header, properties, application, body = "\x00\x53\x70", "\x00\x53\x73", "\x00\x53\x74", "\x00\x53\x77\x40"
	compound := func(code, count byte, items string) string {
		return string([]byte{code, byte(len(items) + 1), count}) + items
	}
	k := func(value string) string { return application + compound(0xc1, 2, "\xa1\x01k"+value) }
	for _, c := range []struct {
		name, sections, selector string
		want                     bool
	}{
		{"true with a payload", k("\x56\x01"), "k = TRUE", true},
		{"false with a payload", k("\x56\x00"), "k = FALSE", true},
		{"uint0", k("\x43"), "k = 0", true},
		{"ulong0", k("\x44"), "k = 0", true},
		{"byte", k("\x51\xff"), "k = -1", true},
		{"ubyte", k("\x50\xff"), "k = 255", true},
		{"short", k("\x61\xff\xfe"), "k = -2", true},
		{"ushort", k("\x60\xff\xfe"), "k = 65534", true},
		{"smalllong", k("\x55\xfd"), "k = -3", true},
		{"str32", k("\xb1\x00\x00\x00\x01v"), "k = 'v'", true},
		{"described value", k("\x00\x53\x01\x41"), "k IS NOT NULL", true},
		{"str32 key", application + compound(0xc1, 2, "\xb1\x00\x00\x00\x01k\x41"), "k = TRUE", true},
		{"sym32 key", application + compound(0xc1, 2, "\xb3\x00\x00\x00\x01k\x41"), "k = TRUE", true},
		{"numeric key", application + compound(0xc1, 4, "\x50k\x42\xa1\x01j\x41"), "k IS NULL AND j = TRUE", true},
		{"null section", application + "\x40", "k IS NULL", true},
		{"unknown format code", k("\x10"), "j IS NULL", false},
		{"string without a length", k("\xa1"), "j IS NULL", false},
		{"odd count", application + compound(0xc1, 3, "\xa1\x01k\x41"), "j IS NULL", false},
		{"map8 without a count", application + "\xc1\x00", "j IS NULL", false},
		{"map32 without a count", application + "\xd1\x00\x00\x00\x00", "j IS NULL", false},
		{"truncated header", header + compound(0xc0, 3, "\x41"), "JMSPriority = 4", false},
		{"truncated properties", properties + compound(0xc0, 3, "\x40"), "JMSType IS NULL", false},
		{"empty user ID", properties + compound(0xc0, 2, "\x40\xa0\x00"), "JMSXUserID IS NULL", true},
	} {
		var m Message
		m.Reset([]byte(c.sections+body), true)
		if got := mustParse(t, formSelector, c.selector).Match(&m); (got == Matched) != c.want {
			t.Errorf("%s: %s gives %v", c.name, c.selector, got)
		}
	}
}

func TestDecodeRefusesMalformedKeys(t *testing.T) {
	const clause = "\x50\x01\xa1\x03a=1"
	list := func(count byte, items string) string {
		return string([]byte{0xc0, byte(len(items) + 1), count}) + items
	}
	if f, err := Decode(list(2, clause)); err != nil || f.Key() != mustParse(t, formSelector, "a=1").Key() {
		t.Fatalf("the valid key gives %v, %v", f, err)
	}
	for name, key := range map[string]string{
		"no list":            "\x41",
		"no clause":          list(0, ""),
		"odd count":          list(3, clause),
		"bytes after list":   list(2, clause) + "\x40",
		"bytes after clause": list(2, clause+"\x40"),
		"missing value":      list(2, clause[:2]),
		"form is no number":  list(2, "\x41"+clause[2:]),
		"form too low":       list(2, "\x50\x00"+clause[2:]),
		"form too high":      list(2, "\x50\x05"+clause[2:]),
	} {
		if f, err := Decode(key); f != nil || err == nil || err.Error() != errEncoding().Error() {
			t.Errorf("%s: got %v, %v", name, f, err)
		}
	}
}
