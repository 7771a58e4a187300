package quota

import (
	"fmt"
	"strings"
	"testing"

	"sluice/buffers"
)

func newLedger(addresses int64) *Ledger {
	l := NewLedger(new(buffers.Pool), func() (count, bytes int64) { return 0, 0 })
	l.SetLimit(Addresses, addresses)
	return l
}

// fill takes addresses until one is refused, or it has count. It returns their releases.
func fill(l *Ledger, o Owner, client *Report, count int) (releases []func()) {
	a := l.Open(o)
	for i := range count {
		release, refusal := a.Take(Claim{Item: Item{Key: fmt.Sprint(o.Container, "/", i)}, Cost: Usage{Addresses: 1}, Client: client})
		if refusal != nil {
			break
		}
		releases = append(releases, release)
	}
	return releases
}

func TestOneClientGetsAllButTheReserve(t *testing.T) {
	l := newLedger(131072)
	releases := fill(l, Owner{Container: "c"}, nil, 131072)
	if n := len(releases); n < 114_688 || n > 115_000 {
		t.Errorf("one client gets %d addresses", n)
	}
	if s := l.Shortages(); len(s) != 1 || s[0].Culprit.Container != "c" || s[0].Refused != 1 {
		t.Errorf("shortages: %+v", s)
	}
	for _, release := range releases {
		release()
	}
	if s := l.Shortages(); s != nil || len(l.items)+len(l.accounts)+len(l.groups) > 0 || l.claimed != (Usage{}) || l.held != (Usage{}) {
		t.Errorf("something is left: %+v, %+v", s, l)
	}
}

// However a heavy user spreads its links, somebody outside of its tier finds room.
func TestHeavyUsersLeaveRoom(t *testing.T) {
	const limit = 4096
	for name, c := range map[string]struct {
		connections int
		heavy       func(i int) Owner
		report      *Report
		light       Owner
	}{
		"one connection":      {1, func(int) Owner { return Owner{User: "u"} }, nil, Owner{User: "u"}},
		"many connections":    {limit, func(int) Owner { return Owner{User: "u", Tenant: "t"} }, nil, Owner{User: "v", Tenant: "t"}},
		"many users":          {limit, func(i int) Owner { return Owner{User: fmt.Sprint(i), Tenant: "t"} }, nil, Owner{User: "0", Tenant: "other"}},
		"an older edge":       {1, func(int) Owner { return Owner{User: "u", Edge: true} }, nil, Owner{User: "u"}},
		"an edge that lies":   {1, func(int) Owner { return Owner{User: "u", Edge: true} }, new(Report), Owner{User: "u", Edge: true}},
		"many edges that lie": {limit, func(int) Owner { return Owner{User: "u", Edge: true} }, new(Report), Owner{User: "v"}},
	} {
		l, taken := newLedger(limit), 0
		for i := range c.connections {
			o := c.heavy(i)
			o.Container = fmt.Sprint(i)
			taken += len(fill(l, o, c.report, limit))
		}
		c.light.Container = "light"
		if n := len(fill(l, c.light, nil, 10)); n != 10 || taken < limit*7/8 {
			t.Errorf("%s: the heavy user gets %d addresses, and the light one %d", name, taken, n)
		}
	}
}

func TestJoiningAnAddressNeedsNoRoom(t *testing.T) {
	l := newLedger(64)
	n := len(fill(l, Owner{Container: "same"}, nil, 64))
	if again := len(fill(l, Owner{Container: "same"}, nil, n)); again != n || l.claimed[Addresses] != int64(n) {
		t.Errorf("%d of %d receivers join, and %d addresses count", again, n, l.claimed[Addresses])
	}
}

func TestRemoteCountsAnAddressOnce(t *testing.T) {
	l := newLedger(0)
	l.pool.SetLimit(1 << 20)
	r := l.NewRemote(func(string) int64 { return 10_000 })
	defer r.Close()
	r.Take("A", "key", false)
	one := l.pool.Charged()
	r.Take("B", "key", false)
	if two := l.pool.Charged(); one < 10_000 || two != one+locationCost("key") {
		t.Errorf("an address costs %d bytes at one router, and %d at two", one, two)
	}
	r.Release("A", "key")
	r.Release("B", "key")
	if l.pool.Charged() != 0 || l.claimed[Memory] != 0 || len(r.routers)+len(r.keys) > 0 {
		t.Errorf("something is left: %+v", r)
	}
}

func FuzzParseReport(f *testing.F) {
	sample := Report{Connection: Usage{1, 2, 3, 4, 5, 6}, User: Usage{7, 8, 9, 10, 11, 1 << 40}}
	if got := ParseReport(sample.Properties()); got == nil || *got != sample {
		f.Fatalf("the report comes back as %+v", got)
	}
	f.Add(sample.Properties())
	f.Add((&Report{User: Usage{-1}}).Properties())
	f.Fuzz(func(t *testing.T, b []byte) {
		r := ParseReport(b)
		if r == nil {
			return
		}
		if again := ParseReport(r.Properties()); again == nil || *again != *r || min(r.User[0], r.Connection[0]) < 0 {
			t.Errorf("%+v comes back as %+v", r, again)
		}
	})
}

// A refusal at the interior router is read by all clients of the edge router, and a light user is not the cause.
func TestRefusalNamesWhoHasTheMost(t *testing.T) {
	heavy := &Report{Connection: Usage{Addresses: 900}, User: Usage{Addresses: 900}}
	for _, c := range []struct {
		owner  Owner
		report *Report
		want   string
	}{
		{Owner{Container: "c"}, nil, "and this connection already has 897;"},
		{Owner{Container: "E", Edge: true}, nil, `and edge router "E" already has 897;`},
		{Owner{Container: "E", Edge: true}, heavy, `and a client of edge router "E" already has 900;`},
	} {
		a := newLedger(1024).Open(c.owner)
		if got := firstRefusal(a, c.report); !strings.Contains(got, c.want) {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
	l := newLedger(1024)
	l.SetAnnounced(1024, 0, 0)
	if got := firstRefusal(l.Open(Owner{}), nil); !strings.Contains(got, "because of other connections: this connection has only 0;") {
		t.Errorf("a newcomer is told %q", got)
	}
}

func firstRefusal(a *Account, client *Report) string {
	for i := range 2000 {
		if _, refusal := a.Take(Claim{Item: Item{Key: fmt.Sprint(i)}, Cost: Usage{Addresses: 1}, Client: client}); refusal != nil {
			return refusal.Description
		}
	}
	return ""
}
