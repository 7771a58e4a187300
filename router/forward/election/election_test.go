package election

import (
	"slices"
	"testing"
	"time"

	"sluice/links"
)

func TestLeads(t *testing.T) {
	for view, want := range map[View]bool{
		{}:                               false,
		{Settled: true}:                  true,
		{Settled: true, Elsewhere: true}: false,
		{Settled: true, Outranked: true}: false,

		{Leads: true, Elsewhere: true, Outranked: true}:                  true,
		{Leads: true, Elsewhere: true, Outranked: true, Displaced: true}: false,

		{Edge: true, Role: links.RoleActive}:                                     false,
		{Edge: true, Settled: true}:                                              false,
		{Edge: true, Settled: true, RoleFor: isolation}:                          true,
		{Edge: true, Settled: true, Role: links.RoleActive, Elsewhere: true}:     true,
		{Edge: true, Settled: true, Role: links.RoleStandby, RoleFor: isolation}: false,
		{Edge: true, Leads: true}:                                                true,
		{Edge: true, Leads: true, Role: links.RoleStandby}:                       false,

		{Edge: true, Leads: true, UplinkStops: true, Role: links.RoleActive}:  true,
		{Edge: true, Leads: true, UplinkStops: true}:                          false,
		{Edge: true, Settled: true, UplinkStops: true, RoleFor: isolation}:    false,
		{Edge: true, Settled: true, UplinkStops: true, RoleFor: RestartGrace}: true,
	} {
		if got := Leads(view); got != want {
			t.Errorf("%+v: got %t", view, got)
		}
	}
}

func TestBoard_OrdersCandidates(t *testing.T) {
	const address = "M0a/b"
	a, b := &Board{Self: "A"}, &Board{Self: "B"}
	a.Announce = func(key string, on bool) { b.Learn(key, "A", on) }
	b.Announce = func(key string, on bool) { a.Learn(key, "B", on) }
	first := b.Enter(address, 1000)
	second := a.Enter(address, 5) // its clock is behind
	if !slices.Equal(a.Older(address, second), []string{"B"}) || b.Older(address, first) != nil {
		t.Error("the later candidate goes first")
	}
	if a.Older(address, first) != nil || b.Older(address, second) == nil {
		t.Error("the lower ID does not win a tie")
	}
	b.Leave(address, first)
	if len(a.others) > 0 {
		t.Errorf("left behind: %v", a.others)
	}
}

func FuzzLearn(f *testing.F) {
	for _, seed := range []string{"", "M0a", announcement("M0a", 1), announcement("", -1), announcement("M0a", 1<<63-1), announcement(dispatcherMark+"M0a", 1)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, key string) {
		b := &Board{Announce: func(string, bool) {}}
		b.Learn(key, "A", true)
		// Unlike the result of Learn, this keeps the mark of a dispatcher's election.
		if address, _ := parse(key); address != "" && b.Older(address, b.Enter(address, 0)) == nil {
			t.Error("a known candidate does not go first")
		}
		b.Learn(key, "A", false)
		if len(b.others) > 0 {
			t.Errorf("left behind: %v", b.others)
		}
	})
}

func TestSurveyDelay(t *testing.T) {
	for routers, want := range map[int]time.Duration{2: 0, 15: 0, 99: 99 * time.Millisecond, 1000: Settling} {
		b := Board{Routers: func() int { return routers }}
		if got := time.Duration(b.SurveyDelay()); got != want {
			t.Errorf("with %d other routers: got %v, want %v", routers, got, want)
		}
	}
}
