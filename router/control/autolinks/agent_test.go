package autolinks

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/broker/containers"
	"sluice/router/control/config"
	"sluice/router/control/store"
	"sluice/router/forward"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// newAgent returns an agent that does not run.
func newAgent(links ...config.AutoLink) *Agent {
	a := NewAgent(store.New(), address.Identity{ID: "A"}, nil, nil, zerolog.Nop())
	a.load(links)
	return a
}

func TestAgent_FollowsEntitiesAndContainers(t *testing.T) {
	links := []config.AutoLink{{Address: "q", ContainerID: "broker"}, {Address: "q", ContainerID: "other"}, {Address: "r", ContainerID: "other", In: true}}
	a, broker := newAgent(links...), &containers.Container{Connection: 7, ID: "broker"}
	a.Ending = func() bool { return true } // so that it attaches nothing
	check := func(when string, counts map[string]int, queues map[string]bool) {
		t.Helper()
		a.round(time.Now())
		equal(t, "counts "+when, a.Counts(), counts)
		changed := map[string]bool{}
		a.ReportQueues(func(text string, has bool) { changed[text] = has })
		equal(t, "changed queues "+when, changed, queues)
	}
	equal(t, "configured", a.Configured(), links)
	check("at first", map[string]int{"inactive": 3}, map[string]bool{"q": true})
	a.ContainerUp(broker)
	check("with a broker", map[string]int{"attaching": 1, "inactive": 2}, map[string]bool{})
	a.tell(Ended{Pair{a.AutoLinks()[0].ID, 7}, "no queue"})
	check("after a refusal", map[string]int{"failed": 1, "inactive": 2}, map[string]bool{})
	a.ContainerDown(broker)
	check("without the broker", map[string]int{"inactive": 3}, map[string]bool{})
	a.load(links[1:2])
	check("with one auto-link", map[string]int{"inactive": 1}, map[string]bool{"q": true})
	a.load(nil)
	check("with none", map[string]int{}, map[string]bool{"q": false})
	equal(t, "what is remembered", len(a.entities)+len(a.lastErrors)+len(a.outbound.links), 0)
	for key := range a.queues.Range {
		t.Errorf("the queue %v is remembered", key)
	}
}

type denyAll struct{}

func (denyAll) MayServe(bool, address.Pattern) bool { return false }

func (denyAll) Authorize(bool, string) *amqp.Error {
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "denied")
}

func TestAgent_FindsTheQueueOfAWaypoint(t *testing.T) {
	a := newAgent(
		config.AutoLink{Address: "q", ContainerID: "broker", ExternalAddress: "first"},
		config.AutoLink{Address: "q", Connection: "backup", ExternalAddress: "second", Capabilities: "topic"},
		config.AutoLink{Address: "q", ContainerID: "broker", In: true, ExternalAddress: "third"},
		config.AutoLink{Address: "q", Connection: "backup", In: true, Capabilities: "topic"},
	)
	for _, c := range []struct {
		at   containers.Container
		in   bool
		want string
	}{
		{containers.Container{ID: "broker"}, false, "to first"},
		{containers.Container{Name: "backup"}, false, "to second"},
		{containers.Container{ID: "broker"}, true, "from third"},
		{containers.Container{Name: "backup"}, true, "amqp:not-implemented"},
		{containers.Container{ID: "broker", Access: denyAll{}}, false, "amqp:unauthorized-access"},
		{containers.Container{ID: "other"}, false, ""},
	} {
		got := ""
		switch attach, err := a.Queue(&c.at, address.Parse("q", a.identity).WithPhase('0'), c.in); {
		case err != nil:
			got = string(err.Condition)
		case attach == nil:
		case attach.Role == amqp.RoleSender:
			got = "to " + attach.Target.Target.Address
		default:
			got = "from " + attach.Source.Address
		}
		equal(t, "queue", got, c.want)
	}
}

func TestAgent_MakesOnlyUnavailableAddressesBalanced(t *testing.T) {
	for configured, want := range map[forward.Distribution]forward.Distribution{forward.Unavailable: forward.Balanced, forward.Multicast: forward.Multicast} {
		a := &Agent{treat: func(address.Address) forward.Treatment { return forward.Treatment{Distribution: configured} }}
		equal(t, "distribution", a.treatment(address.Address{}).Distribution, want)
	}
}

func TestAnswerWithoutTerminusNamesNoNode(t *testing.T) {
	equal(t, "in and out", []bool{names(new(frames.Attach), true), names(new(frames.Attach), false)}, []bool{false, false})
}

func TestStatus_ShowsTheBestLink(t *testing.T) {
	now := time.Unix(1000, 0)
	failed := link{state: waiting, failures: 3, at: now.Add(time.Second)}
	for name, c := range map[string]struct {
		links []link
		want  Status
	}{
		"about to attach":   {[]link{{state: waiting}}, Status{Oper: "attaching"}},
		"failed":            {[]link{failed}, Status{Oper: "failed", Failures: 3, Retry: time.Second}},
		"attached at last":  {[]link{{state: attached, failures: 2}}, Status{Oper: "active"}},
		"one of two failed": {[]link{{state: attached}, failed}, Status{Oper: "active", Failures: 3, Retry: time.Second}},
	} {
		s := Status{Oper: "inactive"}
		for _, l := range c.links {
			s.add(&l, nil, Pair{}, now)
		}
		equal(t, name, s, c.want)
	}
}

func TestEngine_IgnoresStaleNewsAndWakesForTheFirstLink(t *testing.T) {
	now := time.Unix(1000, 0)
	e := NewEngine(func(time.Duration) time.Duration { return 0 })
	stale := Pair{9, 9}
	for _, ev := range []Event{
		Added{1, containers.Selector{ID: "b"}}, Added{2, containers.Selector{ID: "other"}}, Up{&containers.Container{Connection: 1, ID: "b"}},
		Removed{2}, Down{9}, Answered{Pair: stale}, Busy{stale}, probed{pair: stale},
	} {
		e.Step(now, ev)
	}
	equal(t, "next", e.Next(), now)
	equal(t, "actions", e.Ready(now), []Action{Attach{Pair{1, 1}}})
	for range 70 {
		e.Step(now, Ended{Pair: Pair{1, 1}})
	}
	equal(t, "pause after many failures", e.Next().Sub(now), 30*time.Second)
	for id := uint64(3); id < 20; id++ {
		e.Step(now.Add(time.Duration(id)*time.Second), Added{id, containers.Selector{ID: "b"}})
	}
	equal(t, "the first of many links", e.Next().Sub(now), 3*time.Second)
}

// load puts the auto-links of files into force.
func (a *Agent) load(files []config.AutoLink) {
	_, _ = a.store.Load(&config.Config{AutoLinks: files}, a.store.AutoLinks)
}
