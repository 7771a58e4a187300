package e2e

import (
	"strings"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/tests/harness/bubble"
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
