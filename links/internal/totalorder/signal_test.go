package totalorder

import (
	"testing"

	"sluice/amqp/encoding"
)

func decode(b []byte) (Signal, bool) {
	d := encoding.NewDecoder(b)
	return Decode(&d)
}

// Lists of 0x53 smallulong, 0x52 smalluint, 0x41 true, 0x40 null and 0xa1 string.
var encodings = []struct {
	name, data string
	want       Signal // zero if it is malformed
}{
	{"whole", "\xc0\x08\x04\x53\x07\x53\x09\x52\x01\x41", Signal{7, 9, Here, true}},
	{"three items", "\xc0\x07\x03\x53\x07\x53\x09\x52\x04", Signal{7, 9, Go, false}},
	{"null flag", "\xc0\x08\x04\x53\x07\x53\x09\x52\x02\x40", Signal{7, 9, Ask, false}},
	{"a further item", "\xc0\x0a\x05\x53\x07\x53\x09\x52\x03\x41\xa1\x00", Signal{7, 9, Bid, true}},
	{"nothing", "", Signal{}},
	{"no list", "\x53\x07", Signal{}},
	{"two items", "\xc0\x05\x02\x53\x07\x53\x09", Signal{}},
	{"truncated", "\xc0\x08\x04\x53\x07\x53", Signal{}},
	{"string as number", "\xc0\x07\x03\x53\x07\xa1\x00\x52\x04", Signal{}},
	{"string as flag", "\xc0\x09\x04\x53\x07\x53\x09\x52\x01\xa1\x00", Signal{}},
}

func TestDecode(t *testing.T) {
	for _, c := range encodings {
		if got, ok := decode([]byte(c.data)); ok != (c.want != Signal{}) || ok && got != c.want {
			t.Errorf("%s: got %+v and %t, want %+v", c.name, got, ok, c.want)
		}
	}
}

// FuzzDecode: a signal survives being written and read again, and gives no stream a number that overflows.
func FuzzDecode(f *testing.F) {
	for _, c := range encodings {
		f.Add([]byte(c.data))
	}
	f.Add(signal(Go, 1<<64-1).Append(nil))
	f.Add(signal(Bid, MaxNumber+1).Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		g, ok := decode(data)
		if !ok {
			return
		}
		if again, ok := decode(g.Append(nil)); !ok || again != g {
			t.Fatalf("%+v comes back as %+v, %t", g, again, ok)
		}
		for state := Placing; state <= Ended; state++ {
			s, _ := streamIn(t, state)
			s.FromNext("a", g, 0)
			s.FromPrevious(g, 0)
			if s.number > MaxNumber || s.State() < state {
				t.Fatalf("%+v leads from state %d to %d, with number %d", g, state, s.State(), s.number)
			}
		}
	})
}
