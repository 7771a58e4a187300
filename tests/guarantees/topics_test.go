package guarantees

import (
	"cmp"
	"os"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

const event = events + "/door/open"

// overSubscriptions runs a scenario with a shared subscription in place of the balanced address, and
// with a wildcard in place of the multicast one.
func overSubscriptions(scenario func(*run)) func(*run) {
	return func(r *run) {
		r.targets = map[string]string{jobs: event, topic: event}
		r.sources = map[string]string{jobs: "$share/workers/" + event, topic: events + "/*/open"}
		scenario(r)
	}
}

// target is the address that a new sender uses. A topic does not make it wait for news of receivers.
func (r *run) target(address string) string {
	if r.targets != nil {
		r.sleep(propagation)
	}
	return cmp.Or(r.targets[address], address)
}

var topicScenarios = []struct {
	name string
	run  func(*run)
}{
	{"WildcardHalfSentMessage", overSubscriptions(func(r *run) {
		r.sources[jobs] = r.sources[topic]
		halfSentMessage(r)
	})},
	{"Subscriptions", func(r *run) { subscriptions(r, event, nil) }},
	{"SubscriptionsAnonymous", func(r *run) { subscriptions(r, "", raw.To(event)) }},
	{"ConcurrentPublishers", concurrentPublishers},
	{"Wildcard", overSubscriptions(multicast)},
	{"WildcardNewSender", overSubscriptions(multicastNewSender)},
	{"SharedOrder", overSubscriptions(order)},
	{"SharedCompetingWorkers", overSubscriptions(competingWorkers)},
	{"SharedStoppedWorker", overSubscriptions(stoppedWorker)},
	{"SharedDepartingWorkers", overSubscriptions(departingWorkers)},
	{"SharedPoll", overSubscriptions(poll)},
	{"SharedPriority", overSubscriptions(priority)},
	{"SharedHalfSentMessage", overSubscriptions(halfSentMessage)},
	{"SharedSendThenClose", overSubscriptions(sendThenClose)},
	{"SharedReceiverRouterShutdown", overSubscriptions(receiverRouterShutdown)},
	{"SharedSenderRouterShutdown", overSubscriptions(senderRouterShutdown)},
}

// The matrix for topics. It runs one cell in eleven unless SLUICE_FULL is set.
func TestMatrixOfTopics(t *testing.T) {
	slow.Matrix(t, 5)
	ring := path{name: "ring", routers: []string{"A", "B", "C"}, ring: true}
	all := append(cells(small, streamed), cell{ring, small, false, 0}, cell{ring, streamed, true, 100 * time.Millisecond})
	for i, s := range topicScenarios {
		for j, c := range all {
			switch {
			case c.path.broker != nil, len(c.path.routers) == 1 && s.name == "SharedReceiverRouterShutdown":
			case (i+j)%11 == 0 || os.Getenv("SLUICE_FULL") != "":
				t.Run(s.name+"/"+c.name(), func(t *testing.T) { execute(t, c, s.run) })
			}
		}
	}
}

// Two shared subscriptions, wildcards at both ends and a plain receiver each get every message once.
// Equal workers get equal shares, and one that is killed costs no message.
func subscriptions(r *run, target string, sections *messaging.Message) {
	r.multicast = true
	n, middle := bySize(r, 300, 6), site{router: r.routers[len(r.routers)/2]}
	team := func(source string) (workers []*worker) {
		for _, at := range []site{r.near, middle, r.far} {
			workers = append(workers, r.worker(at, source, 1, bySize(r, 100*time.Millisecond, r.jobTime())))
		}
		return workers
	}
	groups := [][]*worker{
		team("$share/billing/" + event), team("$share/audit/" + events + "/#"),
		{r.worker(r.near, events+"/*/open", 100, 0)}, {r.worker(r.far, events+"/*/open", 100, 0)}, {r.worker(r.far, event, 100, 0)},
	}
	r.worker(r.far, events+"/*/closed", 0, 0) // has no credit, and holds nobody
	r.sleep(propagation)
	s := r.readySender(r.near, target)
	s.sendWith(n, sections)
	for _, g := range groups {
		r.awaitEachOnce(n, g...)
		for _, w := range g {
			if share := n / len(g); r.size == small && (len(w.received) < share*9/10 || len(w.received) > share*11/10) {
				r.Errorf("%s received %d of %d messages, want %d ± 10%%", w.conn.name, len(w.received), n, share)
			}
		}
		if len(g) == 1 {
			r.checkOrder(g[0])
		}
	}
	if r.presettled || r.size != small {
		return // these are not kept for redelivery
	}
	r.sleep(propagation)
	victim := groups[0][2]
	victim.become(stopped)
	s.sendWith(30, sections)
	r.await(timeout, "a job for the victim", func() bool { return len(victim.pending) > 0 })
	victim.received = victim.received[:len(victim.received)-len(victim.pending)]
	victim.conn.abort()
	for _, g := range groups {
		r.awaitEachOnce(n+30, g...)
	}
}

// Senders at one router do not block each other at the subscriptions that they have in common, even
// with messages that exceed every buffer.
func concurrentPublishers(r *run) {
	r.multicast = true
	n := bySize(r, 100, 1)
	for _, source := range []string{events + "/#", events + "/*/open", "$share/audit/" + event, event} {
		r.worker(r.far, source, 10, 0)
	}
	r.sleep(propagation)
	for _, s := range []*sender{r.readySender(r.near, event), r.readySender(r.near, event)} {
		s.size = bySize(r, s.size, huge.bytes)
		s.send(n)
	}
	for _, w := range r.workers {
		r.awaitEachOnce(2*n, w)
	}
}

// awaitEachOnce waits until the workers together have received n different messages, and no others.
func (r *run) awaitEachOnce(n int, workers ...*worker) {
	r.Helper()
	r.awaitReceived(timeout, n, workers...)
	seen := map[*message]bool{}
	for _, w := range workers {
		for _, m := range w.received {
			if seen[m] {
				r.violation("delivered twice to a subscription", "%v, at %s", m, w.conn.name)
			}
			seen[m] = true
		}
	}
}
