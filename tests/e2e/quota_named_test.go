package e2e

import (
	"fmt"
	"strings"
	"testing"

	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// subscribeToOwnTopic attaches a durable subscription with a topic of its own.
func subscribeToOwnTopic(s *rawclient.Session, i int) (*rawclient.Receiver, error) {
	return s.Receiver(fmt.Sprint("t/", i), rawclient.ReceiverOptions{
		Credit: 1, Attach: func(a *frames.Attach) { a.Source.Durable, a.Source.ExpiryPolicy = 2, "never" },
	})
}

// leaveSubscriptions creates durable subscriptions over one connection after another, until one is refused or there are count.
func (n *filterNet) leaveSubscriptions(r *bubble.Router, count int) (created int, refusal error) {
	for created < count && refusal == nil {
		nc, err := r.DialConn(config.RoleNormal, 0)
		n.check(err)
		c, err := rawclient.Client(nc, rawclient.Options{Container: "leaver", MaxFrame: 16384, Window: 64})
		n.check(err)
		s := c.MustSession()
		for range 50 {
			if _, refusal = subscribeToOwnTopic(s, created); refusal != nil {
				break
			}
			created++
		}
		c.Abort()
		wait(1)
	}
	return created, refusal
}

const smallMemory = 16 << 20

// Absent subscriptions count against the memory limit. Their number is bounded, and everything else goes on at that bound.
func TestQuota_AbsentSubscriptionsAreBounded(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := topicOptions
		o.MemoryLimit = smallMemory
		n := quotaNet(t, o, topicOptions)
		pool := n.first.Memory()
		created, refusal := n.leaveSubscriptions(n.first, smallMemory>>11)
		if refusal == nil || !strings.Contains(refusal.Error(), "of memory for shared and durable subscriptions, including absent ones") {
			t.Fatalf("after %d subscriptions the refusal is %v", created, refusal)
		}
		if charged := pool.Charged(); charged < pool.Limit()/3 || pool.Short() {
			t.Errorf("%d absent subscriptions take %d of %d bytes", created, charged, pool.Limit())
		}
		back, err := subscribeToOwnTopic(n.namedSession(n.first, "leaver"), 0)
		n.check(err)
		n.wantReached(n.last, "t/0", back)
		n.wantNewcomer(n.last, n.first, "t/live/*", "t/live/x")
		wait(700) // they end, and are then forgotten
		if charged := pool.Charged(); charged > pool.Limit()/10 {
			t.Errorf("%d bytes are still charged", charged)
		}
		n.wantNewcomer(n.last, n.first, "$share/new/t/new", "t/new")
	})(t)
}
