package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func addRoutedSender(p *amqptest.Peer, handle uint32) {
	p.T.Helper()
	if a := p.Attach(amqptest.Sending(fmt.Sprint("s", handle), handle, "orders")); len(a.OfferedCapabilities) > 0 {
		p.T.Errorf("the client sees the capabilities %v", a.OfferedCapabilities)
	}
	p.Want("the broker's credit", "flow")
}

func wantRoutedRefusal(p *amqptest.Peer, handle uint32, address string, words ...string) {
	p.T.Helper()
	p.Write(amqptest.Sending("refused@client", handle, address))
	var d frames.Detach
	p.Until("the link is refused", "detach").Decode(&d)
	p.Write(amqptest.Detach(handle, true))
	for _, w := range words {
		if !strings.Contains(d.Error.Error(), w) {
			p.T.Errorf("%q lacks %q", d.Error, w)
		}
	}
}

func TestPool_Overflow(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 4}
		b.connect(last, false)
		var clients []*amqptest.Peer
		for i := range 7 {
			clients = append(clients, first.Sender(fmt.Sprint("c", i), "orders"))
		}
		b.want(t, "new clients leave headroom", 3, 3, 1)
		addRoutedSender(clients[3], 1)
		wantRoutedRefusal(clients[0], 1, "orders.missing", "not-found")
		b.want(t, "a client stays on its connection, and a refusal harms nobody", 3, 4, 1)
		clients[6].Drop()
		time.Sleep(time.Minute)
		b.want(t, "an idle connection closes", 3, 4)
		b.open()[1].Abort()
		clients[4].Want("its connection is lost", "detach")
		clients[0].WantIdle("its connection is not")
		wantProblems(t, "no limit was reached", last)
	})
}

func TestPool_AutoLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, b := bubble.New(t, bubble.Options{}), &limitedBroker{sessions: 2, delay: time.Second}
		var ids []uint64
		for i := range 6 {
			ids = append(ids, r.CreateAutoLink(config.AutoLink{Address: fmt.Sprint("q", i), Connection: "b"}))
		}
		b.connect(r, true)
		b.want(t, "all are attached", 2, 2, 2)
		for _, lost := range []int{1, 0} {
			b.open()[lost].Abort()
			time.Sleep(10 * time.Second)
			b.want(t, "each is attached again, once", 2, 2, 2)
		}
		ids = append(ids, r.CreateAutoLink(config.AutoLink{Address: "deleted while dialing", Connection: "b"}))
		synctest.Wait()
		for _, id := range ids {
			if err := r.DeleteAutoLink(id); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		b.want(t, "only the primary stays", 0)
	})
}

func TestPool_Limit(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 4, connections: 2}
		b.connect(last, false)
		for i := range 8 {
			first.Sender(fmt.Sprint("c", i), "orders")
		}
		wantRoutedRefusal(first.Connect("late"), 0, "orders", "resource-limit-exceeded", `broker "broker"`, "4 sessions", "channel-max")
		b.want(t, "the headroom is used", 4, 4)
		wantProblems(t, "a link was refused", last, "broker-limit broker")
		time.Sleep(6 * time.Minute)
		wantProblems(t, "that was long ago", last)
	})
}

func TestPool_WhileDialing(t *testing.T) {
	for _, perClient := range []bool{false, true} {
		t.Run(fmt.Sprint("perClient=", perClient), bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders, AutoLinks: []config.AutoLink{{Address: "q", Connection: "b"}}})
			b := &limitedBroker{sessions: 1, delay: time.Second}
			b.connect(r, perClient)
			pair := func() *amqptest.Peer {
				p := r.Connect("client")
				for h := range uint32(2) {
					a := amqptest.Sending(fmt.Sprint(h), h, "orders")
					a.Properties = encodedMap("paired", true)
					p.Write(a)
				}
				p.WantIdle("the connection is being dialed")
				return p
			}
			pair()
			pair().Drop()
			time.Sleep(time.Minute)
			b.want(t, "a pair stays together, and a withdrawn one leaves nothing", 1, 2)
		}))
	}
}

func TestPerClient_Lifetime(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 2}
		b.connect(last, true)
		idle, busy, leaving := first.Sender("same", "orders"), first.Sender("same", "orders"), first.Sender("same", "orders")
		idle.Write(amqptest.Detach(0, true))
		idle.Want("§2.6.6", "detach")
		for h := range uint32(3) {
			addRoutedSender(busy, h+1)
		}
		wantRoutedRefusal(busy, 4, "orders", `broker "broker"`, "limit of links, which is 2")
		busy.Write(amqptest.Detach(0, true))
		busy.Want("§2.6.6", "detach")
		time.Sleep(2 * time.Minute)
		b.want(t, "each client keeps one connection, even without links", 0, 0, 3, 1)

		for id := range uint32(50) {
			leaving.Write(amqptest.With(amqptest.Settled(0, id), amqptest.Text("m")))
		}
		leaving.Drop()
		b.want(t, "it ends with the client", 0, 0, 3)
		if n := b.accept(); n != 50 {
			t.Errorf("%d of the client's last 50 messages arrived", n)
		}

		conns := b.open()
		conns[0].Abort()
		conns[1].Abort()
		idle.WantEnd("its broker connection is lost")
		busy.WantIdle("neither the primary nor another client's connection matters")
		conns[2].Abort()
		busy.WantEnd("no detach comes first")
	})
}

func TestPerClient_PathLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, b := routedPath(t), &limitedBroker{sessions: 2}
		b.connect(path[3], true)
		p := path[0].Sender("client", "orders")
		for _, c := range path[2].Inside().All() {
			c.Driver.Abort()
		}
		p.WantEnd("a router in transit is lost")
		b.want(t, "the broker's end closes too", 0)
	})
}

func TestPerClient_ConnectorDeleted(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 2}
		b.connect(last, true)
		p := first.Sender("client", "orders")
		c, _ := last.ConnectorWhere(func(c *config.Connector) bool { return c.Name == "b" })
		if err := last.DeleteConnector(c.Connector); err != nil {
			t.Fatal(err)
		}
		p.WantEnd("its broker connection is closed")
		b.want(t, "all are closed")
		if err := last.CreateConnector(c.Connector); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		first.Sender("client", "orders")
		b.want(t, "the client is back", 0, 1)
	})
}

func TestPerClient_Identity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, b := routedPath(t), &limitedBroker{sessions: 2}
		b.connect(path[2], true)
		for range 2 {
			a := amqptest.Sending("s", 0, "orders")
			a.DesiredCapabilities = []amqp.Symbol{"sluice.client:chosen"}
			path[0].Connect("client").Attach(a)
		}
		b.want(t, "clients cannot choose their identity", 0, 1, 1)
		wantRoutedRefusal(path[1].DialEdge().Connect("older"), 0, "orders", "connectionPerClient", "replace any Qpid Dispatch router")
	})
}

// A token gives its rights to a whole connection, so clients that share one may send tokens only if the connector says so.
func TestPerClient_Tokens(t *testing.T) {
	for _, c := range []config.Connector{{}, {ConnectionPerClient: true}, {SharedTokens: true}} {
		synctest.Test(t, func(t *testing.T) {
			everything, err := address.ParsePattern("#")
			if err != nil {
				t.Fatal(err)
			}
			r := bubble.New(t, bubble.Options{LinkRoutes: []config.LinkRoute{{Pattern: "#", Match: everything, Direction: "in", Connection: "b"}}})
			c.Name, c.Role = "b", config.RoleRouteContainer
			r.Serve(c, (&limitedBroker{sessions: 4}).serve)
			time.Sleep(time.Second)
			p := r.Connect("client")
			if !c.ConnectionPerClient && !c.SharedTokens {
				wantRoutedRefusal(p, 0, "$cbs", "would give its rights to them all", "connectionPerClient: yes")
				return
			}
			p.Write(amqptest.Sending("tokens", 0, "$cbs"))
			p.Until("the broker grants credit", "flow")
		})
	}
}
