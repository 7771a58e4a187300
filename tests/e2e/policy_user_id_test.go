package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

func userIDPolicy(proxy bool) []config.Vhost {
	return openPolicy(func(g *config.Group) {
		g.RequireUserID, g.AllowUserIDProxy, g.AllowSharedSubscriptions = true, proxy, true
	})
}

func messageFrom(t *testing.T, user, to string, size int) []byte {
	p := &messaging.Properties{UserID: []byte(user), To: to, HasTo: true}
	return encoded(t, &messaging.Message{Properties: p, Body: strings.Repeat("m", size)})
}

// Exactly the messages without a valid user-id are refused, also when they arrive together with others.
func TestRequireUserID(t *testing.T) {
	for _, proxy := range []bool{false, true} {
		for _, kind := range []string{"named", "anonymous", "pre-settled", "large", "routed"} {
			t.Run(fmt.Sprint(kind, " proxy ", proxy), bubbles(func(t *testing.T) {
				r := bubble.New(t, bubble.Options{Vhosts: userIDPolicy(proxy), LinkRoutes: orders})
				var in, out *peer.Peer
				if kind == "routed" {
					l := route(r, jmsBroker(r, "broker"), peer.Sending("s", 0, "orders"))
					l.says(peer.Flow(0, 0, 10))
					l.client.Until("", "flow")
					in, out = l.broker, l.client
				} else {
					in, out = r.Receiver("in", "q", 10), r.Sender("out", map[bool]string{false: "q"}[kind == "anonymous"])
				}
				size := map[bool]int{false: 1, true: 40_000}[kind == "large" || kind == "routed"]
				own := messageFrom(t, "anonymous", "q", size)
				messages := [][]byte{own, messageFrom(t, "", "q", size), own, messageFrom(t, "alice", "q", size), own}
				want := []uint32{1}
				if !proxy {
					want = append(want, 3)
				}
				if kind != "anonymous" {
					messages, want = append(messages, peer.Text("no properties"), []byte("\x00\x53\x73\xc0\x09\x02\x40\xa1\x05alice")), append(want, 5, 6)
				}
				var together []any
				for i, m := range messages {
					transfer := peer.Transfer(0, uint32(i))
					if kind == "pre-settled" {
						transfer = peer.Settled(0, uint32(i))
					}
					if size > 1 {
						out.Stream(transfer, m, 10_000)
					} else {
						together = append(together, peer.With(transfer, m))
					}
				}
				out.Write(together...)
				if got := len(in.All("transfer !more !aborted")); got != len(messages)-len(want) {
					t.Errorf("%d messages have arrived, want all but %v", got, want)
				}
				if kind != "pre-settled" {
					out.Until("the error names the remedy", "disposition first=1 settled ~unauthorized-access ~requireUserId ~anonymous ~populateJMSXUserID ~jms.username")
				}
				if detached := out.All("detach"); len(detached) > 0 {
					t.Error(detached)
				}
			}))
		}
	}
}

func TestRequireUserID_Transaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := localOptions(config.Limits{})
		o.Vhosts = userIDPolicy(false)
		n := localNetwork(t, o)
		receiver, client := n.farClient(), n.client().declare()
		in, out := receiver.consumer("q"), client.producer("q")
		for _, user := range []string{"anonymous", ""} {
			client.transfer(out, inTxn(client.txn, noState), messageFrom(t, user, "q", 1), false)
		}
		if err := client.discharge(false); err == nil || !strings.Contains(err.Description, "no user-id") || len(in.inbox) > 0 {
			t.Errorf("the commit ends with %v, and %d messages have arrived", err, len(in.inbox))
		}
		client.declare()
		client.transfer(out, inTxn(client.txn, noState), messageFrom(t, "anonymous", "q", 1), false)
		commit := client.ask(dischargeBody(client.txn, false))
		if got := receiver.settleAll(in, messaging.Accepted); len(got) != 1 || client.rejection(commit) != nil {
			t.Errorf("%d messages of a valid transaction have arrived", len(got))
		}
	})
}

// A reload applies to open links, and leaves management usable.
func TestRequireUserID_Reload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Vhosts: ratePolicy(0)})
		in, out := r.Receiver("in", "q", 10), r.Sender("out", "q")
		out.Write(peer.With(peer.Settled(0, 0), peer.Text("m")))
		in.Message("")
		loadPolicy(t, r, userIDPolicy(false))
		out.Write(peer.With(peer.Transfer(0, 1), peer.Text("m")))
		out.Until("", "disposition ~requireUserId")
		queryWaits(t, r)
	})
}

// The log has the forged name, quoted and cut.
func TestForgedUserIDIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Vhosts: userIDPolicy(false), LogLevels: logging.AtLeast(logging.Info)})
		r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		for i, user := range []string{"al\nice\xff", strings.Repeat("x", 5000), ""} {
			out.Write(peer.With(peer.Settled(0, uint32(i)), messageFrom(t, user, "q", 1)))
			wait(2)
		}
		wantLogged(t, r, `its user-id "al\nice\xff" names another user`)
		wantLogged(t, r, `its user-id "`+strings.Repeat("x", 128)+`" names another user`)
		wantLogged(t, r, "it has no user-id")
	})
}

// The rule applies to the messages of an edge router's clients, and not to those of the edge router itself.
func TestRequireUserID_EdgeRouter(t *testing.T) {
	for _, tenant := range []bool{false, true} {
		t.Run(fmt.Sprint("tenant ", tenant), bubbles(func(t *testing.T) {
			o := bubble.Options{Addresses: []config.Address{
				{Pattern: "#/news/#", Distribution: config.Topic}, {Pattern: "#/jobs", WorkQueue: true}, {Pattern: "#/all", Distribution: config.Multicast},
			}}
			inner := o
			inner.Vhosts, inner.LinkRoutes = userIDPolicy(true), orders
			if tenant {
				v := &inner.Vhosts[0]
				v.Tenant, v.Groups[0].Sources = true, []string{"*", "_edge/E"}
			}
			m := bubble.NewMesh(t, inner, "A")
			n := &filterNet{m, t, m.AddEdge(o, "E"), m.Router("A")}
			n.first.Join(n.last)
			m.Settle()
			for to, source := range map[string]string{"q": "q", "jobs": "jobs", "all": "all", "news/a": "news/#", "news/b": "$share/billing/news/b"} {
				in := n.session(n.last).MustReceiver(source, rawclient.ReceiverOptions{Credit: 100})
				wait(3)
				for _, target := range []string{to, ""} {
					out := n.session(n.first).MustSender(target, rawclient.SenderOptions{})
					for _, size := range []int{1, 600_000} {
						n.check(out.Send(messageFrom(t, "", to, size), false))
						n.check(out.Send(messageFrom(t, "alice", to, size), false))
					}
					time.Sleep(3 * time.Second)
					if r := out.Result(); r.Accepted != 2 || r.Rejected != 2 {
						t.Errorf("to %s on a link to %q: %+v", to, target, r)
					}
				}
				if got := in.Messages(); got != 4 {
					t.Errorf("%s has got %d messages, want 4", source, got)
				}
				n.check(in.Detach())
			}
			wait(30)
			for _, row := range n.last.Inside().Refusals() {
				ofClient := func(to string) bool { return strings.HasSuffix(row.Address, to) }
				if !slices.ContainsFunc([]string{"q", "jobs", "all", "news/a", "news/b"}, ofClient) && !strings.Contains(row.Address, subscription.Prefix) {
					t.Errorf("refused: %+v", row)
				}
			}
		}))
	}
}
