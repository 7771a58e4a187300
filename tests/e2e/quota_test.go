package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// A hoard is the receivers of a client that takes all that it can get.
type hoard struct {
	session   *rawclient.Session
	receivers []*rawclient.Receiver
	refusal   error
}

// firstReceivers are announced before the others. An edge router passes a burst on in any order.
const firstReceivers = 512*3/4 + 1

// hoard attaches receivers until one is refused, or it has count.
func (n *filterNet) hoard(r *bubble.Router, container, format string, count int) *hoard {
	h := &hoard{session: n.namedSession(r, container)}
	for i := range count {
		in, err := h.session.Receiver(fmt.Sprintf(format, i), rawclient.ReceiverOptions{Name: fmt.Sprint(i), Credit: 1})
		if h.refusal = err; err != nil {
			break
		}
		if h.receivers = append(h.receivers, in); len(h.receivers) == firstReceivers {
			synctest.Wait()
		}
	}
	wait(1)
	return h
}

func (n *filterNet) wantRefusal(h *hoard, texts ...string) {
	n.t.Helper()
	for _, text := range append(texts, string(amqp.CondResourceLimitExceeded)) {
		if h.refusal == nil || !strings.Contains(h.refusal.Error(), text) {
			n.t.Fatalf("after %d receivers the refusal is %v, want one with %q", len(h.receivers), h.refusal, text)
		}
	}
}

// wantReached checks that a message from a router gets to a receiver.
func (n *filterNet) wantReached(from *bubble.Router, target string, in *rawclient.Receiver) {
	n.t.Helper()
	out := n.session(from).MustSender(target, rawclient.SenderOptions{})
	if wait(1); out.Credit() == 0 {
		n.t.Fatalf("a sender to %.40s at %s has no credit", target, from.ID)
	}
	n.check(out.Send(rawclient.Data([]byte("m")), false))
	if wait(1); in.Messages() != 1 {
		n.t.Fatalf("the receiver of %.40s has %d messages", target, in.Messages())
	}
	n.check(out.Detach())
}

// wantNewcomer checks that a new client at one router gets a message from another.
func (n *filterNet) wantNewcomer(from, at *bubble.Router, source, target string) {
	n.t.Helper()
	in, err := n.namedSession(at, "light").Receiver(source, rawclient.ReceiverOptions{Credit: 1})
	n.check(err)
	wait(1)
	n.wantReached(from, target, in)
}

func quotaNet(t *testing.T, a, b bubble.Options) *filterNet {
	m := bubble.NewMesh(t, bubble.Options{})
	n := &filterNet{m, t, m.Add(a, "A"), m.Add(b, "B")}
	m.Line()
	return n
}

// The totals, as package quota numbers them for the protocol.
const (
	totalAddresses = iota
	totalAddressBytes
	totalMeshAddresses
	totalSubscriptions
	totalSubscriptionBytes
)

// One client gets most of each total, directly or through an edge router. Light clients everywhere get the rest.
func TestQuota_HeaviestUserIsRefusedFirst(t *testing.T) {
	slow.Test(t)
	for _, c := range []struct {
		name, source string
		limit        func(*bubble.Router)
		fit          int
	}{
		{"addresses with receivers", "q/%03d", func(r *bubble.Router) { r.Inside().Shared.Quota.SetLimit(totalAddresses, 512) }, 512},
		{"of address names", "q/%091d", func(r *bubble.Router) { r.Inside().Shared.Quota.SetLimit(totalAddressBytes, 512*102) }, 512},
		{"addresses in the mesh", "q/%03d", func(r *bubble.Router) { r.Inside().Shared.Quota.SetLimit(totalMeshAddresses, 512) }, 512},
		{"JMS subscriptions", "t/%03d/*", func(r *bubble.Router) { r.Inside().Shared.Quota.SetLimit(totalSubscriptions, 512) }, 512},
		{"patterns and filters", "t/%03d/*", func(r *bubble.Router) { r.Inside().Shared.Quota.SetLimit(totalSubscriptionBytes, 600_000) }, 512},
	} {
		for _, at := range []string{"B", "E"} {
			t.Run(c.name+" at "+at, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := quotaNet(t, topicOptions, topicOptions)
					e := n.AddEdge(topicOptions, "E")
					e.Join(n.last)
					c.limit(n.first)
					c.limit(n.last)
					wait(1)
					h := n.hoard(n.Router(at), "greedy", c.source, 600)
					if at == "B" {
						n.wantRefusal(h, c.name, "this connection already has")
						wantProblemText(t, n.last, `The heaviest here is "greedy"`)
					} else {
						wantProblemText(t, n.last, `The heaviest here is edge router "E"`)
					}
					n.wantReached(n.first, strings.TrimSuffix(fmt.Sprintf(c.source, c.fit*3/4), "*")+strings.Repeat("x", strings.Count(c.source, "*")), h.receivers[c.fit*3/4])
					for i, r := range []*bubble.Router{n.first, n.last, e} {
						n.wantNewcomer(n.first, r, fmt.Sprintf("t/light%d/*", i), fmt.Sprintf("t/light%d/a", i))
					}
					n.check(h.session.End())
					wait(2)
					for _, r := range []*bubble.Router{n.first, n.last, e} {
						wantProblems(t, "the client has gone", r)
					}
				})
			})
		}
	}
}

var smallRouter = bubble.Options{MemoryLimit: 5_600_000}

// The links of an edge router stay within the memory of its interior router, and those that it refuses come back.
func TestQuota_EdgeLinksWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := quotaNet(t, bubble.Options{}, smallRouter)
		b, e := n.last, n.AddEdge(bubble.Options{}, "E")
		first, second := n.hoard(e, "first", "a/%03d", 400), n.hoard(e, "second", "b/%03d", 300)
		e.Join(b)
		wait(2)
		wantProblemText(t, b, `memory for other routers' links and addresses, and has refused`)
		wantProblemText(t, e, `The heaviest client is "first"`)
		if in := e.Inside().Agent.Status().In; in < 400 || in > 500 {
			t.Errorf("the interior router has taken %d links", in)
		}
		_, second.refusal = second.session.Receiver("more", rawclient.ReceiverOptions{})
		n.wantRefusal(second, "already has 300 links", `edge router "E" already has`, "raise the interior router's memoryLimit")
		n.wantNewcomer(n.first, e, "down", "down")
		n.wantNewcomer(e, b, "up", "up")

		attaches := b.Inside().Shared.Attaches.Load()
		if wait(60); b.Inside().Shared.Attaches.Load() > attaches+100 {
			t.Errorf("%d attaches in a minute without room", b.Inside().Shared.Attaches.Load()-attaches)
		}
		n.check(first.session.End())
		wait(10)
		wantProblems(t, "there is room", b)
		wantProblems(t, "there is room", e)
		n.wantReached(n.first, "b/299", second.receivers[299])
	})
}

// A small router leaves out addresses of the router that has the most, except those that its own senders need.
func TestQuota_RemoteAddressesStayWithinMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := quotaNet(t, bubble.Options{}, smallRouter)
		a, b, c := n.first, n.last, n.Add(bubble.Options{}, "C")
		n.Join("B", "C", 1)
		const long = "%02060d" // a remote address takes little more than its name
		first, second := n.hoard(a, "first", "a/"+long, 600), n.hoard(a, "second", "b/"+long, 400)
		wantProblemText(t, b, "at router A")
		if known := b.Inside().Network.Status().Addresses; known < 600 || known > 750 {
			t.Errorf("the router keeps %d addresses", known)
		}
		n.wantNewcomer(b, c, "other", "other")
		n.wantNewcomer(b, a, "late", "late")
		n.wantNewcomer(a, b, "own", "own")
		if wait(1); second.refusal != nil {
			t.Fatal(second.refusal)
		}

		n.check(first.session.End())
		wait(3)
		wantProblems(t, "there is room", b)
		if b.Address(fmt.Sprintf("b/"+long, 399)) == nil {
			t.Error("an address that was left out is still missing")
		}
	})
}

// Addresses that were added for senders give way once those have left, and so do a heavy router's for a light one's.
func TestQuota_UnusedRemoteAddressesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := quotaNet(t, bubble.Options{}, smallRouter)
		a, b, c := n.first, n.last, n.Add(bubble.Options{}, "C")
		n.Join("B", "C", 1)
		const long = "a/%04000d"
		heavy := n.hoard(a, "heavy", long, 480)
		n.hoard(c, "light", "c/%d", 200)
		for i := range 200 {
			if b.Address(fmt.Sprint("c/", i)) == nil {
				t.Fatalf("address %d of the light router is left out", i)
			}
		}
		for i, s := 400, n.session(b); i < 480; i++ {
			out, err := s.Sender(fmt.Sprintf(long, i), rawclient.SenderOptions{Name: fmt.Sprint(i)})
			n.check(err)
			if wait(1); out.Credit() == 0 {
				t.Fatalf("the sender to address %d has no credit", i)
			}
			n.check(out.Send(rawclient.Data([]byte("m")), true))
			if wait(1); heavy.receivers[i].Messages() != 1 {
				t.Fatalf("the receiver of address %d has no message", i)
			}
			n.check(out.Detach())
		}
		wantProblemText(t, b, "at router A")
	})
}

// An edge router answers an attach after it has asked for a link route. A link that has ended by then takes nothing.
func TestQuota_LinkEndsBeforeItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 16
		n := quotaNet(t, bubble.Options{}, bubble.Options{})
		e := n.AddEdge(bubble.Options{}, "E")
		e.Join(n.last)
		wait(1)
		e.Inside().Shared.Quota.SetLimit(totalAddresses, limit)
		for i := range limit {
			nc, err := e.DialConn(config.RoleNormal, 0)
			n.check(err)
			corked := &corkedConn{Conn: nc}
			c, err := rawclient.Client(corked, rawclient.Options{Container: "hasty", MaxFrame: 16384, Window: 2048})
			n.check(err)
			t.Cleanup(c.Abort)
			s := c.MustSession()
			n.check(corked.together(func() {
				go func() { _, _ = s.Receiver(fmt.Sprint("gone/", i), rawclient.ReceiverOptions{}) }()
				synctest.Wait()
				go func() { _ = c.Close() }()
			}))
		}
		wait(1)
		if h := n.hoard(e, "next", "q/%d", limit/2); h.refusal != nil {
			t.Error(h.refusal)
		}
	})
}
