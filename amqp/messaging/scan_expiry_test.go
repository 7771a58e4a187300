package messaging

import (
	"strings"
	"testing"

	"sluice/amqp/encoding"
)

func expiring(at, created int64, change func(*Properties)) []byte {
	p := Properties{AbsoluteExpiryTime: at, HasAbsoluteExpiryTime: true, CreationTime: created, HasCreationTime: created != 0}
	if change != nil {
		change(&p)
	}
	return p.Append(nil)
}

func TestScanExpiry(t *testing.T) {
	longGroup := func(p *Properties) { p.GroupID = strings.Repeat("g", 300) }
	longSubject := func(p *Properties) { p.Subject = strings.Repeat("s", 300) }
	symbolic := append([]byte("\x00\xa3\x14amqp:properties:list"), expiring(7, 5, nil)[3:]...)
	for name, c := range map[string]struct {
		b        []byte
		want     Expiry
		complete bool
	}{
		"a body":                         {[]byte("\x00\x53\x77\x40"), Expiry{}, true},
		"empty properties":               {[]byte("\x00\x53\x73\x45"), Expiry{}, true},
		"few fields":                     {(&Properties{To: "q"}).Append(nil), Expiry{}, true},
		"only an expiry time":            {expiring(7, 0, nil), Expiry{At: 7}, true},
		"both times":                     {expiring(7, 5, longSubject), Expiry{7, 5}, true},
		"never":                          {expiring(0, 5, nil), Expiry{}, true},
		"a symbolic descriptor":          {symbolic, Expiry{7, 5}, true},
		"cut in the descriptor":          {[]byte("\x00\x53"), Expiry{}, false},
		"cut before the expiry time":     {expiring(7, 5, longSubject)[:100], Expiry{}, false},
		"cut after the expiry time":      {expiring(7, 5, longGroup)[:100], Expiry{7, 5}, false},
		"cut after an unset expiry time": {expiring(0, 5, longGroup)[:100], Expiry{}, true},
		"cut with few fields":            {(&Properties{Subject: strings.Repeat("s", 300)}).Append(nil)[:100], Expiry{}, true},
	} {
		if got, complete := ScanExpiry(c.b); got != c.want || complete != c.complete {
			t.Errorf("%s: got %v, %t; want %v, %t", name, got, complete, c.want, c.complete)
		}
	}
}

// ScanExpiry agrees with the full decoder on all properties that it accepts.
func FuzzScanExpiry(f *testing.F) {
	f.Add(expiring(7, 5, nil))
	f.Add(expiring(7, 0, func(p *Properties) { p.MessageID, p.To = uint64(1), strings.Repeat("t", 300) }))
	f.Fuzz(func(t *testing.T, b []byte) {
		got, complete := ScanExpiry(b)
		d := encoding.NewDecoder(b)
		p, err := DecodeProperties(&d)
		if err != nil {
			return
		}
		want := Expiry{p.AbsoluteExpiryTime, p.CreationTime}
		if want.At == 0 {
			want.Created = 0
		}
		if got != want || !complete {
			t.Errorf("got %v, %t; want %v", got, complete, want)
		}
	})
}
