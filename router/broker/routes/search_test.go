package routes

import (
	"fmt"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/broker/containers"
	"sluice/router/broker/relay"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// An answerLog records the answers to a link as "attached", or as the condition and description of the refusal.
type answerLog []string

func (l *answerLog) answer(_ transport.Link, _ *frames.Attach, err *amqp.Error) {
	if err == nil {
		*l = append(*l, "attached")
	} else {
		*l = append(*l, fmt.Sprintf("%s: %s", err.Condition, err.Description))
	}
}

func TestSearchCombinesTheAnswersOfBrokers(t *testing.T) {
	missing, lost := amqp.Errorf(amqp.CondNotFound, "no queue"), amqp.Errorf(relay.CondLost, "away")
	locked, denied := amqp.Errorf(amqp.CondResourceLocked, "in use"), amqp.Errorf(amqp.CondUnauthorizedAccess, "denied")
	const notFound = `amqp:not-found: there is no durable subscription "news"`
	for name, c := range map[string]struct {
		answers []*amqp.Error
		denied  *amqp.Error
		want    string
	}{
		"found":               {[]*amqp.Error{lost, nil}, nil, "attached"},
		"missing":             {[]*amqp.Error{missing}, nil, notFound},
		"an outage":           {[]*amqp.Error{lost}, denied, string(relay.CondLost) + ": away"},
		"missing, and outage": {[]*amqp.Error{missing, lost}, nil, `amqp:precondition-failed: the connected brokers have no durable subscription "news", but another might: away`},
		"the first refusal":   {[]*amqp.Error{missing, locked, denied, lost}, nil, "amqp:resource-locked: in use"},
		"denied":              {nil, denied, "amqp:unauthorized-access: denied"},
		"denied, and missing": {[]*amqp.Error{missing}, denied, notFound},
		"an older router": {[]*amqp.Error{qd.NoRoute("none")}, nil, "amqp:precondition-failed: a router could not ask its broker for the durable subscription; " +
			"check that it is connected, and replace any Qpid Dispatch router between client and broker"},
	} {
		var log answerLog
		s := &search{client: &Client{Router: true}, attach: Attach{Attach: &frames.Attach{Name: "news@client"}, Answer: log.answer}, denied: c.denied}
		if c.answers == nil {
			s.next()
		}
		for _, err := range c.answers { // without further candidates, each answer leads to a verdict
			s.answered(nil, nil, err)
		}
		equal(t, name, log[len(log)-1], c.want)
	}
}

// newSearchTable returns the table of router A, with outbound routes to four brokers and two routers.
func newSearchTable(t *testing.T) (table *Table, names map[*transport.Conn]string) {
	table, names = &Table{Resumable: true}, map[*transport.Conn]string{}
	table.Self.ID = "A"
	for _, c := range []*containers.Container{
		{ID: "jms", Conn: newPeer("broker", capSharedSubs).conn}, {ID: "plain", Conn: newPeer("broker").conn},
		{ID: "barred", Conn: newPeer("broker", capSharedSubs).conn, Access: denyAll{}},
	} {
		addRoute(t, table, c.ID+"/#", Route{Direction: Out, To: containers.Selector{ID: c.ID}})
		table.ContainerUp(c)
		names[c.Conn] = c.ID
	}
	addRoute(t, table, "again/#", Route{Direction: Out, To: containers.Selector{ID: "jms"}})
	addRoute(t, table, "absent/#", Route{Direction: Out, To: containers.Selector{ID: "absent"}})
	toB, toOlder := newPeer("sluice", wire.CapTethers).conn, newPeer("sluice").conn
	names[toB], names[toOlder] = "B", "older"
	table.SetWays(map[string][]*transport.Conn{"B": {toB}, "older": {toOlder}})
	table.Learn("Dfar", "B", true)
	table.Learn("Dold", "older", true)
	return table, names
}

func TestSearchCollectsEachBrokerOnce(t *testing.T) {
	for _, c := range []struct {
		router bool
		at     string
		want   map[string]int
		outage string
		denied string
	}{
		{false, "", map[string]int{"jms": 1, "B": 1}, "no broker is connected for the link route", "denied"},
		{true, "", map[string]int{"jms": 1, "B": 1}, "no broker is connected for the link route", "denied"},
		{true, "A", map[string]int{"jms": 1}, "", "denied"},
		{true, "B", map[string]int{"B": 1}, "", ""},
		{true, "C", map[string]int{}, `the router "C" cannot be reached`, ""},
	} {
		table, names := newSearchTable(t)
		s := &search{table: table, client: &Client{Router: c.router}, attach: Attach{Endpoint: newPeer("client").endpoint}}
		s.collect(c.at)
		got := map[string]int{}
		for _, to := range s.pending {
			got[names[to.hop()]]++
		}
		equal(t, "candidates at "+c.at, got, c.want)
		wantRefusal(t, "outage at "+c.at, s.outage, c.outage)
		wantRefusal(t, "policy at "+c.at, s.denied, c.denied)
	}
}

// A testUplink is the network of an edge router, which answers each question at once.
type testUplink struct {
	conn   *transport.Conn
	routed bool
}

func (u testUplink) Conn() *transport.Conn { return u.conn }

func (u testUplink) Ask(_ *transport.Conn, _ string, _ bool, answer func(*transport.Conn, bool)) bool {
	answer(u.conn, u.routed)
	return true
}

func TestLinksThatReachNoBroker(t *testing.T) {
	noRoute := func(text string) string {
		return fmt.Sprintf("%s: %s", qd.CondNoRoute, qd.NoRoute("no broker is connected for the link route to %q", text).Description)
	}
	const denied = "amqp:unauthorized-access: denied by the policy"
	for name, c := range map[string]struct {
		beyond  Beyond
		router  bool
		address string
		want    answerLog
	}{
		"no route":                      {nil, false, "other", answerLog{"not taken"}},
		"no broker":                     {nil, false, "absent/x", answerLog{noRoute("absent/x")}},
		"denied":                        {nil, false, "barred/x", answerLog{denied}},
		"no route at an edge router":    {testUplink{}, false, "other", answerLog{"plain link"}},
		"no broker at an edge router":   {testUplink{}, false, "absent/x", answerLog{noRoute("absent/x")}},
		"no broker beyond the uplink":   {testUplink{routed: true}, false, "other", answerLog{noRoute("other")}},
		"denied at an edge router":      {testUplink{}, false, "barred/x", answerLog{denied}},
		"a link from the uplink itself": {testUplink{routed: true}, true, "other", answerLog{"not taken"}},
	} {
		table, _ := newSearchTable(t)
		table.Beyond = c.beyond
		var log answerLog
		a := Attach{
			Attach: qd.Attach(amqp.RoleReceiver, c.address, ""), Endpoint: newPeer("client").endpoint, Answer: log.answer,
			Otherwise: func() { log = append(log, "plain link") },
		}
		if !table.Attach(&Client{Router: c.router}, a) {
			log = append(log, "not taken")
		}
		equal(t, name, log, c.want)
	}
}

func TestSearchWithoutCandidates(t *testing.T) {
	for name, c := range map[string]struct {
		table  *Table
		router bool
		want   answerLog // nil if the link is not taken
	}{
		"not resumable":   {new(Table), true, nil},
		"a client":        {&Table{Resumable: true}, false, nil},
		"no uplink":       {&Table{Resumable: true, Beyond: testUplink{}}, false, nil},
		"an older uplink": {&Table{Resumable: true, Beyond: testUplink{conn: newPeer("sluice").conn}}, false, nil},
		"a router":        {&Table{Resumable: true}, true, answerLog{string(relay.CondLost) + `: the router "C" cannot be reached`}},
	} {
		var log answerLog
		link := &frames.Attach{Name: "news", Role: amqp.RoleReceiver, DesiredCapabilities: []amqp.Symbol{wire.CapSearchAt + "C"}}
		taken := c.table.route(&Client{Router: c.router}, Attach{Attach: link, Endpoint: newPeer("client").endpoint, Answer: log.answer})
		equal(t, name, []any{taken, log}, []any{c.want != nil, c.want})
	}
}
