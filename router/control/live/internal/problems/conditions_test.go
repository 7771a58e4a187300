package problems

import (
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/mesh/omitted"
)

// A stalled stream is reported once: where its cause is, or else where it has entered the network.
func TestWhichRouterReportsAStalledStream(t *testing.T) {
	for name, c := range map[string]struct {
		cause            string
		blocker          *Peer
		fromRouter, want bool
	}{
		"sender":                   {"sender", nil, false, true},
		"sender at another router": {"sender", nil, true, false},
		"order decided upstream":   {"order", nil, true, false},
		"order decided here":       {"order", new(Peer), true, true},
		"unknown cause":            {"other", nil, false, false},
	} {
		l := Link{Peer: &Peer{Router: c.fromRouter}, Stream: &Stream{StreamWait: StreamWait{Cause: c.cause, Peer: c.blocker}}}
		if l.reportsStream() {
			t.Errorf("%s: reported although it has not stalled", name)
		}
		if l.Stream.StalledSince = time.Unix(1, 0); l.reportsStream() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}

func TestWhichOmissionsHideReceivers(t *testing.T) {
	for _, g := range []omitted.Group{{Kind: omitted.RemoteAddresses}, {Kind: omitted.RoutingMessages}} {
		if s := (Snapshot{Omitted: []omitted.Group{g}}); !s.omitsAddresses() {
			t.Errorf("%v hides none", g.Kind)
		}
	}
	if new(Snapshot).omitsAddresses() {
		t.Error("receivers are hidden although nothing is omitted")
	}
}

func TestSectionForANameAtTheLimit(t *testing.T) {
	longest := "a." + strings.Repeat("b", MaxName-2)
	for name, want := range map[string]string{
		longest:        "pattern: " + config.Quote(longest),
		longest + "b":  "prefix: " + config.Quote("a"),
		longest + ".c": "prefix: " + config.Quote(longest),
	} {
		if got, _ := sectionFor(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
