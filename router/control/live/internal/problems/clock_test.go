package problems

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/measure"
	"sluice/router/control/tlsprofile"
)

func TestWrongClockIsNamed(t *testing.T) {
	for _, automatic := range []bool{false, true} {
		for skew, want := range map[time.Duration]string{-400 * day: "says 27 November 2024", 0: "", 400 * day: "says 5 February 2027"} {
			c := measure.Certificate{
				Profile: "tls", NotBefore: start, NotAfter: start.Add(365 * day), Automatic: automatic, Overdue: automatic && skew != 0,
			}
			e := tlsprofile.Expiry{Profile: "tls", Part: "own", Notice: start.Add(335 * day), End: c.NotAfter}
			list := new(Tracker).Update(after(skew, Snapshot{Certificates: []measure.Certificate{c}, Expiries: []tlsprofile.Expiry{e}}))
			if want == "" {
				wantIDs(t, list)
			} else if len(list) != 1 || !list[0].Critical || !strings.Contains(list[0].Text, want) {
				t.Errorf("with a skew of %v: %+v", skew, list)
			}
		}
	}
}

// Nobody should be told to revoke the healthy sites.
func TestClockBehindExplainsMissingSites(t *testing.T) {
	for _, sites := range [][]Site{{{ID: "B"}}, {{ID: "B"}, {ID: "C"}}} {
		c := measure.Certificate{Profile: "mesh", NotBefore: start.Add(day), NotAfter: start.Add(365 * day), Automatic: true}
		s := after(0, Snapshot{Sites: sites})
		list := new(Tracker).Update(s)
		if len(list) != 1 || !slices.Contains(s.premature(c).Explains, list[0].Cause) {
			t.Errorf("the clock does not explain %+v", list)
		}
	}
}

func TestExpiredCrossCertificateIsOnlyAWarning(t *testing.T) {
	for part, alerts := range map[string]bool{"chain": true, "cross": false} {
		list := new(Tracker).Update(after(day, Snapshot{Expiries: []tlsprofile.Expiry{{Profile: "tls", Part: part, End: start}}}))
		if len(list) != 1 || list[0].Critical != alerts || list[0].Expires.IsZero() == alerts {
			t.Errorf("%s: %+v", part, list)
		}
	}
}
