package guarantees

import (
	"slices"
	"testing"
	"testing/synctest"

	"sluice/router/control/config"
)

// The seeds form rounds. In an even round, such as the one that -short runs, every two features meet in some seed. Its first
// 13 seeds are the points of a projective plane, and each feature is on in the four seeds of a line that it draws for the round.
// Any two lines have a point in common. The kinds of address draw lines too. The last seed of the round is calm.
//
// An odd round draws each feature independently. Rare features then stay rare, and so cannot hide the faults of the others.
const (
	planePoints = 13
	roundSeeds  = planePoints + 1
)

// firstLine is a perfect difference set: its rotations are the lines of the plane.
var firstLine = []int{0, 1, 3, 9}

func (p *plan) inEvenRound() bool { return p.seed/roundSeeds%2 == 0 }

// paired reports whether the seed is a point of the plane.
func (p *plan) paired() bool { return p.inEvenRound() && p.seed%roundSeeds < planePoints }

// calm reports whether the run has neither faults nor slow clients, which checkProblems needs.
func (p *plan) calm() bool {
	return !p.paired() && (p.inEvenRound() || p.random("calm").IntN(10) == 0)
}

// lineOf returns the rotation of firstLine that a feature or kind has in this round. Only "tight" has the first line, so
// everything else meets both the small limits and the default ones. Waypoints have a line to themselves too.
func (p *plan) lineOf(name string) int {
	if name == "tight" {
		return 0
	}
	round := plan{seed: p.seed / roundSeeds}
	rotation := 1 + round.random("line of "+name).IntN(planePoints-1)
	if name != waypointKind.name && rotation == p.lineOf(waypointKind.name) {
		return 1 + rotation%(planePoints-1)
	}
	return rotation
}

func (p *plan) isOnLine(rotation int) bool {
	return slices.Contains(firstLine, (int(p.seed%roundSeeds)+rotation)%planePoints)
}

// isOnLineOf reports whether the seed is on the line of a feature or kind.
//
// Link routes cannot share the one broker with a waypoint, so they keep off its line. They take the rest of two lines that cross
// it at different points. Any other line then meets at least one of the two outside the waypoints' line.
func (p *plan) isOnLineOf(name string) bool {
	if name != linkRouteKind.name {
		return p.isOnLine(p.lineOf(name))
	}
	waypoints := p.lineOf(waypointKind.name)
	return !p.isOnLine(waypoints) && (p.isOnLine(waypoints+1) || p.isOnLine(waypoints+2))
}

// draws reports whether the seed has a feature. A common feature is also drawn beside its line, to keep its share of the runs.
func (p *plan) draws(f feature) bool {
	const onLine = 100 * 4 / planePoints
	chance := p.random("has " + f.name)
	if !p.paired() {
		return chance.IntN(100) < f.percent
	}
	return p.isOnLineOf(f.name) || f.name != "tight" && onLine+chance.IntN(100-onLine) < f.percent
}

// ingredients names the features and the kinds of a plan.
func (p *plan) ingredients() (names []string) {
	for _, f := range p.features() {
		if *f.on {
			names = append(names, f.name)
		}
	}
	for _, k := range p.kinds {
		if slices.Contains(kinds, k) {
			names = append(names, k.name)
		}
	}
	if !p.tight {
		names = append(names, "default limits")
	}
	return names
}

func TestMixedPairsMeetInOneRound(t *testing.T) {
	everything := plan{kinds: kinds}
	for _, f := range everything.features() {
		*f.on = true
	}
	all := append(everything.ingredients(), "default limits")
	for _, first := range []uint64{0, 2 * roundSeeds} {
		met := map[[2]string]bool{}
		for a, b := range map[string]string{"tight": "default limits", waypointKind.name: linkRouteKind.name} { // mutually exclusive
			met[[2]string{a, b}], met[[2]string{b, a}] = true, true
		}
		for seed := first; seed < first+roundSeeds; seed++ {
			p, _ := drawPlan(seed, "", "")
			names := p.ingredients()
			for _, a := range names {
				for _, b := range names {
					met[[2]string{a, b}] = true
				}
			}
		}
		for _, a := range all {
			for _, b := range all {
				if !met[[2]string{a, b}] {
					t.Errorf("%s and %s do not meet in the round from seed %d", a, b, first)
				}
			}
		}
	}
}

// The harness replaces a limit that is zero with a small one of its own.
func TestMixedHasTheDefaultLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &mixed{run: &run{T: t}, plan: plan{topology: "A", heartbeats: true}}
		m.startTuning()
		m.startNetwork(m.tunedOptions)
		c, want := m.configs[m.live[0].ID], config.DefaultAddress()
		limits := defaultLimits
		limits.IdleTimeout = config.RouterIdleTimeout // routers and clients share these limits
		if got := c.Listeners[0].Limits; got != limits {
			t.Errorf("the limits are %+v, want %+v", got, limits)
		}
		for _, a := range c.Addresses {
			if a.WaitingHighBytes != want.WaitingHighBytes || a.WaitingLowBytes != want.WaitingLowBytes ||
				a.WaitingHighCount != want.WaitingHighCount || a.WaitingLowCount != want.WaitingLowCount {
				t.Errorf("the address %s has other watermarks than the default ones: %+v", a.Prefix, a)
			}
		}
	})
}
