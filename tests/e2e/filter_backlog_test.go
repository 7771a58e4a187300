package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// The rules of a queue hold for messages that wait for filters.

// costlyWith is a small costlyMessage with a header.
func costlyWith(h messaging.Header, to string, i int) []byte {
	return append(h.Append(nil), costlyMessage(to, i, 10)...)
}

func withTTL(d time.Duration) messaging.Header {
	return messaging.Header{TTL: uint32(d.Milliseconds()), HasTTL: true}
}

// taken returns what has arrived since the last call.
func (l *numberLog) taken() (numbers []int) {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	numbers, l.numbers = l.numbers, nil
	return numbers
}

// Messages expire behind those that do not, and no steps are spent on them.
func TestFilterBacklog_Expiry(t *testing.T) {
	inCostlyNets(t, 0, func(t *testing.T, n *filterNet, c costlyCase) {
		const lasting, expiring = 100, 100 // each group takes 3 s
		logs := n.subscribeCostly(n.session(n.last), c, 0, 40)
		wait(1)
		out := n.sender(c.target)
		for i := range lasting + expiring {
			var h messaging.Header
			if i >= lasting {
				h = withTTL(100 * time.Millisecond)
			}
			n.check(out.Send(costlyWith(h, c.target, i), false))
		}
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		if r := out.Result(); r.Modified != expiring || r.Accepted >= lasting {
			t.Errorf("outcomes while the others wait: %+v", r)
		}
		wait(2)
		if r := out.Result(); r.Modified != expiring || r.Accepted != lasting {
			t.Errorf("outcomes: %+v", r)
		}
		logs[0].want(t, "a receiver", numbersBelow(lasting, 1, 2)...)
		n.Idle()
	})
}

func TestFilterBacklog_Priority(t *testing.T) {
	inCostlyNets(t, 0, func(t *testing.T, n *filterNet, c costlyCase) {
		const count = 40
		logs := n.subscribeCostly(n.session(n.last), c, 0, 10)
		wait(1)
		out := n.sender(c.target)
		for i := range count {
			n.check(out.Send(costlyMessage(c.target, 2*i+1, 10), false))
		}
		time.Sleep(10 * time.Millisecond)
		for _, i := range []int{101, 103} {
			n.check(out.Send(costlyWith(messaging.Header{Priority: 9, HasPriority: true}, c.target, i), false))
		}
		wait(2)
		got := logs[0].taken()
		if first, second := slices.Index(got, 101), slices.Index(got, 103); first < 0 || second < first || second > count/2 {
			t.Errorf("a receiver got %v", got)
		}
		if rest := slices.DeleteFunc(got, func(i int) bool { return i > 100 }); !slices.Equal(rest, numbersBelow(2*count, 1, 2)) {
			t.Errorf("the others have come as %v", rest)
		}
		n.Idle()
	})
}

// What an anonymous link leaves above the high mark is given up, the newest first.
func TestFilterBacklog_SenderLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, mark = 200, 100
		o := bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast, WaitingHighCount: mark, WaitingLowCount: mark / 2}}}
		n := newCostlyNet(t, o, "one")
		logs := n.subscribeCostly(n.session(n.last), costlyCases["multicast"], 0, 10)
		out := n.sender("")
		for i := range count {
			n.check(out.Send(costlyMessage("all", 2*i+1, 10), false))
		}
		time.Sleep(time.Millisecond)
		n.check(out.Detach())
		synctest.Wait()
		waiting := n.last.Address("all").Measure().Waiting
		if waiting >= mark || waiting < mark/4 { // a run goes as a whole
			t.Errorf("%d messages wait, with a mark of %d", waiting, mark)
		}
		wait(1)
		logs[0].want(t, "a receiver", numbersBelow(2*waiting, 1, 2)...)
		n.Idle()
	})
}

// parkingNet has so many cheap filters of shared subscriptions that a connection parks its messages for "t/a". Each takes
// 40 µs of fake time, and goes to the receiver that is returned.
func parkingNet(t *testing.T, highBytes int64) (*filterNet, *numberLog) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic, WaitingHighBytes: highBytes, WaitingLowBytes: highBytes / 2}}}
	n := newCostlyNet(t, o, "one")
	s := n.session(n.last)
	for i := range 300 {
		logNumbers(s, fmt.Sprintf("$share/s%d/t/a", i), withSelector(fmt.Sprintf("text LIKE 'a%s' OR k = -%d", strings.Repeat("_", 14), i+1)))
	}
	return n, logNumbers(s, "t/a", rawclient.ReceiverOptions{Credit: 1000})
}

// publishAtOnce sends messages on a new connection in one write, since each read has steps of its own.
func (n *filterNet) publishAtOnce(target string, count int, settled bool, header func(i int) messaging.Header) *rawclient.Sender {
	nc, err := n.first.DialConn(config.RoleNormal, 0)
	n.check(err)
	corked := &corkedConn{Conn: nc}
	c, err := rawclient.Client(corked, rawclient.Options{Container: "client", MaxFrame: 16384, Window: 2048})
	n.check(err)
	n.t.Cleanup(c.Abort)
	out := c.MustSession().MustSender(target, rawclient.SenderOptions{})
	n.check(corked.together(func() {
		if out.Credit() < count {
			n.t.Fatalf("%d credit", out.Credit())
		}
		for i := range count {
			n.check(out.Send(costlyWith(header(i), "t/a", i), settled))
		}
	}))
	synctest.Wait()
	return out
}

// A link that leaves does not get its messages published at once. Above the mark they keep new links waiting.
func TestPublishBacklog_SenderLeaves(t *testing.T) {
	for _, target := range []string{"t/a", ""} {
		synctest.Test(t, func(t *testing.T) {
			const count = 200
			n, all := parkingNet(t, 50_000)
			n.check(n.publishAtOnce(target, count, true, func(int) messaging.Header { return messaging.Header{} }).Detach())
			next := n.session(n.first).MustSender("t/a", rawclient.SenderOptions{})
			early := all.taken()
			if waiting := n.first.Address("t/a").Measure().Waiting; waiting < count/4 || len(early)+waiting != count {
				t.Errorf("target %q: %d messages have been published, and %d wait", target, len(early), waiting)
			}
			if waits := next.Credit() == 0; waits != (target != "") {
				t.Errorf("target %q: the next link has %d credit", target, next.Credit())
			}
			wait(1)
			if got := append(early, all.taken()...); !slices.Equal(got, numbersBelow(count, 0, 1)) {
				t.Errorf("target %q: a receiver got %v", target, got)
			}
			if m := n.first.Address("t/a").Measure(); next.Credit() == 0 || m.Waiting != 0 || m.Producers != 1 {
				t.Errorf("target %q: the next link has %d credit: %+v", target, next.Credit(), m)
			}
			n.Idle()
		})
	}
}

// No steps are spent on parked messages that have expired.
func TestPublishBacklog_Expiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lasting, count = 160, 240
		n, all := parkingNet(t, 1<<20)
		out := n.publishAtOnce("t/a", count, false, func(i int) (h messaging.Header) {
			if i >= lasting {
				h = withTTL(time.Millisecond)
			}
			return h
		})
		wait(1)
		all.want(t, "a receiver", numbersBelow(lasting, 0, 1)...)
		if r := out.Result(); r.Accepted != lasting || r.Modified != count-lasting {
			t.Errorf("outcomes: %+v", r)
		}
		if late := n.first.Address("t/a").Stats.DroppedExpired.Load(); late > 0 {
			t.Errorf("%d messages have been published after their time", late)
		}
		n.Idle()
	})
}
