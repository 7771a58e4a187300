package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func loadConfig(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := config.LoadText("x.conf", text, config.Options{ID: "router"})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// listenerLimits returns the limits of a listener with these attributes in a configuration file.
func listenerLimits(t *testing.T, attributes string) config.Limits {
	t.Helper()
	l := loadConfig(t, "listener {\nhost: 127.0.0.1\n"+attributes+"\n}\n").Listeners[0].Limits
	l.IdleTimeout = 0 // scripted peers send no heartbeats
	return l
}

func TestInitialCredit(t *testing.T) {
	for _, c := range []struct {
		attributes   string
		first, later uint32
	}{
		{"", 250, 249},
		{"initialCredit: 0\nlinkCapacity: 40", 40, 39},
		{"initialCredit: 1", 1, 249},
		{"initialCredit: 7", 7, 249},
		{"initialCredit: 100\nlinkCapacity: 40", 40, 39},
	} {
		t.Run(c.attributes, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{Limits: listenerLimits(t, c.attributes)})
			r.Receiver("in", "q", 10)
			out := r.Connect("out")
			out.Attach(peer.Sending("out", 0, "q"))
			out.Want("the first flow", fmt.Sprint("flow link-credit=", c.first))
			out.Write(peer.With(peer.Transfer(0, 0), peer.Text("x")))
			if got := r.Credit(0); got != c.later {
				t.Errorf("credit after one message is %d, want %d", got, c.later)
			}
		}))
	}
	t.Run("link route", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: listenerLimits(t, "initialCredit: 1"), LinkRoutes: orders})
		l := route(r, r.Broker("broker"), peer.Sending("s", 0, "orders"))
		l.says(peer.Flow(0, 0, 100))
		l.client.Want("the first flow", "flow link-credit=1")
		l.client.Write(peer.With(peer.Settled(0, 0), peer.Text("x")))
		l.client.Want("the rest of the broker's credit", "flow link-credit=99")
	}))
}

// The default capacity grows only for a sender that its credit limits.
func TestCapacityGrowth(t *testing.T) {
	for _, c := range []struct {
		name  string
		burst uint32
		pause time.Duration
		grows bool
	}{
		{"fast", 10, 100 * time.Microsecond, true},
		{"bursty", 250, 100 * time.Millisecond, true},
		{"steady", 5, 5 * time.Millisecond, false},
		{"rare bursts", 120, 5 * time.Second, false},
	} {
		t.Run(c.name, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{Limits: listenerLimits(t, "")})
			in := r.Receiver("in", "q", 10_000)
			out := r.Sender("out", "q")
			var id, peak uint32
			for range 1500 / c.burst {
				for range min(c.burst, r.Credit(0)) {
					out.Write(peer.With(peer.Settled(0, id), peer.Text("x")))
					id++
				}
				in.WantAnything()
				peak = max(peak, r.Credit(0))
				time.Sleep(c.pause)
			}
			if grown := peak > 250; grown != c.grows {
				t.Errorf("credit peaked at %d; want growth: %t", peak, c.grows)
			}
		}))
	}
}

// The drain flag is set while an address has no receiver, whether or not the sender obeys it.
func TestDrainFlagFollowsReceivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		in.Goodbye()
		out.Want("the limit stands", "flow delivery-count=0 link-credit=250 drain")
		in = r.Receiver("in", "q", 10)
		out.Want("the request is withdrawn", "flow delivery-count=0 link-credit=250 !drain")
		in.Goodbye()
		out.Want("", "flow delivery-count=0 link-credit=250 drain")
		out.Write(peer.Drain(peer.Flow(0, 250, 0)))
		out.WantIdle("drained credit is not replaced")
		r.Receiver("in", "q", 10)
		out.Want("new credit", "flow delivery-count=250 link-credit=250 !drain")
	})
}

// When a broker lowers its limit, the client keeps its own and the excess waits in the router.
func TestRouteKeepsTheLimitOfAClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := sending(t, 10)
		l.says(peer.Flow(0, 0, 0))
		l.client.WantIdle("the limit stands")
		for id := range uint32(10) {
			l.client.Write(peer.With(peer.Settled(0, id), peer.Text("x")))
		}
		wantFrames(l.broker, "transfer", 0)
		l.says(peer.Flow(0, 0, 10))
		wantFrames(l.broker, "transfer", 10)
	})
}
