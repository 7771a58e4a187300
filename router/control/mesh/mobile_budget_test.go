package mesh

import (
	"fmt"
	"testing"

	"sluice/buffers"
	"sluice/router/control/mesh/omitted"
	"sluice/router/forward/quota"
)

// newBudgeted returns an engine that knows B and C, and has little memory for their addresses.
func newBudgeted(t *testing.T, uses map[string]quota.Use) (*Engine, *buffers.Pool) {
	e, pool := newPlayer(t).engine, new(buffers.Pool)
	e.forget(e.routers["B"])
	e.know("C", 1)
	pool.SetLimit(200_000)
	budget := quota.NewLedger(pool, func() (count, bytes int64) { return 0, 0 }).NewRemote(func(string) int64 { return 0 })
	t.Cleanup(budget.Close)
	e.SetBudget(budget, func(key string) quota.Use { return uses[key] })
	return e, pool
}

func TestDigestsAreCharged(t *testing.T) {
	e, pool := newBudgeted(t, nil)
	b, c, before := e.routers["B"], e.routers["C"], pool.Charged()
	check := func(when string, digests int) {
		t.Helper()
		wantEqual(t, when, []int{len(b.mobile.digests), len(c.mobile.digests), int(pool.Charged() - before)}, []int{digests, 0, 32 * digests})
	}
	for _, key := range []string{"M0a", "M0b", "M0a"} {
		e.remember(b, key, TreatmentClosest)
	}
	check("two keys", 2)
	e.forgetDigest(b, "M0other")
	e.forgetDigest(b, "M0a")
	check("one key", 1)
	for i := range 2000 {
		e.remember(b, fmt.Sprint("M0", i), TreatmentClosest)
	}
	most := len(b.mobile.digests)
	e.remember(b, "M0last", TreatmentMulticast)
	e.remember(c, "M0first", TreatmentMulticast)
	check("at the limit", most)
	wantEqual(t, "the last key has replaced another", []any{most < 2000, b.mobile.digests[digest("M0last")]}, []any{true, int8(TreatmentMulticast)})
	e.forget(b)
	check("without the router", 0)
}

// A router's whole list is fetched for a sender only if a key without a digest may matter to it.
func TestWantedKeysThatMayBeMissing(t *testing.T) {
	for key, want := range map[string][]bool{
		"M0unknown": {true, true}, "M0work": {false, false}, "M0all": {false, true}, "": {false, false},
	} {
		e, _ := newBudgeted(t, nil)
		b, c, d := e.routers["B"], e.routers["C"], e.know("D", 1)
		e.addKeys(b, []string{"M0work", "M0all"}, &MAU{Hints: []int{TreatmentBalanced, TreatmentMulticast}}, 1)
		e.remember(d, "M0noted", TreatmentBalanced)
		for _, r := range e.sorted {
			r.mobile.missing, r.mobile.noMemory = 1, true
		}
		e.want(key)
		wantEqual(t, key, []bool{b.mobile.wanted, c.mobile.wanted, d.mobile.wanted}, append(want, false))
	}
}

func TestVictimsAreTheUnusedKeysOfTheHeaviestRouter(t *testing.T) {
	e, _ := newBudgeted(t, map[string]quota.Use{"M0b1": quota.HasSenders, "M0c1": quota.HasSenders, "M0c2": quota.HasSenders})
	b, c := e.routers["B"], e.routers["C"]
	e.addKeys(b, []string{"M0b1", "M0b2"}, &MAU{Hints: []int{TreatmentBalanced, TreatmentBalanced}}, 1)
	e.addKeys(c, []string{"M0c1", "M0c2", "M0c3", "M0c4"}, &MAU{Hints: []int{TreatmentBalanced, TreatmentBalanced, TreatmentBalanced, TreatmentFlood}}, 1)
	for name, tt := range map[string]struct {
		key   string
		floor int64
		want  []string
	}{
		"an equal key":             {"M0x1", 0, []string{"C M0c3"}},
		"a longer key":             {fmt.Sprintf("M0%040d", 0), 0, []string{"C M0c3", "B M0b2"}},
		"a longer key, C alone":    {fmt.Sprintf("M0%040d", 0), e.budget.Held("B"), nil},
		"C is just over the floor": {"M0x1", e.budget.Held("C") - 1, nil},
	} {
		var got []string
		for _, v := range e.findVictims(tt.key, tt.floor, quota.Unused) {
			got = append(got, v.router.id+" "+v.key)
		}
		wantEqual(t, name, got, tt.want)
	}
}

func TestWaitingKeysAreReported(t *testing.T) {
	p := newPlayer(t, "MAU")
	p.run("new id=A addresses=1; up link=1; hello id=B seen=A; lsu id=B peers=A:1 exist=M0b,M0c")
	p.run("local-add key=M0a,M0second,M0third; local-add key=M0s1,M0s2,M0s3,M0s1 treatment=0; wait 100ms")
	p.run("local-add key=M0third treatment=1; local-remove key=M0s2")
	e := p.engine
	wantEqual(t, "omitted", e.Omitted(), []omitted.Group{
		{Kind: omitted.LocalAddresses, Count: 2, Limit: "1 addresses", Oldest: "M0second"},
		{Kind: omitted.LocalSummaries, Count: 2, Limit: "1 addresses"},
		{Kind: omitted.RemoteAddresses, Count: 1, Limit: "1 addresses of one router", Router: "B"},
	})
	p.run("local-remove key=M0second,M0a,M0s1,M0s3; wait 100ms")
	wantEqual(t, "announced keys", e.mobile.keys, map[string]int{"M0third": TreatmentMulticast})
	p.run("local-remove key=M0third; wait 100ms")
	used, _ := e.Totals()
	wantEqual(t, "totals", used, [3]int64{0, 0, 1})
	e.cfg.MaxAddresses, e.cfg.MaxMessage = 2, envelopeSize+100
	wantEqual(t, "other limits", []string{e.localLimit(), e.remoteLimit(e.routers["B"])}, []string{"100 bytes of addresses", "16000000 addresses of all other routers"})
}

func TestOmittedKeysOfALostRouterAreNotReported(t *testing.T) {
	p := newPlayer(t, "MAU")
	p.run("new id=A addresses=1; up link=1; hello id=B seen=A; lsu id=B peers=A:1 exist=M0b,M0c")
	p.run("local-add key=M0a; local-add key=M0s treatment=0; wait 100ms")
	summary := omitted.Group{Kind: omitted.LocalSummaries, Count: 1, Limit: "1 addresses"}
	wantEqual(t, "with B", p.engine.Omitted(), []omitted.Group{
		summary, {Kind: omitted.RemoteAddresses, Count: 1, Limit: "1 addresses of one router", Router: "B"},
	})
	p.run("down link=1; wait 100ms")
	wantEqual(t, "without B", p.engine.Omitted(), []omitted.Group{summary})
}
