package mesh

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// confirmLine returns the line A–M–B at rest, with 1 ms from one router to the next.
func confirmLine(t *testing.T) *sim {
	s := newSim(t, 1)
	s.delay = func() time.Duration { return time.Millisecond }
	for i, id := range []string{"A", "M", "B"} {
		s.addAs(id, id, coarseInstance+1+int64(i))
		s.localAdd(id, "M0"+id)
	}
	s.connect("A", "M", 1)
	s.connect("M", "B", 1)
	s.run(20 * time.Second)
	return s
}

// confirmAtB adds a key at A, and returns how long B takes to confirm it, and which routers have it then.
func confirmAtB(s *sim, key string) (took time.Duration, have []string) {
	began := s.now
	took = -1
	s.confirmed = func(Confirmed) {
		took = s.now.Sub(began)
		for _, id := range []string{"M", "B"} {
			if _, has := s.nodes[id].remote["A"][key]; has {
				have = append(have, id)
			}
		}
	}
	s.localAdd("A", key)
	s.step(s.nodes["A"], Confirm{Number: began.UnixNano(), To: "jobs", Routers: []string{"B"}})
	s.run(5 * time.Second)
	return took, have
}

func TestConfirm_TakesOneRoundTrip(t *testing.T) {
	if took, have := confirmAtB(confirmLine(t), "M0new"); took != 4*time.Millisecond || len(have) != 2 {
		t.Errorf("confirmed after %v, when %v had the address", took, have)
	}
}

// The CFR or the CFM waits at a router that has missed the delta, until that has asked for the addresses.
func TestConfirm_WaitsForLostAddresses(t *testing.T) {
	for _, deaf := range []string{"M", "B"} {
		s := confirmLine(t)
		until := s.now.Add(100 * time.Millisecond)
		s.loses = func(from *simNode, m *Message) bool {
			mau, is := m.Body.(*MAU)
			if !is || s.now.After(until) {
				return false
			}
			if deaf == "B" {
				return from.id == "M"
			}
			return !mau.Absolute || m.To == routerAddress("M", mobileEndpoint)
		}
		if took, have := confirmAtB(s, "M0new"); took < 100*time.Millisecond || took >= confirmTime || len(have) != 2 {
			t.Errorf("%s misses the delta: confirmed after %v, when %v had the address", deaf, took, have)
		}
	}
}

func TestConfirm_SilentRouter(t *testing.T) {
	s := confirmLine(t)
	s.loses = func(_ *simNode, m *Message) bool { return m.Body.Opcode() == opcodeCFM }
	var times []time.Duration
	for i := range 3 {
		if i == 2 {
			s.loses = nil
			s.run(10 * time.Second)
		}
		took, _ := confirmAtB(s, fmt.Sprint("M0new", i))
		times = append(times, took)
	}
	if want := []time.Duration{confirmTime, 0, 4 * time.Millisecond}; !slices.Equal(times, want) || s.notices[noticeUnconfirmed] != 1 {
		t.Errorf("confirmed after %v with %d notices, want %v and one", times, s.notices[noticeUnconfirmed], want)
	}
}

func TestConfirm_LostRouter(t *testing.T) {
	s := confirmLine(t)
	s.at(s.now.Add(time.Millisecond/2), func() { s.stop("B") })
	if took, _ := confirmAtB(s, "M0new"); took < 0 || took > 100*time.Millisecond {
		t.Errorf("confirmed after %v, want as soon as the path is gone", took)
	}
}

// 5,000 changes in 50 ms, each with a Confirm, are told every 2 ms.
func TestConfirm_BurstGoesInBatches(t *testing.T) {
	const burst, batches, hops = 5000, 26, 2
	s, confirmed := confirmLine(t), 0
	s.confirmed = func(o Confirmed) {
		if _, has := s.nodes["B"].remote["A"][fmt.Sprint("M0new", o.Number)]; has {
			confirmed++
		}
	}
	clear(s.sent)
	for i := range int64(burst) {
		s.localAdd("A", fmt.Sprint("M0new", i+1))
		s.step(s.nodes["A"], Confirm{Number: i + 1, To: "jobs", Routers: []string{"B"}})
		s.run(10 * time.Microsecond)
	}
	s.run(time.Second)
	if confirmed != burst || s.sent[OpcodeMAU] > batches*hops || s.sent[opcodeCFR] > batches*hops {
		t.Errorf("%d of %d confirmed, with the messages %v", confirmed, burst, s.sent)
	}
}

func TestSurvey(t *testing.T) {
	for name, c := range map[string]struct {
		asked   []string
		answers map[string]int64
		want    Confirmed
	}{
		"quiet":           {[]string{"M", "B"}, map[string]int64{"M": surveyQuiet, "B": surveyQuiet}, Confirmed{Complete: true}},
		"busy":            {[]string{"M", "B"}, map[string]int64{"M": surveyQuiet, "B": surveyBusy}, Confirmed{Busy: true, Complete: true}},
		"Qpid Dispatch":   {[]string{"M"}, map[string]int64{"M": surveyQuiet}, Confirmed{}},
		"a silent router": {[]string{"M", "B"}, map[string]int64{"M": surveyQuiet}, Confirmed{}},
	} {
		s := confirmLine(t)
		s.loses = func(_ *simNode, m *Message) bool {
			answer, is := m.Body.(*cfm)
			if !is {
				return false
			}
			var answers bool
			answer.survey, answers = c.answers[answer.id]
			return !answers
		}
		var got []Confirmed
		s.confirmed = func(o Confirmed) { got = append(got, o) }
		s.step(s.nodes["A"], Confirm{Number: 1, Survey: "M0jobs", Routers: c.asked})
		s.run(5 * time.Second)
		c.want.Number = 1
		wantEqual(t, name, got, []Confirmed{c.want})
	}
}

// A small mesh hears of a new address at once. A large one does not hear of an address that lasts only a moment.
func TestNewAddressIsHurriedInASmallMesh(t *testing.T) {
	for routers, want := range map[int]bool{hurriedRouters: true, hurriedRouters + 1: false} {
		s := newSim(t, 1)
		s.delay = func() time.Duration { return time.Millisecond }
		for i := range routers {
			id := fmt.Sprint("R", i)
			s.addAs(id, id, coarseInstance+1+int64(i))
			s.localAdd(id, "M0"+id)
			if i > 0 {
				s.connect("R0", id, 1)
			}
		}
		s.run(20 * time.Second)
		s.localAdd("R0", "M0new")
		s.run(5 * time.Millisecond)
		if _, got := s.nodes["R1"].remote["R0"]["M0new"]; got != want {
			t.Errorf("with %d routers, a neighbour has the address after 5 ms: got %v, want %v", routers, got, want)
		}
	}
}

// A receiver that has moved is announced no sooner than its departure from the other router.
func TestAddressOfAnotherRouterIsNotHurried(t *testing.T) {
	s := confirmLine(t)
	s.localAdd("A", "M0B")
	s.run(5 * time.Millisecond)
	if _, has := s.nodes["M"].remote["A"]["M0B"]; has {
		t.Error("the address was announced at once")
	}
}
