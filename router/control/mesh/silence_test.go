package mesh

import (
	"strings"
	"testing"
	"time"
)

// newPlayer returns router A with the neighbour B on link 1. Only the given kinds of outputs are shown.
func newPlayer(t *testing.T, shown ...string) *player {
	p := &player{t: t, hidden: map[string]bool{}}
	for kind := range strings.FieldsSeq("HELLO RA LSR LSU MAR MAU routes add remove gone refuse notice") {
		p.hidden[kind] = true
	}
	p.run("new id=A; up link=1; hello id=B seen=A; lsu id=B peers=A:1 exist=M0b; wait 100ms")
	for _, kind := range shown {
		p.command("show " + kind)
	}
	return p
}

// run plays commands that are separated by semicolons, and returns the lines of output since the last call.
func (p *player) run(commands string) (lines []string) {
	for command := range strings.SplitSeq(commands, ";") {
		p.command(command)
	}
	for line := range strings.Lines(p.out.String()) {
		lines = append(lines, strings.TrimSpace(line))
	}
	p.out.Reset()
	return lines
}

func TestStall_KeepsTheOnlyPath(t *testing.T) {
	p := newPlayer(t, "notice")
	p.engine.cfg.StallTimeout = 10 * time.Second
	wantEqual(t, "silence", p.run("wait 5900ms"), []string{
		`3.000 notice stalled (B on 1): router "B" is silent and there is no other path to it, so its messages wait`,
	})
	wantEqual(t, "cost while stalled", p.routes.Lookup("B").Cost, 1_000_001)
	wantEqual(t, "HELLO", p.run("hello id=B seen=A; wait 100ms"), []string{`6.000 notice resumed (B on 1): router "B" responds again`})
	wantEqual(t, "cost afterwards", p.routes.Lookup("B").Cost, 1)
	p.run("wait 30s")
	wantEqual(t, "routers after StallTimeout", len(p.routes.Routers), 0)
}

func TestStall_GivesWayToAnotherPath(t *testing.T) {
	for name, c := range map[string]struct {
		setup, hello string
		cost         int64
	}{
		"a second link":        {"up link=2 cost=7", "hello link=2 id=B seen=A", 7},
		"another neighbour":    {"up link=2 cost=7; hello link=2 id=C seen=A; lsu link=2 id=C peers=A:7,B:2", "hello link=2 id=C seen=A", 9},
		"an unrelated router":  {"up link=2; hello link=2 id=C seen=A; lsu link=2 id=C peers=A:1", "hello link=2 id=C seen=A", 1_000_001},
		"a second silent link": {"up link=2; hello link=2 id=B seen=A", "wait 0s", 1_000_001},
	} {
		p := newPlayer(t)
		p.engine.cfg.StallTimeout = time.Minute
		p.run(c.setup + strings.Repeat("; wait 1s; "+c.hello, 5))
		if r := p.routes.Lookup("B"); r == nil || r.Cost != c.cost {
			t.Errorf("%s: %s", name, formatRoutes(p.routes))
		}
	}
}

// A router that was suspended has not read its neighbours' HELLOs, and gives them that time again.
func TestLateRouterKeepsItsNeighbours(t *testing.T) {
	p := newPlayer(t)
	p.now = p.now.Add(10 * time.Second)
	p.engine.Tick(p.now)
	p.run("wait 1s")
	wantEqual(t, "neighbours and routers heard of", []int{len(p.routes.Neighbors), len(p.engine.heardOf())}, []int{1, 1})
	p.run("wait 3s")
	wantEqual(t, "neighbours after more silence", len(p.routes.Neighbors), 0)
}

func TestUnknownAndBehindShutdown(t *testing.T) {
	p := newPlayer(t)
	check := func(commands string, unknown int, behind bool) {
		t.Helper()
		p.run(commands + "; wait 100ms")
		wantEqual(t, commands, []any{p.engine.Unknown(), p.engine.BehindShutdown("C")}, []any{unknown, behind})
	}
	check("wait 0s", 0, false)
	check("lsu id=B ls=2 peers=A:1,C:1", 1, false)
	check("lsu id=C peers=B:1 exist=M0c trace=C,B", 0, false)
	check("lsu id=B ls=3", 0, true)
	check("lsu id=B ls=4 peers=A:1,C:1; lsu id=C ls=2 peers=B:1 exist=M0c trace=C,B", 0, false)
	check("lsu id=B ls=5 peers=A:1", 0, false)
}

func TestLeaveEmptiesTheLinkState(t *testing.T) {
	p := newPlayer(t, "LSU")
	p.step(Leave{})
	if got := p.run("wait 100ms"); len(got) != 1 || !strings.Contains(got[0], "peers [], to _topo/0/B/") {
		t.Errorf("got %q", got)
	}
}

func TestKeysOutOfBounds(t *testing.T) {
	p := newPlayer(t, "add", "MAU")
	wantEqual(t, "an unknown treatment is announced as balanced", p.run("local-add key=M0x treatment=99; local-add key=M0y treatment=-5; wait 100ms"),
		[]string{"0.120 send 1: MAU A mobile 1 add [M0x M0y] hints [3 3] del [], to " + strings.TrimPrefix(mobileToAll, "amqp:/") + ", trace A"})
	longest := strings.Repeat("M", 4096)
	wantEqual(t, "valid keys", []bool{p.engine.validKey(""), p.engine.validKey(longest), p.engine.validKey(longest + "x")}, []bool{false, true, false})
}

func TestConfirm_WaitsForAllRoutersAndPassesOnward(t *testing.T) {
	p := newPlayer(t)
	p.run("lsu id=B ls=2 peers=A:1,C:1; lsu id=C peers=B:1 exist=M0c trace=C,B; wait 100ms")
	step := func(ev Event) (outputs []any) {
		p.engine.Step(p.now, ev)
		for _, o := range p.engine.Ready() {
			switch o := o.(type) {
			case Send:
				outputs = append(outputs, o.Message.Body)
			case Asked:
				outputs = append(outputs, "asked about "+o.To)
			case Confirmed:
				outputs = append(outputs, o)
			}
		}
		return outputs
	}
	receive := func(b Body) []any {
		return step(Received{Link: 1, Message: NewMessage(b.Origin(), routerAddress("A", mobileEndpoint), b)})
	}
	ours, theirs := version{instance: 1}, version{instance: 1, seq: 1}
	request := &cfr{inquiryFields{"A", 7, ours}, "jobs", ""}
	wantEqual(t, "requests", step(Confirm{Number: 7, To: "jobs", Routers: []string{"B", "C", "unknown"}}), []any{request, request})
	wantEqual(t, "an answer to an earlier life", receive(&cfm{inquiryFields{"C", 7, version{instance: 9}}, 0, 0}), nil)
	for range 2 {
		wantEqual(t, "the answer of B", receive(&cfm{inquiryFields{"B", 7, ours}, 1, 0}), nil)
	}
	wantEqual(t, "the answer of C", receive(&cfm{inquiryFields{"C", 7, ours}, 0, 0}), []any{Confirmed{Number: 7, Onward: true}})

	wantEqual(t, "a probe", receive(&cfr{inquiryFields{"B", 0, theirs}, "", ""}), []any{&cfm{inquiryFields{"A", 0, theirs}, 0, 0}})
	wantEqual(t, "a request", receive(&cfr{inquiryFields{"B", 3, theirs}, "jobs", ""}), []any{"asked about jobs"})
	wantEqual(t, "its answer", step(Answer{Asked{"jobs", inquiryFields{"B", 3, theirs}, ""}, true, false}), []any{&cfm{inquiryFields{"A", 3, theirs}, 1, 0}})
	wantEqual(t, "a request of another life", receive(&cfr{inquiryFields{"B", 4, version{2, 1}}, "jobs", ""}), nil)
	wantEqual(t, "a request of an unknown router", receive(&cfr{inquiryFields{"X", 4, theirs}, "jobs", ""}), nil)
	p.run("wait 2900ms")
	wantEqual(t, "requests that wait after their deadline", len(p.engine.confirmations.early), 0)
}
