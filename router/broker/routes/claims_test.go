package routes

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/amqp/transport"
	"sluice/router/wire"
)

func anySource(string) bool { return true }

func TestClaims_Timeouts(t *testing.T) {
	for _, c := range []struct {
		name              string
		reachable, repeat bool
		lasts             time.Duration
	}{
		{"deleted", true, false, repeatTimeout},
		{"router down", false, false, absentTimeout},
		{"repeated", true, true, 100 * absentTimeout},
	} {
		table, now := new(Table), time.Now()
		table.SetTellsAutoLinks("B", true)
		table.Learn(autoLinkKey("q"), "B", true)
		if table.Learn(autoLinkKey("q"), "B", false); c.reachable {
			table.SetWays(map[string][]*transport.Conn{"B": {nil}})
		}
		if c.repeat {
			table.Learn(autoLinkKey("q"), "B", true)
		}
		table.SweepAutoLinks(now)
		if table.SweepAutoLinks(now.Add(c.lasts - time.Second)); !table.AutoLinked("q") {
			t.Errorf("%s: forgotten before %v", c.name, c.lasts)
		}
		if table.SweepAutoLinks(now.Add(c.lasts)); table.AutoLinked("q") != c.repeat || (table.autoLinks.bytes > 0) != c.repeat {
			t.Errorf("%s: after %v, %d bytes are left", c.name, c.lasts, table.autoLinks.bytes)
		}
	}
}

func TestClaims_OfADepartedEdgeAreForgotten(t *testing.T) {
	for _, tenant := range []string{"", "acme/"} {
		table, now := new(Table), time.Now()
		e := table.EdgeConnected("E", tenant, false)
		e.Learn(autoLinkKey("q"), true, anySource)
		e.Close()
		if table.SweepAutoLinks(now); !table.AutoLinked(tenant + "q") {
			t.Errorf("%sq is forgotten at once", tenant)
		}
		if table.SweepAutoLinks(now.Add(absentTimeout)); table.AutoLinked(tenant + "q") {
			t.Errorf("%sq is still known after %v", tenant, absentTimeout)
		}
	}
}

// An edge router that tells of too much affects only its tenant, and loses nothing.
func TestClaims_EdgeIsBounded(t *testing.T) {
	table := new(Table)
	e := table.EdgeConnected("E", "acme/", false)
	e.Learn(autoLinkKey(anyAddress), true, anySource)
	if table.AutoLinked("acme/q") {
		t.Error("an edge router has claimed all addresses")
	}
	for i := range 2 * maxEdgeClaimBytes / maxClaimText {
		e.Learn(autoLinkKey(strconv.Itoa(i)+strings.Repeat("x", maxClaimText-20)), true, anySource)
	}
	if bytes := table.autoLinks.bytes; bytes > maxEdgeClaimBytes+2*maxClaimText || !table.AutoLinked("acme/q") || table.AutoLinked("q") {
		t.Errorf("%d bytes; acme/q: %v, q: %v", bytes, table.AutoLinked("acme/q"), table.AutoLinked("q"))
	}
}

func FuzzAutoLinkKey(f *testing.F) {
	for _, seed := range []string{"", "news.eu/*", "a#%zz", wire.KeyAutoLink + "%"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		key := autoLinkKey(text)
		if got, is := parseAutoLinkKey(key); !is || got != text || strings.ContainsAny(key, "./*#") {
			t.Errorf("%q has the key %q, and comes back as %q", text, key, got)
		}
		if got, _ := parseAutoLinkKey(text); len(got) > len(text) {
			t.Errorf("%q names the longer address %q", text, got)
		}
	})
}
