package routes

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/broker/containers"
	"sluice/router/broker/relay"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

func TestWhichRefusalsAreRetried(t *testing.T) {
	const stubborn = "vertx-amqp-client" // does not attach a refused link again
	away, locked := amqp.Errorf(relay.CondLost, "away"), amqp.Errorf(amqp.CondResourceLocked, "in use")
	for name, c := range map[string]struct {
		product string
		router  bool
		attach  Attach
		refusal *amqp.Error
		retried bool
	}{
		"a lost broker":         {stubborn, false, Attach{}, away, true},
		"no route":              {stubborn, false, Attach{}, qd.NoRoute("none"), true},
		"a locked subscription": {stubborn, false, Attach{}, locked, true},
		"another refusal":       {stubborn, false, Attach{}, amqp.Errorf(amqp.CondNotFound, "none"), false},
		"no refusal":            {stubborn, false, Attach{}, nil, false},
		"another client":        {"other", false, Attach{}, away, false},
		"a router":              {stubborn, true, Attach{}, away, false},
		"a later attempt":       {stubborn, false, Attach{retried: true}, away, false},
		"an anonymous link":     {stubborn, false, Attach{Open: func(relay.Request) {}}, away, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log answerLog
			c.attach.Endpoint, c.attach.Answer = newPeer(c.product).endpoint, log.answer
			new(Table).withRetry(&Client{Router: c.router}, c.attach).Answer(nil, nil, c.refusal)
			equal(t, name+" is retried", log == nil, c.retried)
		})
	}
}

func TestRetryAfterTheRouteIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log answerLog
		start := func(link *frames.Attach, refusal *amqp.Error) *retry {
			log = nil
			r := &retry{table: new(Table), client: new(Client), answer: log.answer}
			r.attach = Attach{Attach: link, Endpoint: newPeer("client").endpoint, Otherwise: func() { log = append(log, "plain link") }}
			r.answered(nil, nil, refusal)
			return r
		}
		receiver, locked := qd.Attach(amqp.RoleReceiver, "q", ""), amqp.Errorf(amqp.CondResourceLocked, "in use")
		r := start(receiver, locked)
		r.attempt()
		equal(t, "answers at first", log, nil)
		r.wait.End()
		r = start(receiver, locked)
		time.Sleep(time.Second)
		r.attempt()
		equal(t, "answers after a second", log, answerLog{"amqp:resource-locked: in use"})

		r = start(&frames.Attach{Role: amqp.RoleReceiver}, locked)
		r.attempt()
		equal(t, "answers to a link without a source", log, answerLog{"plain link"})
		r.withdrawn = true
		r.attempt()
		equal(t, "answers after its end", log, answerLog{"plain link"})
	})
}

// An endedLink records what is done to the link of a relay.
type endedLink struct {
	transport.Link
	bound *transport.Endpoint
	gone  bool
}

func (l *endedLink) Bind(e *transport.Endpoint) { l.bound = e }
func (l *endedLink) Gone(bool)                  { l.gone = true }

func TestWaypointLinkNeedsTheBrokersRouterToConfirm(t *testing.T) {
	const older = `amqp:not-implemented: a router on the path to the broker cannot use the waypoint "q" in a transaction; replace it with sluice, or use a linkRoute`
	for name, c := range map[string]struct {
		offered []amqp.Symbol
		refusal *amqp.Error
		want    string
		ended   bool
	}{
		"confirmed":     {[]amqp.Symbol{"other", wire.CapWaypointPhase}, nil, "attached", false},
		"not confirmed": {[]amqp.Symbol{"other"}, nil, older, true},
		"no route":      {[]amqp.Symbol{"other"}, qd.NoRoute("none"), older, false},
		"refused":       {[]amqp.Symbol{"other"}, amqp.Errorf(amqp.CondNotFound, "none"), "amqp:not-found: none", false},
	} {
		var log answerLog
		ep, l, reply := newPeer("client").endpoint, new(endedLink), &frames.Attach{OfferedCapabilities: c.offered}
		requireQueue(ep, log.answer, "q")(l, reply, c.refusal)
		equal(t, name, []any{log, reply.OfferedCapabilities, l.bound == ep, l.gone}, []any{answerLog{c.want}, []amqp.Symbol{"other"}, c.ended, c.ended})
	}
}

func TestWhereACoordinatorMayMove(t *testing.T) {
	table, client := new(Table), newPeer("client")
	equal(t, "destinations without a route", len(table.coordinators(client.conn)), 0)
	queues := &containers.Container{ID: "queues", Conn: newPeer("broker").conn}
	for _, c := range []*containers.Container{queues, {ID: "barred", Conn: newPeer("broker").conn, Access: denyAll{}}} {
		addRoute(t, table, coordinator, Route{To: containers.Selector{ID: c.ID}})
		table.ContainerUp(c)
	}
	toB := newPeer("sluice").conn
	table.SetWays(map[string][]*transport.Conn{"B": {toB}})
	for _, router := range []string{"B", "unreachable"} {
		table.Learn(Key(In, coordinator), router, true)
	}
	list := table.coordinators(client.conn)
	var hops []*transport.Conn
	for _, o := range list {
		hops = append(hops, o.hop())
	}
	equal(t, "destinations", hops, []*transport.Conn{queues.Conn, toB})

	name := address.Parse("q", table.Self)
	equal(t, "has the queue without auto-links", table.hasAutoLink(name, Out)(list[0]), false)
	table.AutoLink = func(_ *containers.Container, _ address.Address, in bool) (*frames.Attach, *amqp.Error) {
		return map[bool]*frames.Attach{true: {}}[in], nil
	}
	equal(t, "has the queue", []bool{table.hasAutoLink(name, Out)(list[0]), table.hasAutoLink(name, In)(list[0]), table.hasAutoLink(name, Out)(list[1])}, []bool{true, false, false})

	for when, c := range map[string]*Client{"without a coordinator": new(Client), "before its broker has answered": transactedClient(client, list[0])} {
		equal(t, "moves "+when, table.moveCoordinator(c, Attach{Endpoint: client.endpoint}, func(destination) bool { return true }, nil), false)
	}
}
