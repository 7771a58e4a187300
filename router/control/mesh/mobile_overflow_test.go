package mesh

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/mesh/omitted"
)

// limitedLine is the line A - B - C at rest.
func limitedLine(t *testing.T, seed uint64, limits Config) *sim {
	s := newSim(t, seed)
	s.config, s.lives = limits, coarseInstance
	for _, id := range []string{"A", "B", "C"} {
		s.add(id)
	}
	s.connect("A", "B", 1)
	s.connect("B", "C", 1)
	s.converge(5 * time.Second)
	return s
}

func (s *sim) omittedCount(id string, kind omitted.Kind, router string) (n int) {
	for _, g := range s.nodes[id].engine.Omitted() {
		if g.Kind == kind && g.Router == router {
			n += g.Count
		}
	}
	return n
}

// Addresses come and go around each limit. At rest each is either known or counted, and all are known after the peak.
func TestOverflow_EndsWithThePeak(t *testing.T) {
	for name, limits := range map[string]Config{
		"local count":  {MaxAddresses: 8},
		"local bytes":  {MaxMessage: envelopeSize + 100},
		"remote total": {MaxKeys: 12},
		"all":          {MaxAddresses: 8, MaxMessage: envelopeSize + 100, MaxKeys: 12},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) {
				s, ids, leftOut := limitedLine(t, seed, limits), []string{"A", "B", "C"}, 0
				for range 300 {
					id, n := ids[s.rng.IntN(3)], s.rng.IntN(20)
					if key := fmt.Sprint("M0", n, strings.Repeat("x", n%7)); s.rng.IntN(3) > 0 {
						s.localAdd(id, key)
					} else {
						s.localRemove(id, key)
					}
					s.run(time.Duration(s.rng.IntN(10)) * time.Millisecond)
					if e := s.nodes[id].engine; len(e.mobile.keys) > e.cfg.MaxAddresses || e.mobile.bytes > e.cfg.MaxMessage-envelopeSize || e.keys > e.cfg.MaxKeys {
						t.Fatalf("seed %d: %s is over a limit", seed, id)
					}
				}
				s.run(3 * time.Second)
				for _, pair := range []string{"AB", "AC", "BA", "BC", "CA", "CB"} {
					at, of := pair[:1], pair[1:]
					counted := s.omittedCount(of, omitted.LocalAddresses, "") + s.omittedCount(at, omitted.RemoteAddresses, of)
					if unknown := len(s.nodes[of].local) - len(s.nodes[at].remote[of]); unknown != counted {
						t.Fatalf("seed %d: %s lacks %d addresses of %s, but %d are counted", seed, at, unknown, of, counted)
					}
					leftOut += counted
				}
				if leftOut == 0 {
					t.Fatalf("seed %d: no limit was reached", seed)
				}
				for _, id := range ids {
					for _, key := range slices.Sorted(maps.Keys(s.nodes[id].local))[5:] {
						s.localRemove(id, key)
					}
				}
				s.converge(3 * time.Second)
				for _, id := range ids {
					if groups := s.nodes[id].engine.Omitted(); groups != nil {
						t.Fatalf("seed %d: %s still reports %+v", seed, id, groups)
					}
				}
			}
		})
	}
}

func TestOverflow_Order(t *testing.T) {
	for name, c := range map[string]struct {
		limits      Config
		steps, want string // +key adds, -key removes, ~key adds a summary, and a dot lets time pass
	}{
		"oldest first":          {Config{MaxAddresses: 2}, "+a +b +d +c . -a", "b d"},
		"no overtaking":         {Config{MaxAddresses: 2}, "+a +b +c . -a +d", "b c"},
		"gone while waiting":    {Config{MaxAddresses: 2}, "+a +b +c +d . -c -a", "b d"},
		"room before any delta": {Config{MaxAddresses: 1}, "+a +b -a", "b"},
		"place was taken":       {Config{MaxAddresses: 2}, "+a +b . -a +c +a", "b c"},
		"place comes back":      {Config{MaxAddresses: 2}, "+a +b . -a +c +a . -b", "a c"},
		"summaries last":        {Config{MaxAddresses: 1}, "+a ~s +b . -a", "b"},
		"summaries too":         {Config{MaxAddresses: 1}, "+a ~s . -a", "s"},
		"short behind long":     {Config{MaxMessage: envelopeSize + 2*encodedKey("M0a")}, "+a +b +long +c . -a", "b c"},
	} {
		s := limitedLine(t, 1, c.limits)
		for step := range strings.FieldsSeq(c.steps + " .") {
			switch key := "M0" + step[1:]; step[0] {
			case '+':
				s.localAdd("A", key)
			case '~':
				s.step(s.nodes["A"], LocalAdd{key, TreatmentFlood})
			case '-':
				s.localRemove("A", key)
			default:
				s.run(100 * time.Millisecond)
			}
		}
		if got := strings.ReplaceAll(strings.Join(sortedKeys(s.nodes["C"].remote["A"]), " "), "M0", ""); got != c.want {
			t.Errorf("%s: announced %q, want %q", name, got, c.want)
		}
	}
}

// The room that a forgotten router leaves is used, and until then nobody is asked again and again.
func TestOverflow_RoomOfAnotherRouter(t *testing.T) {
	s := limitedLine(t, 1, Config{MaxKeys: 2})
	for _, id := range []string{"C", "B"} {
		s.localAdd(id, "M0a")
		s.localAdd(id, "M0b")
		s.run(time.Second)
	}
	requests := s.sent[OpcodeMAR]
	s.run(time.Minute)
	if n := s.omittedCount("A", omitted.RemoteAddresses, "B"); n != 2 || s.sent[OpcodeMAR] != requests {
		t.Errorf("%d addresses are missing, after %d requests", n, s.sent[OpcodeMAR]-requests)
	}
	a := s.nodes["A"].engine
	if m := a.lsuOf(a.routers["B"]); m.Addresses != nil {
		t.Errorf("an incomplete list is passed on: %+v", m.Addresses)
	}
	s.stop("C")
	s.converge(a.cfg.RemoteLSMaxAge + time.Second)
}

// While addresses come and go at the limit, a list is fetched at most once a second.
func TestOverflow_RefetchIsPaced(t *testing.T) {
	s := limitedLine(t, 1, Config{})
	s.nodes["A"].engine.cfg.MaxAddresses = 5
	requests := s.sent[OpcodeMAR]
	for i := range 200 {
		s.localAdd("B", fmt.Sprint("M0", i+100))
		s.run(25 * time.Millisecond)
		s.localRemove("B", fmt.Sprint("M0", i+90))
		s.run(25 * time.Millisecond)
	}
	if n := s.sent[OpcodeMAR] - requests; n < 1 || n > 10 {
		t.Errorf("%d requests in 10 s", n)
	}
}

// The router with the most addresses leaves some of the total to the others.
func TestOverflow_KeepsAReserveForLightRouters(t *testing.T) {
	s := limitedLine(t, 1, Config{MaxKeys: 2048})
	for i := range 2100 {
		s.localAdd("A", fmt.Sprint("M0a", i))
	}
	s.run(time.Second)
	s.localAdd("C", "M0c")
	s.run(time.Second)
	if heavy, light := len(s.nodes["B"].remote["A"]), len(s.nodes["B"].remote["C"]); heavy < 2000 || light != 1 {
		t.Errorf("B knows %d addresses of the heavy router, and %d of the light one", heavy, light)
	}
}
