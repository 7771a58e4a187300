package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

// In these tests an upload takes longer than the grace for senders. Only its own receiver stays connected.

// stopDuringUpload stops the router at the far end, and checks that the unrelated receiver leaves and the other gets the message.
func (r *run) stopDuringUpload(s *sender, receiver, unrelated *worker) {
	r.Helper()
	r.unlocked(r.far.router.Stop)
	r.sleep(2 * time.Second)
	if len(receiver.received) > 0 {
		r.Fatal("the upload has ended too early for this test")
	}
	if unrelated.open() {
		r.Error("the receiver of another address is still connected")
	}
	s.finishUpload()
	r.awaitReceived(6*time.Second, 1, receiver)
	r.unlocked(r.far.router.Ended)
}

func TestShutdown_UploadKeepsOnlyItsReceivers(t *testing.T) {
	slow.Matrix(t, 5)
	const mib = 1 << 20
	for _, c := range []struct {
		name, line  string
		wholeBytes  int64
		size, first int // the first part is sent before the signal
	}{
		{"gathered", "A", 32 * mib, 2 * mib, mib},
		{"streamed", "A", 0, 2 * mib, mib},
		{"begun", "A", 0, 100_000, 20_000},
		{"gathered from an edge", "E-A", 32 * mib, 2 * mib, 0},
		{"streamed from an edge", "E-A", 0, 2 * mib, 0},
		{"gathered from an interior", "B-A", 32 * mib, 2 * mib, 0},
		{"streamed from an interior", "B-A", 0, 2 * mib, 0},
		{"gathered at an edge", "A-E", 32 * mib, 2 * mib, 0},
	} {
		for _, to := range [][2]string{{jobs, jobs}, {tasks, tasks}, {topic, topic}, {event, events + "/#"}} {
			for _, target := range []string{to[0], ""} {
				for _, presettled := range []bool{false, true} {
					t.Run(fmt.Sprint(c.name, "/", to[0], "/", target == "", "/", presettled), func(t *testing.T) {
						line := wholeLine(c.line, c.wholeBytes, 0)
						line.path.bandwidth = 4e6
						line.presettled = presettled
						executeWithoutLedger(t, line, func(r *run) {
							receiver := r.worker(r.far, to[1], 1, 0)
							unrelated := r.worker(r.far, orders, 1, 0)
							r.sleep(propagation)
							s := r.readySender(r.near, target)
							s.size = c.size
							s.stallAt = c.first
							s.sendWith(1, raw.To(to[0]))
							r.sleep(propagation)
							r.stopDuringUpload(s, receiver, unrelated)
						})
					})
				}
			}
		}
	}
}

// The receiver reads nothing for a while, so the upload waits in its session.
func TestShutdown_PausedUploadKeepsOnlyItsReceivers(t *testing.T) {
	for _, target := range []string{jobs, ""} {
		line := wholeLine("A", 0, 0)
		line.presettled = true
		executeWithoutLedger(t, line, func(r *run) {
			receiver := r.worker(r.far, jobs, 0, 0)
			unrelated := r.worker(r.far, orders, 1, 0)
			s := r.readySender(r.near, target)
			s.size = 8 << 20
			s.sendWith(1, raw.To(jobs))
			r.sleep(propagation)
			r.after(3*time.Second, func() { receiver.grant(1, false) })
			r.stopDuringUpload(s, receiver, unrelated)
		})
	}
}

// Both receivers have routed links, but only one of them is the upload's.
func TestShutdown_RoutedUploadKeepsOnlyItsReceiver(t *testing.T) {
	line := wholeLine("A", 0, 0)
	line.presettled = true
	line.path.configure = func(o *bubble.Options) {
		o.LinkRoutes = []config.LinkRoute{{Prefix: "routed", Direction: "out", ContainerID: brokerID}}
	}
	executeWithoutLedger(t, line, func(r *run) {
		var senders []*sender
		broker := r.dial(brokerID, r.near, config.RoleRouteContainer)
		broker.accept = func(l *link) { senders = append(senders, r.senderOn(l)) }
		r.sleep(propagation)
		receiver := r.worker(r.far, "routed/a", 1, 0)
		r.sleep(propagation)
		unrelated := r.worker(r.far, "routed/b", 1, 0)
		r.sleep(propagation)
		s := senders[0]
		s.size = 2 << 20
		s.stallAt = 1 << 20
		s.send(1)
		r.sleep(propagation)
		r.stopDuringUpload(s, receiver, unrelated)
	})
}

// The target of an anonymous upload is in no table: only a wildcard matches it, or a link route leads to its broker.
func TestShutdown_UploadToAnUnknownAddressKeepsItsReceiver(t *testing.T) {
	for _, to := range []string{event, "routed/a"} {
		t.Run(to, func(t *testing.T) {
			line := lineWith("A", func(o *bubble.Options) {
				o.LinkRoutes = []config.LinkRoute{{Prefix: "routed", Direction: "in", ContainerID: brokerID}}
			})
			line.presettled = true
			executeWithoutLedger(t, line, func(r *run) {
				r.startBroker(r.near)
				r.worker(r.far, events+"/#", 1, 0)
				r.sleep(propagation)
				s := r.readySender(r.near, "")
				s.size, s.stallAt = 100_000, 20_000
				s.sendWith(1, raw.To(to))
				r.sleep(propagation)
				r.after(2*time.Second, s.finishUpload)
				r.timeShutdown(r.near.router)
				if m := r.messages[0]; len(m.receivers) == 0 && !m.stored {
					r.Errorf("the upload is lost: %s", r.status())
				}
			})
		})
	}
}
