package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/measure"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// directory has the topics under "t", and one typo.
type directory struct{ lookups int }

func (*directory) Section(name string) (topic, configured bool) {
	return strings.HasPrefix(name, "t/"), strings.HasPrefix(name, "t/")
}

func (*directory) Queue(address.Pattern) string { return "" }

// Namesakes has two subscriptions named "twin" with the same topic, and two named "pair" with different topics.
func (*directory) Namesakes(share string) []Namesake {
	list := []Namesake{{Spec: subscription.Spec{Share: share, Address: "t/*"}}}
	switch share {
	case "twin":
		list = append(list, Namesake{subscription.Spec{Share: share, Address: "t/*", Container: "app"}, true})
	case "pair":
		list = append(list, Namesake{subscription.Spec{Share: share, Address: "t/a"}, false})
	}
	return list
}

func (*directory) LinkRouted(string) bool { return false }

func (*directory) HasReceivers(string) bool { return false }

func (d *directory) Similar(name string) string {
	d.lookups++
	return map[string]string{"t/odrers": "t/orders"}[name]
}

// after completes s as a snapshot of router A, so long after the start.
func after(d time.Duration, s Snapshot) *Snapshot {
	s.Now, s.ID, s.Mode, s.StuckAfter, s.Directory = start.Add(d), "A", config.Interior, 30*time.Second, new(directory)
	return &s
}

func wantIDs(t *testing.T, list []measure.Problem, want ...string) {
	t.Helper()
	var got []string
	for _, p := range list {
		got = append(got, p.ID())
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the problems are %q, want %q", got, want)
	}
}

func TestEveryKindHasARule(t *testing.T) {
	for _, kind := range measure.ProblemKinds {
		if !slices.ContainsFunc(rules, func(r rule) bool { return r.kind == kind }) {
			t.Errorf("%s has none", kind)
		}
	}
	for _, r := range rules {
		if r.heading == "" || (r.others == "") != (r.seeAll == "") || !slices.Contains(measure.ProblemKinds, r.kind) {
			t.Errorf("the rule for %s is incomplete", r.kind)
		}
	}
}

func TestAgeing(t *testing.T) {
	full := func(times uint64) Snapshot {
		return Snapshot{Blocked: []BlockedAddress{{Key: "M0q", Full: true, FullTimes: times}}}
	}
	var tracker Tracker
	wantIDs(t, tracker.Update(after(0, full(1))))
	wantIDs(t, tracker.Update(after(29*time.Second, full(1))))
	list := tracker.Update(after(30*time.Second, full(1)))
	wantIDs(t, list, "full-address/M0q")
	if !list[0].Since.Equal(start) {
		t.Errorf("it began at %v", list[0].Since)
	}
	wantIDs(t, tracker.Update(after(time.Minute, full(2)))) // it had room in between
	wantIDs(t, tracker.Update(after(2*time.Minute, Snapshot{})))
	wantIDs(t, tracker.Update(after(3*time.Minute, full(2)))) // the last sighting is forgotten
}

// The oldest are listed, and no work is spent on describing the others.
func TestTruncation(t *testing.T) {
	var s Snapshot
	for i := range maxListed + 50 {
		s.Blocked = append(s.Blocked, BlockedAddress{Key: fmt.Sprintf("M0q%03d", i), Senders: 1})
	}
	var tracker Tracker
	tracker.Update(after(0, Snapshot{Blocked: s.Blocked[50:]}))
	tracker.Update(after(time.Second, s))
	last := after(time.Minute, s)
	list := tracker.Update(last)
	if len(list) != maxListed+1 || list[0].Name != "q050" {
		t.Fatalf("%d problems, the first is %+v", len(list), list[0])
	}
	p := list[maxListed]
	if p.Others != 50 || p.Text != "50 other addresses have no receiver, and their senders wait at router A" {
		t.Errorf("the summary is %+v", p)
	}
	if n := last.Directory.(*directory).lookups; n != maxListed {
		t.Errorf("%d names were looked up", n)
	}
}

func TestOrder(t *testing.T) {
	s := Snapshot{
		FailedReload: &FailedReload{Since: start},
		Lost:         []LostRouter{{ID: "B", Since: start.Add(1)}, {ID: "D", Since: start}, {ID: "C", Since: start}},
	}
	list := new(Tracker).Update(after(time.Hour, s))
	wantIDs(t, list, "lost-router/C", "lost-router/D", "lost-router/B", "failed-reload/A")
}

func TestLongNamesAreBounded(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	peer := &Peer{Name: long}
	s := Snapshot{FullQuotas: []FullQuota{{Key: "M0" + long + "1", Peer: peer}, {Key: "M0" + long + "2", Peer: peer}}}
	list := new(Tracker).Update(after(0, s))
	if p := list[0]; p.Key == list[1].Key || len(p.Key+p.Heading+p.Text+p.Peers[0]) > 1000 {
		t.Errorf("%.2000v", p)
	}
}

// Each snapshot has held for a minute, and shows one problem or none.
func TestRules(t *testing.T) {
	client := &Peer{ID: 7, Container: "app", Name: "app", Host: "10.0.0.1:99", User: "bob"}
	router, broker := &Peer{ID: 8, Name: "router B", Router: true}, &Peer{ID: 9, Name: "mq", Broker: true}
	stuck := func(p *Peer) []Link {
		return []Link{{Peer: p, Key: "M0q", Stuck: &Stuck{WaitsFor: ForOutcome, Since: start, Unsettled: 2}}}
	}
	stalled := func(p *Peer) []Link {
		return []Link{{Peer: p, In: true, Stream: &Stream{StreamWait: StreamWait{"sender", "M0q", p}, StalledSince: start}}}
	}
	unserved := func(p *Peer) []BlockedAddress { return []BlockedAddress{{Key: "M0q", Senders: 1, Peers: []*Peer{p}}} }
	hinted := func(served bool) []Suspect {
		return []Suspect{{Peer: client, Key: "M0q", Served: served, Filter: FilterHint{Wrong: "w", Why: "is odd"}}}
	}
	interrupted := func(n int) map[string]Interruptions {
		return map[string]Interruptions{"B": {Times: slices.Repeat([]time.Time{start}, n)}}
	}
	logins := func(rule string, n uint64) []refusals.Row {
		return []refusals.Row{{Refusal: measure.Refusal{AtLogin: true, Rule: rule, Count: n}, Unresolved: n}}
	}
	refusedSite := []refusals.Row{{Unresolved: 1, Refusal: measure.Refusal{
		Kind: measure.SiteRefusal, Container: "B", Rule: "group g", Reason: "no rights", Last: start,
	}}}
	slow := []SlowSubscriber{{Key: "M0q", Peer: client, Since: start, Rate: 2, Behind: 40}}
	routed := Link{Peer: client, In: true, Key: "M0q", Routed: true, RoutedTo: broker, WaitsFor: ForCredit, Since: start}
	for name, c := range map[string]struct {
		snapshot Snapshot
		text     string
	}{
		"healthy":            {},
		"no receiver":        {Snapshot{Blocked: unserved(client)}, `nobody receives from "q", and 1 sender waits`},
		"a queue may wait":   {Snapshot{Blocked: unserved(broker)}, ""},
		"full queue":         {Snapshot{Links: []Link{routed}}, `broker mq takes no more messages for "q"`},
		"stuck client":       {Snapshot{Links: stuck(client)}, `app (bob from 10.0.0.1) has 2 messages from "q"`},
		"two links":          {Snapshot{Links: append(stuck(client), stuck(client)...)}, `4 messages from "q" and does not`},
		"stuck router":       {Snapshot{Links: stuck(router)}, ""},
		"slow":               {Snapshot{SlowSubscribers: slow}, "takes 2 messages a second"},
		"slow and stuck":     {Snapshot{SlowSubscribers: slow, Links: stuck(client)}, "does not settle them"},
		"stalled sender":     {Snapshot{Links: stalled(client)}, "for app to send the rest"},
		"stalled upstream":   {Snapshot{Links: stalled(router)}, ""},
		"typo":               {Snapshot{UnmatchedTopics: []UnmatchedTopic{{Key: "M0t/odrers"}}}, `"t/orders" has a`},
		"no typo":            {Snapshot{UnmatchedTopics: []UnmatchedTopic{{Key: "M0t/other"}}}, ""},
		"filter mistake":     {Snapshot{Suspects: hinted(false)}, "w is odd"},
		"filter has matched": {Snapshot{Suspects: hinted(true)}, ""},
		"missing site":       {Snapshot{Sites: []Site{{ID: "B", Since: start}}}, "site B has joined the mesh, but"},
		"refused site":       {Snapshot{Sites: []Site{{ID: "B"}}, Refusals: refusedSite}, "refuses it: no rights (group g)"},
		"stopped site":       {Snapshot{Sites: []Site{{ID: "B", Since: start, Seen: true}}}, ""},
		"isolated":           {Snapshot{Sites: []Site{{ID: "B"}, {ID: "C"}}}, "2 are missing, including B, C"},
		"flapping":           {Snapshot{Interruptions: interrupted(3)}, "stalled 3 times"},
		"interrupted":        {Snapshot{Interruptions: interrupted(2)}, ""},
		"refused login":      {Snapshot{Refusals: logins(refusals.Authentication, 3)}, "refused 3 logins of a client"},
		"mistyped password":  {Snapshot{Refusals: logins(refusals.Authentication, 1)}, ""},
		"broken handshake":   {Snapshot{Refusals: logins(refusals.Mechanisms, 2)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var tracker Tracker
			tracker.Update(after(0, c.snapshot))
			list := tracker.Update(after(time.Minute, c.snapshot))
			if c.text == "" {
				wantIDs(t, list)
			} else if len(list) != 1 || !strings.Contains(list[0].Text, c.text) {
				t.Errorf("the problems are %+v, want one with %q", list, c.text)
			}
		})
	}
}

func TestHiddenAddressesAreNotNamed(t *testing.T) {
	for key, want := range map[string]string{
		reserved.RoutedTarget("anonymous-2", "a/b").Key(): "a/b",
		reserved.UpwardTarget("a/b", '0').Key():           "a/b",
		reserved.UpwardLink("7").Key():                    "(anonymous messages)",
		"Ltemp.1/x":                                       "temp.1/x",
	} {
		if got := AddressText(key); got != want {
			t.Errorf("%s is named %q, want %q", key, got, want)
		}
	}
}

func TestUnconfinedTenantNamesItsRouterOnce(t *testing.T) {
	list := new(Tracker).Update(after(0, Snapshot{Unconfined: &config.Problem{Text: "open"}}))
	if len(list) != 1 || list[0].Command != "sluice stat vhosts --router A" {
		t.Errorf("%+v", list)
	}
}
