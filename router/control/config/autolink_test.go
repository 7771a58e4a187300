package config

import (
	"strings"
	"testing"

	"sluice/router/address"
)

// Without a phase an auto-link is for those who send to an address, or for those behind its
// waypoint.
func TestAutoLink_Serves(t *testing.T) {
	for text, want := range map[string]string{
		"direction: out":                  "M0q",
		"direction: in":                   "M1q",
		"dir: in\nphase: 3":               "M3q",
		"direction: out\nphase: 2":        "M2q",
		"direction: out\nfallback: yes":   "MFq",
		"direction: in\nfallback: yes":    "M0q",
		"direction: in\nconnection: x":    "M1q",
		"direction: in\nexternalAddr: ab": "M1q",
	} {
		c := load(t, "x.conf", "autoLink {\naddress: q\n"+text+"\n}\n")
		if got := c.AutoLinks[0].Serves(address.Identity{ID: "R"}).Key(); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// An auto-link without a waypoint is a trap: its messages reach nobody.
func TestAutoLink_WithoutWaypoint(t *testing.T) {
	const in, out = "autoLink {\naddress: q.a\ndirection: in\nconnection: b\n}\n", "autoLink {\naddress: q.a\ndirection: out\nconnection: b\n}\n"
	for text, want := range map[string]string{
		in:       `clients get no messages from this autoLink: receivers from "q.a" have phase 0, but the autoLink has phase 1. If clients only receive from this queue, set phase: 0 in the autoLink. If they also send to it, set waypoint: yes in an address section for "q.a"`,
		in + out: "clients get no messages",
		out:      "",
		strings.Replace(in, "in\n", "in\nphase: 1\n", 1):                   "",
		in + "address {\nprefix: q\nwaypoint: yes\n}\n":                    "",
		in + strings.Replace(out, "out\n", "out\nphase: 1\n", 1):           "",
		out + "address {\nprefix: q\ningressPhase: 2\negressPhase: 3\n}\n": `this autoLink gets no messages from clients: messages to "q.a" have phase 2, but the autoLink has phase 0; set phase: 2 in it`,
	} {
		if got := warningsOf("x.conf", "listener {\nname: b\nhost: ::1\nrole: route-container\n}\n"+text); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}

// The messages that such an auto-link fetches in advance wait for a receiver, so there is nothing to warn of.
func TestAutoLink_FeedsMulticastInAMesh(t *testing.T) {
	for _, c := range []struct{ router, section string }{
		{"mode: interior", "prefix: q, distribution: multicast"},
		{"mode: edge", "pattern: '*.a', distribution: topic"},
		{"mode: interior, defaultDistribution: multicast", "prefix: other"},
	} {
		got := warningsOf("x.yaml", "router: {"+c.router+"}\naddress: {"+c.section+"}\n"+
			"autoLink: {address: q.a, phase: 0, containerId: b, direction: in}")
		if strings.Contains(got, "autoLink") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAutoLink_ForSubscription(t *testing.T) {
	const sections = "address: [{prefix: t, distribution: topic}, {prefix: acme.t, distribution: topic}, " +
		"{pattern: '$share/s/t/#', selector: a = 1}, {pattern: 'acme/$share/s/t/a'}]\n"
	for link, want := range map[string]string{
		"'$share/s/t/#', direction: out, externalAddress: q":                "",
		"'acme/$share/s/t/a', direction: out, externalAddress: q":           "",
		"'$share/s/t/a', direction: out, externalAddress: q":                `is not declared; add an address section with pattern: "$share/s/t/a"`,
		"'$share/s', direction: out, externalAddress: q":                    "is not declared",
		"'$share/s/t/#', direction: in, externalAddress: q":                 "use direction: out",
		"'$share/s/t/#', direction: out":                                    "needs externalAddress",
		"'$share/s/t/#', direction: out, externalAddress: q, phase: 1":      "remove phase",
		"'$share/s/t/#', direction: out, externalAddress: q, fallback: yes": "remove fallback",
	} {
		got := mistakesOf("x.yaml", sections+"autoLink: {containerId: b, address: "+link+"}")
		if (want == "" && got != "") || !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want %q", link, got, want)
		}
	}
}
