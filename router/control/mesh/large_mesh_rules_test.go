package mesh

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// sluiceLife is an instance that only a sluice router has.
const sluiceLife = 1 << 40

// newStar returns router A with the neighbours B on link 1 and C on link 2, whose paths have settled. The routers R2, R3 and
// so on lie behind B, so that A knows the given number of routers. Each has the address M0ID.
func newStar(t *testing.T, routers int) *player {
	p := newPlayer(t)
	var err error
	if p.engine, err = New(Config{ID: "A", Instance: sluiceLife, HelloMaxAge: time.Hour}, p.now); err != nil {
		t.Fatal(err)
	}
	p.run("up link=1; up link=2")
	for _, id := range []string{"B", "C"} {
		p.receive(helloAddress, &Hello{ID: id, Instance: sluiceLife, Seen: []string{"A"}})
	}
	peers := []Peer{{"A", 1}}
	for i := 2; i < routers; i++ {
		peers = append(peers, Peer{fmt.Sprint("R", i), 1})
	}
	p.linkState("B", 1, peers...)
	p.linkState("C", 1, Peer{"A", 1})
	for _, peer := range peers[1:] {
		p.linkState(peer.ID, 1, Peer{"B", 1})
	}
	p.run("wait 20s")
	p.start = p.now
	return p
}

func (p *player) receive(to string, b Body) {
	ev := Received{Link: 1, Message: NewMessage(b.Origin(), to, b)}
	if b.Origin() == "C" {
		ev.Link = 2
	} else if b.Origin() != "B" {
		ev.Message = ev.Message.Passed("B")
	}
	p.step(ev)
}

func (p *player) linkState(id string, seq int64, peers ...Peer) {
	addresses := &MAU{ID: id, MobileSeq: 1, Absolute: true, Exist: []string{"M0" + id}, Hints: []int{TreatmentBalanced}}
	p.receive(routerAddress("A", routingEndpoint), &LSU{ID: id, Instance: sluiceLife, LSSeq: seq, Peers: peers, Addresses: addresses})
}

// times returns when the lines with a text were put out.
func times(lines []string, text string) string {
	var list []string
	for _, line := range lines {
		if strings.Contains(line, text) {
			list = append(list, strings.Fields(line)[0])
		}
	}
	return strings.Join(list, " ")
}

func TestUnansweredRequestsAreRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		routers       int
		ls, mobile    int64
		request, want string
	}{
		"link state":               {3, 2, 1, "LSR", "0.000 0.250 0.500 0.750 1.000 1.250 1.500 1.750 2.000 2.500 3.500"},
		"addresses":                {3, 1, 2, "MAR", "0.250 0.500 1.000 1.500 2.000 2.500 3.000 3.500"},
		"link state, a large mesh": {40, 2, 1, "LSR", "0.200 0.600 1.400 3.000"},
		"addresses, a large mesh":  {40, 1, 2, "MAR", "0.250 0.650 2.250"},
	} {
		p := newStar(t, c.routers)
		p.command("show " + c.request)
		p.receive(allAddress, &RA{ID: "R2", Instance: sluiceLife, LSSeq: c.ls, MobileSeq: c.mobile})
		wantEqual(t, name, times(p.run("wait 3900ms"), c.request), c.want)
		wantEqual(t, name+": unknown routers", p.engine.Unknown(), 1)
	}
}

// News bring a request forward, but leave time for the answer to the last one.
func TestRequestsAreSpaced(t *testing.T) {
	for routers, want := range map[int][]time.Duration{
		3:  {100 * time.Millisecond, 0, 0, 0, 4 * time.Second},
		40: {400 * time.Millisecond, 200 * time.Millisecond, 0, 400 * time.Millisecond, 8 * time.Second},
	} {
		e := newStar(t, routers).engine
		q := request{want: true, tries: 3}
		q.asked(e.now, time.Minute, 0)
		e.ask(&q)
		wantEqual(t, "spacing, patience with a known and a new router, spacing of tellings, and of RAs",
			[]time.Duration{q.due.Sub(e.now), e.patience(true).Sub(e.now), e.patience(false).Sub(e.now), e.mostSpacing(), e.fluxInterval()}, want)
		e.askAt(&q, e.now.Add(time.Hour))
		wantEqual(t, "after later news", []any{q.due.Sub(e.now), q.tries}, []any{want[0], 0})
	}
}

func TestLargeMeshDelaysAdvertisements(t *testing.T) {
	for routers, want := range map[int][]string{3: {"0.000", "0.000", "0.000"}, 40: {"0.900", "0.000", "0.050"}} {
		p := newStar(t, routers)
		p.run("wait 100ms; show RA")
		p.start = p.now
		p.receive(allAddress, &RA{ID: "B", Instance: sluiceLife, LSSeq: 1, MobileSeq: 1})
		p.receive(allAddress, &RA{ID: "R2", Instance: sluiceLife, LSSeq: 1, MobileSeq: 2})
		p.engine.advertiseSoon()
		p.print()
		lines := p.run("wait 2500ms")
		wantEqual(t, "an RA without news, one with news, and the own", []string{times(lines, "send 2: RA B"), times(lines, "send 2: RA R2"), times(lines, "send 2: RA A")}, want)
	}
}

func TestWhichFloodsHaveNews(t *testing.T) {
	e := newStar(t, 3).engine
	for name, c := range map[string]struct {
		body           Body
		news, believed bool
	}{
		"a known RA":           {&RA{ID: "B", Instance: sluiceLife, LSSeq: 1, MobileSeq: 1}, false, true},
		"another life":         {&RA{ID: "B", Instance: 7, LSSeq: 1, MobileSeq: 1}, true, false},
		"a later link state":   {&RA{ID: "B", Instance: sluiceLife, LSSeq: 2, MobileSeq: 1}, true, true},
		"an old link state":    {&RA{ID: "B", Instance: sluiceLife, MobileSeq: 1}, true, false},
		"old addresses":        {&RA{ID: "B", Instance: sluiceLife, LSSeq: 1}, true, false},
		"the RA of a stranger": {&RA{ID: "X"}, true, false},
		"a known delta":        {body: &MAU{ID: "B", MobileSeq: 1}},
		"the next delta":       {body: &MAU{ID: "B", MobileSeq: 2}, news: true},
		"a stranger's delta":   {body: &MAU{ID: "X"}, news: true},
		"a request":            {body: &LSR{ID: "B"}, news: true},
	} {
		ra, is := c.body.(*RA)
		wantEqual(t, name, []bool{e.hasNews(&Message{Body: c.body}), is && e.routers["B"].believes(ra)}, []bool{c.news, c.believed})
	}
}

// A router answers for another one, and sends deltas along trees, only while it knows the other's last word.
func TestDoubtsAboutARouter(t *testing.T) {
	for name, c := range map[string]struct {
		change                          func(*Engine, *router)
		answers, addresses, settled, ra bool // ra says that the router's last RA would be news
		unknown                         int
	}{
		"none":               {func(*Engine, *router) {}, true, true, true, false, 0},
		"no path":            {func(_ *Engine, r *router) { r.reachable, r.hasLS = false, false }, false, false, true, true, 0},
		"no path of late":    {func(_ *Engine, r *router) { r.reachable = false }, false, false, true, false, 0},
		"no link state":      {func(_ *Engine, r *router) { r.hasLS = false }, false, false, false, true, 1},
		"hidden addresses":   {func(_ *Engine, r *router) { r.mobile.exposed = false }, false, false, true, true, 1},
		"a later link state": {func(_ *Engine, r *router) { r.ls.told, r.lsr.want = 2, true }, false, false, false, false, 1},
		"later addresses":    {func(_ *Engine, r *router) { r.mobile.told, r.mar.want = 2, true }, false, false, true, false, 1},
		"Qpid Dispatch":      {func(_ *Engine, r *router) { r.instance = 1_800_000_000 }, false, false, false, true, 0},
		"omitted addresses":  {func(_ *Engine, r *router) { r.mobile.missing = 1 }, true, false, true, false, 0},
		"long addresses":     {func(_ *Engine, r *router) { r.mobile.keys[strings.Repeat("M", 1024)] = 0 }, true, false, true, false, 0},
		"many addresses": {func(_ *Engine, r *router) {
			for i := range 32 {
				r.mobile.keys[fmt.Sprint("M0", i)] = 0
			}
		}, true, false, true, false, 0},
		"outdated paths":  {func(e *Engine, _ *router) { e.pathsDirty = true }, true, true, false, false, 0},
		"outdated routes": {func(e *Engine, _ *router) { e.routesDirty = true }, true, true, false, false, 0},
		"partial routes":  {func(e *Engine, _ *router) { e.building = e.beginRoutes() }, true, true, false, false, 0},
		"a recent change": {func(e *Engine, _ *router) { e.topologyChanged() }, true, true, false, false, 0},
	} {
		e := newStar(t, 3).engine
		r := e.routers["R2"]
		c.change(e, r)
		var want *LSU
		if c.answers {
			want = &LSU{ID: "R2", Instance: sluiceLife, LSSeq: 1, Peers: []Peer{{"B", 1}}}
		}
		if c.addresses {
			want.Addresses = &MAU{ID: "R2", MobileSeq: 1, Absolute: true, Exist: []string{"M0R2"}, Hints: []int{TreatmentBalanced}}
		}
		wantEqual(t, name, e.lsuOf(r), want)
		news := e.hasNews(&Message{Body: &RA{ID: "R2", Instance: sluiceLife, LSSeq: 1, MobileSeq: 1}})
		wantEqual(t, name+": settled, news, unknown, mixed", []any{e.settled(), news, e.Unknown(), e.mixed()}, []any{c.settled, c.ra, c.unknown, name == "Qpid Dispatch"})
	}
}

func TestFloodMemoryIsBounded(t *testing.T) {
	e := newStar(t, 3).engine
	var f floodMemory
	for i := range int64(257) {
		f.first(floodKey{a: i}, 1, e)
	}
	wantEqual(t, "the newest and the oldest count as new", []bool{f.first(floodKey{a: 256}, 1, e), f.first(floodKey{a: 0}, 1, e)}, []bool{false, true})
	e.now = e.now.Add(10 * time.Second)
	wantEqual(t, "the newest counts as new later", f.first(floodKey{a: 256}, 1, e), true)
}

func TestLargeMeshGetsNextHopsFirst(t *testing.T) {
	p := newStar(t, 40)
	e := p.engine
	peers := slices.Clone(e.routers["B"].ls.peers)
	p.linkState("C", 2, Peer{"A", 1}, Peer{"X", 1})
	wantEqual(t, "the first change is provisional", p.routes.Provisional, false)
	complete := p.routes

	p.linkState("B", 2, append(peers, Peer{"Y", 1})...)
	wantEqual(t, "a change right after it is provisional", p.routes.Provisional, true)
	for _, id := range []string{"R2", "X"} {
		wantEqual(t, "route to "+id, p.routes.Lookup(id), complete.Lookup(id))
	}
	y := p.routes.Lookup("Y")
	wantEqual(t, "the new router", []any{y.NextHop, y.Links, y.ValidOrigins.Has(complete.Neighbor("C").Number)}, []any{"B", []uint64{1}, false})
	wantEqual(t, "neighbours", []bool{p.routes.hasNeighbor(complete.Neighbor("C").Number), p.routes.hasNeighbor(y.Number)}, []bool{true, false})

	p.linkState("C", 3, Peer{"A", 1}, Peer{"X", 1}, Peer{"Z", 1})
	wantEqual(t, "the third change waits", p.routes.Lookup("Z"), nil)
	wantEqual(t, "its wait", e.nextHopsDue().Sub(p.now), 840*time.Microsecond)
	p.run("wait 1ms")
	wantEqual(t, "after the wait", []bool{p.routes.Lookup("Z") != nil, p.routes.Provisional}, []bool{true, true})
	p.run("wait 100ms")
	wantEqual(t, "at last", []bool{p.routes.Provisional, p.routes.Lookup("Y").ValidOrigins.Has(complete.Neighbor("C").Number)}, []bool{false, true})
	wantEqual(t, "the next provisional routes", e.nextHopsDue(), time.Time{})
}

func TestMessagesWithTheOwnIDOrALongTrace(t *testing.T) {
	p := newPlayer(t, "notice")
	const own = "lsu id=A instance=2 trace=B; lsu id=A instance=1 trace=B; lsr id=A trace=B"
	wantEqual(t, "just after the start", p.run(own), nil)
	wantEqual(t, "later", p.run("wait 2s; "+own), []string{"2.100 notice " + string(NoticeDuplicate) + " (A on 1): " + fmt.Sprintf(sameID, "A")})
	wantEqual(t, "a long trace", p.run("ra id=B trace=B"+strings.Repeat(",X", 66)), []string{
		"2.100 notice " + string(NoticeTrace) + ` ( on 1): a routing message to "` + allAddress + `" was dropped: it has passed 67 routers, and the limit is 66`,
	})
}

func TestNumbersOfRouters(t *testing.T) {
	e := newStar(t, 4).engine
	for _, id := range []string{"", "all", "A"} {
		wantEqual(t, "knows "+id, e.know(id, 1) != nil, false)
	}
	e.remove(e.routers["R2"])
	e.remove(e.routers["R3"])
	wantEqual(t, "a new router, and one that is back in time", []int{e.know("X", 1).number, e.know("R3", 1).number}, []int{5, 4})
	if len(e.gone) != 1 || e.gone[0].Router != "R2" {
		t.Errorf("gone: %+v", e.gone)
	}
}

func TestAliveIsTheLinkWithTheLatestHello(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	e := &Engine{cfg: Config{}.withDefaults(), now: now}
	r := &router{id: "B", instance: 1, other: 2, heard: now}
	e.order = []*link{
		{id: 1, peer: "C", instance: 1, heard: now}, {id: 2, peer: "B", instance: 2, heard: now},
		{id: 3, peer: "B", instance: 1, heard: now, refused: true}, {id: 4, peer: "B", instance: 1, heard: now.Add(-2 * time.Second)},
	}
	wantEqual(t, "without a witness", []any{e.alive(r) == nil, e.routerDeadline(r)}, []any{true, now})
	for i, age := range []time.Duration{time.Second, time.Second / 2, time.Second} {
		e.order = append(e.order, &link{id: uint64(5 + i), peer: "B", instance: 1, heard: now.Add(-age)})
	}
	wantEqual(t, "with witnesses", []any{e.alive(r).id, e.routerDeadline(r)}, []any{uint64(6), now.Add(time.Second)})
}

func TestLostRoutersAreBounded(t *testing.T) {
	e := &Engine{cfg: Config{MaxRouters: 3}}
	for _, id := range []string{"B", "C", "D", "C", "E"} {
		e.lose(&router{id: id})
	}
	e.lose(&router{id: "leaving", hasLS: true})
	wantEqual(t, "lost", e.Lost(), []Lost{{ID: "D"}, {ID: "C"}, {ID: "E"}})
}
