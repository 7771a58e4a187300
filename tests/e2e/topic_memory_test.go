package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// The pattern and the filter of a subscription count as memory of each receiver's connection.
func TestTopic_SubscriptionsCountAsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topicOptions)
		p := r.Receiver("client", "t/a", 0)
		holder := r.Outgoing(0).Conn().Holder()
		charge := func(source, selector string) int64 {
			before := holder.Held()
			a := peer.Receiving("in", 1, source)
			a.Source.Filter = filterSetOf(jmsSelectorCode, selector)
			p.Attach(a)
			synctest.Wait()
			during := holder.Held()
			p.Write(peer.Detach(1, true))
			p.Want("", "detach")
			if synctest.Wait(); holder.Held() != before {
				t.Errorf("%s: %d bytes stay charged", source, holder.Held()-before)
			}
			return during - before
		}
		deep := "t" + strings.Repeat("/a", 20)
		if plain, pattern := charge(deep+"/a", ""), charge(deep+"/*", ""); pattern < plain+5000 {
			t.Errorf("a link counts %d bytes with a pattern, and %d without", pattern, plain)
		}
		selector := "0 = a" + strings.Repeat("+a", 500)
		if plain, shared := charge("t/a", selector), charge("$share/s/t/a", selector); shared < plain {
			t.Errorf("a selector counts %d bytes on a shared subscription, and %d on a topic", shared, plain)
		}
	})
}

// Subscriptions at other routers count towards a budget, which joining an existing one does not need.
func TestTopic_SubscriptionBytesAreLimited(t *testing.T) {
	slow.Bulk(t) // compiles 128 MiB of filters
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Limits.MaxLinks = 10_000
		m := bubble.NewMesh(t, o, "A", "B").Line()
		n := &filterNet{m, t, m.Router("A"), m.Router("B")}
		for _, r := range []*bubble.Router{n.first, n.last} {
			r.Memory().SetLimit(1 << 30) // with more, the budget is larger
		}
		costly := withSelector("0 = a" + strings.Repeat("+a", 300))
		s := n.session(n.last)
		var last *rawclient.Receiver
		for i := 0; ; i++ {
			in, err := s.Receiver(fmt.Sprintf("$share/s%d/t/a", i), costly)
			if err != nil {
				break
			}
			if last = in; i == 9000 {
				t.Fatal("no subscription is refused")
			}
		}
		wait(5)
		other := n.session(n.first)
		for i := 0; ; i++ {
			if _, err := other.Receiver(fmt.Sprintf("$share/o%d/t/a", i), costly); err != nil {
				break
			}
			if i == 500 {
				t.Fatal("the subscriptions at the other router do not count")
			}
		}
		other.MustReceiver("$share/s0/t/a", costly)
		n.session(n.first).MustReceiver("t/*", rawclient.ReceiverOptions{})
		n.check(last.Detach())
	})
}
