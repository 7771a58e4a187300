package credit

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

var letters = []Letter{
	{Sent: 1},
	{Sent: 1 << 40, Echo: 5, Held: 70000, Records: []Record{
		{Key: "M0orders", Need: &Need{Ledger: 1 << 41, Serial: 3, Granted: 1000, Used: 999, Returned: 1, Waiting: 250, Priority: 9}},
		{Key: "M0orders", Grant: &Grant{Ledger: 7, Serial: 1 << 31, Granted: 12, Back: true}},
	}},
}

// What a router tells another comes out as it went in; a part of it is an error.
func TestLetter(t *testing.T) {
	for _, l := range letters {
		b := l.Append(nil)
		back, err := DecodeLetter(b)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(l, back); d != "" {
			t.Error(d)
		}
		for n := range b {
			if _, err := DecodeLetter(b[:n]); err == nil {
				t.Errorf("the first %d of %d bytes are a letter", n, len(b))
			}
		}
	}
}

func FuzzLetter(f *testing.F) {
	for _, l := range letters {
		f.Add(l.Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := DecodeLetter(b)
		if err != nil {
			return
		}
		again, err := DecodeLetter(l.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(l, again); d != "" {
			t.Fatal(d)
		}
	})
}
