package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// redirectToServer leads to the listener of bubble.Router.Serve.
func redirectToServer() *amqp.Error {
	info, _ := encoding.AppendAny(nil, encoding.Map{
		{Key: amqp.Symbol("network-host"), Value: "server"}, {Key: amqp.Symbol("port"), Value: string(config.RoleRouteContainer)},
	})
	return &amqp.Error{Condition: amqp.CondConnectionRedirect, Info: info}
}

func redirectingBroker(t *testing.T, perClient, follow bool) (*bubble.Router, *limitedBroker) {
	r, b := bubble.New(t, bubble.Options{LinkRoutes: orders}), &limitedBroker{sessions: 1}
	r.Serve(config.Connector{Name: "b", Role: config.RoleRouteContainer, ConnectionPerClient: perClient, FollowRedirects: follow}, b.serve)
	time.Sleep(time.Second)
	return r, b
}

func TestPool_RedirectAtOpen(t *testing.T) {
	t.Run("overflow", bubbles(func(t *testing.T) {
		r, b := redirectingBroker(t, false, true)
		r.Sender("first", "orders")
		b.redirects.Store(2)
		r.Sender("second", "orders")
		b.want(t, "the second connection has followed", 1, 1)
	}))
	t.Run("per client", bubbles(func(t *testing.T) {
		r, b := redirectingBroker(t, true, true)
		b.redirects.Store(2)
		r.Sender("client", "orders")
		b.want(t, "the client's connection has followed", 0, 1)
		b.redirects.Store(6)
		wantRoutedRefusal(r.Connect("loops"), 0, "orders", "no-route-to-dest", "more than 5 redirects")
	}))
	t.Run("not by default", bubbles(func(t *testing.T) {
		r, b := redirectingBroker(t, true, false)
		b.redirects.Store(1)
		wantRoutedRefusal(r.Connect("client"), 0, "orders", "no-route-to-dest", "followRedirects: yes")
		b.want(t, "only the first connection is open", 0)
	}))
}

func TestPool_RedirectInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, b := redirectingBroker(t, false, true)
		r.Sender("first", "orders")
		second := r.Sender("second", "orders")
		time.Sleep(2 * time.Second)
		b.open()[1].Do(func(c *transport.Conn) { c.Close(redirectToServer()) })
		second.Until("its connection has ended", "detach ~routed-link-lost")
		b.want(t, "the pool has let go of it", 1)
		r.Sender("third", "orders")
		b.want(t, "the next link gets a new connection", 1, 1)
	})
}
