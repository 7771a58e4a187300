package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// selectorShapes are lines of routers, from the sender's to the receivers'. E and F are edge routers.
var selectorShapes = []string{"AMB", "EABF", "EAF"}

func newSelectorNet(t *testing.T, shape string, limits config.Limits) (n *filterNet, line []*bubble.Router) {
	o := topicOptionsWithoutKeeping // the tests count the copies that are sent as receivers come and go
	o.Limits = limits
	o.Limits.MaxLinks = 10_000
	m := bubble.NewMesh(t, o, strings.Split(strings.Trim(shape, "EF"), "")...).Line()
	for i, id := range strings.Split(shape, "") {
		switch id {
		case "E":
			m.AddEdge(o, id).Join(m.Router(shape[1:2]))
		case "F":
			m.AddEdge(o, id).Join(line[i-1])
		}
		line = append(line, m.Router(id))
	}
	m.Settle()
	return &filterNet{m, t, line[0], line[len(line)-1]}, line
}

func inSelectorNets(t *testing.T, shapes []string, test func(t *testing.T, n *filterNet, line []*bubble.Router)) {
	for _, shape := range shapes {
		if testing.Short() && shape != "EABF" {
			continue
		}
		t.Run(shape, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, line := newSelectorNet(t, shape, config.Limits{})
				test(t, n, line)
			})
		})
	}
}

// copiesSent counts the messages that have left a router for topics, subscriptions and the multicast address.
func copiesSent(r *bubble.Router) (n int) {
	r.Inside().Shared.Table.All(func(a *forward.Address) {
		if a.Key[0] == 'M' {
			n += int(a.Stats.Egress.Load())
		}
	})
	return n
}

// bytesSent counts what the routers have written on all their connections.
func bytesSent(routers ...*bubble.Router) (n int) {
	for _, r := range routers {
		for _, c := range r.Inside().All() {
			n += int(c.Driver.BytesOut.Load())
		}
	}
	return n
}

// lostMessages counts what the routers report as lost to subscriptions.
func lostMessages(routers ...*bubble.Router) (n int) {
	for _, r := range routers {
		for _, loss := range r.Inside().Shared.Table.Topics.RecentLosses() {
			n += int(loss.Count)
		}
	}
	return n
}

// withID returns message i, with the property id.
func withID(i, size int, id string) []byte {
	return rawclient.Numbered(&messaging.Message{ApplicationProperties: encoding.Map{{Key: "id", Value: id}}}, size, uint64(i))
}

func TestFilter_ThousandsOfSelectorsStayAtTheIngress(t *testing.T) {
	slow.UnderRace(t)
	count := fullSize(300, 2000, 5000)
	for name, c := range map[string]struct{ source, target string }{
		"multicast": {"all%.0s", "all"}, "wildcard": {"t/*%.0s", "t/a"}, "shared": {"$share/%s/t/a", "t/a"},
	} {
		t.Run(name, func(t *testing.T) {
			inSelectorNets(t, []string{"EABF"}, func(t *testing.T, n *filterNet, line []*bubble.Router) {
				s := n.session(n.last)
				subscribe := func(i int) *numberLog {
					id := fmt.Sprint("device-", i)
					return logNumbers(s, fmt.Sprintf(c.source, id), withSelector(fmt.Sprintf("id = '%s'", id)))
				}
				var logs []*numberLog
				for i := range count {
					logs = append(logs, subscribe(i))
				}
				wait(1)
				senders := []*rawclient.Sender{n.sender(c.target), n.session(line[1]).MustSender(c.target, rawclient.SenderOptions{Name: "out"})}
				sent := 0
				send := func(id string, copies int) {
					t.Helper()
					n.Soon()
					sent++
					for at, out := range senders {
						before := copiesSent(line[at])
						n.check(out.Send(withID(sent, 10, id), false))
						if n.wantOutcomes(out, sent, 0); copiesSent(line[at])-before != copies {
							t.Errorf("%s: %d copies left router %d, want %d", id, copiesSent(line[at])-before, at, copies)
						}
					}
				}
				send("nobody", 0)
				for _, i := range []int{0, count / 2, count - 1} {
					send(fmt.Sprint("device-", i), 1)
					logs[i].want(t, "a subscriber", sent, sent)
				}

				// The whole list has about 30 bytes for each selector, and crosses three connections.
				for what, change := range map[string]func(){
					"an attach": func() { subscribe(count) },
					"a detach":  func() { n.check(logs[7].Detach()) },
					"a receiver without a selector": func() {
						plain := s.MustReceiver(fmt.Sprintf(c.source, "plain"), rawclient.ReceiverOptions{})
						n.Soon()
						n.check(plain.Detach())
					},
				} {
					before := bytesSent(line...)
					change()
					if n.Soon(); bytesSent(line...)-before > 8<<10 {
						t.Errorf("%s costs %d bytes", what, bytesSent(line...)-before)
					}
				}
				wait(2)
				send(fmt.Sprint("device-", count), 1)
				send("device-7", 0)
				n.Idle()
			})
		})
	}
}

// Parts that need several frames are applied only when all have arrived.
func TestFilter_SummaryLongerThanAFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := newSelectorNet(t, "EAF", config.Limits{MaxFrameSize: 2048})
		s := n.session(n.last)
		var logs []*numberLog
		for i := range 40 {
			logs = append(logs, logNumbers(s, "all", withSelector(fmt.Sprintf("id = '%0200d'", i))))
		}
		out := n.sender("all")
		for i := range 80 {
			n.check(out.Send(withID(i, 10, fmt.Sprintf("%0200d", i)), false))
		}
		n.wantOutcomes(out, 80, 0)
		for i, l := range logs {
			l.want(t, "a subscriber", i)
		}
		if got := copiesSent(n.first); got != 40 {
			t.Errorf("%d messages left, want 40", got)
		}
	})
}

// An edge router's senders are filtered by all that the topic's receivers and subscriptions want, as these come and go.
func TestTopic_EdgeSummaryFollowsSubscriptions(t *testing.T) {
	inSelectorNets(t, []string{"EABF", "EAF"}, func(t *testing.T, n *filterNet, _ []*bubble.Router) {
		s, out := n.session(n.last), n.sender("t/a")
		steady := logNumbers(s, "$share/steady/t/#", withSelector("k = 1"))
		for _, source := range []string{"t/a", "t/*", "$share/s/t/a", "$share/s/t/#"} {
			for _, at := range []*rawclient.Session{s, n.session(n.first)} {
				for _, c := range []struct {
					rawclient.ReceiverOptions
					want []int
				}{{rawclient.ReceiverOptions{Credit: 10}, []int{0, 1, 2}}, {withSelector("k = 2"), []int{2}}, {withFilter(sqlFilterCode, "k < UTC()"), []int{0, 1, 2}}} {
					other := logNumbers(at, source, c.ReceiverOptions)
					n.Soon()
					n.publish(out, 3, 10, false)
					other.want(t, source, c.want...)
					n.check(other.Detach())
					wait(2)
					before := copiesSent(n.first)
					n.publish(out, 3, 10, false)
					if steady.want(t, "k = 1", 1, 1); copiesSent(n.first) != before+1 {
						t.Errorf("after %s: %d copies left, want 1", source, copiesSent(n.first)-before)
					}
				}
			}
		}
		n.Idle()
	})
}

// longSelector selects k = 1, and has about so many bytes.
func longSelector(bytes int, tag string) rawclient.ReceiverOptions {
	return withSelector(fmt.Sprintf("k = 1 OR name = '%s%s'", tag, strings.Repeat("x", bytes-20)))
}

func TestTopic_SharedSubscriptionWithLongFilter(t *testing.T) {
	inSelectorNets(t, selectorShapes, func(t *testing.T, n *filterNet, line []*bubble.Router) {
		s, out := n.session(n.last), n.sender("t/a")
		for i, bytes := range []int{2200, 4096} { // the second cannot be announced
			worker, second := logNumbers(s, "$share/s/t/a", longSelector(bytes, "a")), logNumbers(s, "$share/s/t/a", longSelector(bytes, "a"))
			another := logNumbers(s, "$share/s/t/a", longSelector(bytes, "b"))
			n.Soon()
			before := copiesSent(n.first)
			for _, settled := range []bool{false, true} {
				n.publish(out, 300, 10, settled)
			}
			n.publish(out, 3, 200_000, false)
			wait(1)
			n.wantOutcomes(out, 303*(i+1), 0)
			another.want(t, "another filter", 1, 101, 201, 1, 101, 201, 1)
			if got := worker.Messages() + second.Messages(); got != 7 {
				t.Errorf("the workers share %d messages, want 7", got)
			}
			if got := copiesSent(n.first) - before; i == 0 && got > 14 {
				t.Errorf("%d copies left for 14 that are wanted", got)
			}
			for _, row := range n.last.Inside().Subscriptions() {
				if !strings.HasPrefix(row.Filter, "k = 1 OR") {
					t.Errorf("management shows the filter %.40q", row.Filter)
				}
			}
			for _, r := range []*numberLog{worker, second, another} {
				n.check(r.Detach())
			}
			wait(2)
		}
		if lost := lostMessages(line...); lost > 0 {
			t.Errorf("%d unwanted messages count as lost", lost)
		}
		if _, err := s.Receiver("$share/s/t/a", longSelector(4200, "a")); err == nil || !strings.Contains(err.Error(), "4096") {
			t.Errorf("a filter over the limit: %v", err)
		}
		n.Idle()
	})
}

// What waits at a router that has not known the filter is evaluated when a worker there brings the filter.
func TestTopic_UndecidedMessagesAreFilteredForNewWorker(t *testing.T) {
	inSelectorNets(t, []string{"AMB"}, func(t *testing.T, n *filterNet, _ []*bubble.Router) {
		o := longSelector(4096, "a")
		o.Credit = 0
		far, out := logNumbers(n.session(n.last), "$share/s/t/a", o), n.sender("t/a")
		n.publish(out, 103, 10, false)
		near := logNumbers(n.session(n.first), "$share/s/t/a", longSelector(4096, "a"))
		n.Soon()
		far.AddCredit(2)
		wait(5)
		near.want(t, "the new worker", 101, 1) // the first has come back from the old worker's router
		far.want(t, "the old worker")
		far.AddCredit(1)
		wait(1)
		n.wantOutcomes(out, 103, 0)
		n.Idle()
	})
}

// Wherever the workers are, they hear that their filter is too costly, and the message is not accepted for them.
func TestTopic_CostlySharedFilterEndsItsReceivers(t *testing.T) {
	inSelectorNets(t, selectorShapes, func(t *testing.T, n *filterNet, line []*bubble.Router) {
		out := n.sender("t/a")
		for i, pieces := range []int{500, 1000} { // in the name, and too long for it
			var workers []*numberLog
			for _, r := range line[len(line)-1-i:] {
				workers = append(workers, logNumbers(n.session(r), "$share/s/t/a", withSelector("id LIKE '%"+strings.Repeat("a_", pieces)+"b%'")))
			}
			n.Soon()
			n.check(out.Send(withID(0, 10, strings.Repeat("a", 50_000)), false))
			wait(3)
			// The second message is released if its subscription ends before the publisher's router has evaluated the filter.
			lost := int(line[0].Inside().Shared.Table.Topics.TotalLost())
			if r := out.Result(); r.Rejected == 0 || r.Rejected+r.Released != i+1 || lost != i+1 {
				t.Errorf("outcomes %+v, and %d count as lost", r, lost)
			}
			for _, w := range workers {
				w.want(t, "the worker")
				if d := w.Detached(); d == nil || d.Error.Condition != amqp.CondResourceLimitExceeded {
					t.Errorf("the worker's link: %v", d)
				}
			}
		}
		n.Idle()
	})
}

// An edge connection tells 1 MiB of filters. Its other links then get everything, and nothing is lost.
func TestTopic_EdgeSummariesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, line := newSelectorNet(t, "EA", config.Limits{})
		s, client := n.session(n.last), n.session(n.first)
		steady := logNumbers(s, "t/#", withSelector("k = 1"))
		for i := range 50 {
			s.MustReceiver("t/#", withSelector(fmt.Sprintf("id = '%02000d'", i)))
		}
		// crossing attaches a sender to a topic, and counts the copies that leave for two messages.
		crossing := func(topic int) (*rawclient.Sender, int) {
			out, before := client.MustSender(fmt.Sprint("t/", topic), rawclient.SenderOptions{Name: fmt.Sprint(topic)}), copiesSent(n.first)
			n.Soon()
			n.publish(out, 2, 10, false)
			steady.want(t, "k = 1", 1)
			return out, copiesSent(n.first) - before
		}
		before := bytesSent(line[1])
		var senders []*rawclient.Sender
		for topic := range 20 {
			out, copies := crossing(topic)
			if senders = append(senders, out); copies != 1+topic/10 {
				t.Errorf("topic %d: %d copies left, want %d", topic, copies, 1+topic/10)
			}
		}
		if told := bytesSent(line[1]) - before; told > 1<<20+50<<10 {
			t.Errorf("the interior router has sent %d bytes", told)
		}
		n.check(senders[0].Detach())
		wait(60)
		if _, copies := crossing(20); copies != 1 {
			t.Errorf("%d copies left when there was room again", copies)
		}
	})
}

// With this many topics, changes of a pattern's subscriptions reach the edge links in the next refresh.
func TestTopic_EdgeSummariesOfManyTopics(t *testing.T) {
	slow.UnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		n, _ := newSelectorNet(t, "EA", config.Limits{})
		wait(10) // a router that has just started keeps events for the subscriptions that it learns of
		s, client := n.session(n.last), n.session(n.first)
		one := logNumbers(s, "$share/one/t/#", withSelector("k = 1"))
		var out *rawclient.Sender
		for topic := range 1100 {
			out = client.MustSender(fmt.Sprint("t/", topic), rawclient.SenderOptions{Name: fmt.Sprint(topic)})
		}
		wantCopies := func(want int) {
			t.Helper()
			n.Soon()
			before := copiesSent(n.first)
			n.publish(out, 4, 10, false)
			if one.want(t, "k = 1", 1); copiesSent(n.first)-before != want {
				t.Errorf("%d copies left, want %d", copiesSent(n.first)-before, want)
			}
		}
		wantCopies(1)
		for _, source := range []string{"$share/two/t/#", "t/*"} {
			two := logNumbers(s, source, withSelector("k = 2"))
			wantCopies(2)
			two.want(t, source, 2)
			n.check(two.Detach())
			wantCopies(1)
		}
	})
}

// The parts that an edge router has told count as memory of its connection, also while they are not applied.
func TestFilter_EdgeSummaryIsCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := newSelectorNet(t, "AF", config.Limits{})
		s := n.session(n.last)
		receivers := []*rawclient.Receiver{s.MustReceiver("all", withSelector("k = 1"))}
		n.Soon()
		var holder *buffers.Holder
		n.first.Address("all").Destinations(func(l *links.Sender) { holder = l.Conn().Holder() })
		before := holder.Held()
		for i := range 3 {
			receivers = append(receivers, s.MustReceiver("all", withSelector(fmt.Sprintf("id = '%03000d'", i))))
		}
		n.Soon()
		receivers = append(receivers, s.MustReceiver("all", rawclient.ReceiverOptions{}))
		if n.Soon(); holder.Held() < before+3*3000 {
			t.Errorf("three long filters count %d bytes", holder.Held()-before)
		}
		for _, r := range receivers {
			n.check(r.Detach())
		}
		if wait(5); holder.Held() >= before {
			t.Errorf("%d bytes stay charged", holder.Held()-before)
		}
	})
}
