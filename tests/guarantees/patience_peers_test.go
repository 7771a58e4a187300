package guarantees

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

func patientLine(routers ...string) path { return lineWithPatience(time.Second, routers...) }

func lineWithPatience(patience time.Duration, routers ...string) path {
	return path{name: strings.Join(routers, "-"), routers: routers, configure: func(o *bubble.Options) {
		for i := range o.Addresses {
			o.Addresses[i].MulticastPatience = patience
		}
	}}
}

// offerFor offers ten times perStep messages a second, and returns by how much count has grown in each second.
func offerFor(f *fixture, s *sender, perStep, seconds int, count func() int) (rates []int) {
	all := f.offer(s, 0, 300, traits{})
	for range seconds {
		before := count()
		for range 10 {
			s.enqueue(perStep, all.template)
			f.sleep(time.Second / 10)
		}
		rates = append(rates, count()-before)
	}
	return rates
}

// A worker that is skipped leaves its messages to the healthy one, wherever it is.
func TestHungWorkerLeavesItsPartToOthers(t *testing.T) {
	slow.Matrix(t, 5)
	kind := addressKind{name: "shared", target: event, source: "$share/a/" + event}
	for _, routers := range [][]string{{"A"}, {"A", "B"}, {"A", "E"}, {"E", "A"}, {"E1", "A", "B", "E2"}} {
		for _, b := range bottlenecks {
			for _, presettled := range []bool{false, true} {
				if presettled && b == slowSettlement {
					continue // there is nothing to settle
				}
				f, c := fixture{addressKind: kind, bottleneck: b}, cell{patientLine(routers...), small, presettled, 2 * time.Millisecond}
				t.Run(c.path.name+"/"+f.cellName(c), func(t *testing.T) {
					f.execute(t, c, func(f *fixture) {
						healthy := f.worker(site{router: f.near.router}, f.source, 10, 2*time.Millisecond)
						f.attachReceivers()
						rates := offerFor(f, f.newSender(), 10, 8, func() int { return len(healthy.received) })
						last := rates[len(rates)-1]
						if len(routers) == 4 { // a few jobs at a time try the other edge router, and come back in a later second
							last = (rates[5] + rates[6] + rates[7]) / 3
						}
						if last < 95 || f.total(droppedSlow) > 1 { // which may have been half sent
							t.Errorf("the healthy worker got %v of 100 messages a second, and %d were dropped", rates, f.total(droppedSlow))
						}
					})
				})
			}
		}
	}
}

// A subscriber that is steadily too slow catches up each time that it is skipped. It holds the others up only once.
func TestSlowSubscriberGetsOnePatience(t *testing.T) {
	slow.Matrix(t, 3)
	for name, source := range map[string]string{"topic": event, "shared": "$share/a/" + event} {
		for _, routers := range [][]string{{"A"}, {"A", "B"}, {"E", "A"}, {"A", "E"}} {
			f := fixture{addressKind: addressKind{name: name, target: event, source: source}}
			c := cell{lineWithPatience(5*time.Second, routers...), small, false, 2 * time.Millisecond}
			t.Run(c.path.name+"/"+name, func(t *testing.T) {
				f.execute(t, c, func(f *fixture) {
					healthy := f.worker(f.far, event, 2000, 0)
					f.worker(f.far, source, 10, 50*time.Millisecond)
					f.sleep(propagation)
					rates := offerFor(f, f.newSender(), 20, 30, func() int { return len(healthy.received) })
					behind := 0
					for second, rate := range rates {
						behind += 200 - rate
						if second >= 14 && behind > 200 {
							t.Fatalf("the healthy subscriber got %v of 200 messages a second", rates)
						}
					}
				})
			})
		}
	}
}

func TestSubscriberRegainsItsPatienceAfterAnOverload(t *testing.T) {
	f := fixture{addressKind: addressKind{name: "topic", target: event, source: event}}
	f.execute(t, cell{lineWithPatience(10*time.Second, "A"), small, false, 0}, func(f *fixture) {
		w, s := f.worker(f.far, event, 10, 50*time.Millisecond), f.newSender()
		f.send(s, 1000, 100, traits{})
		f.sleep(16 * time.Second)
		burst := f.send(s, 100, 100, traits{})
		f.sleep(6 * time.Second)
		if got := len(burst.in(w.received)); got != burst.count || f.total(droppedSlow) == 0 {
			t.Errorf("the subscriber got %d of a burst of %d after an overload: %s", got, burst.count, f.status())
		}
	})
}

// A receiver that settles second waits for the sender, who waits for the hung one. That is not its own lag.
func TestReceiverThatSettlesSecondIsNotSkipped(t *testing.T) {
	for _, routers := range [][]string{{"A"}, {"A", "B"}, {"E", "A"}} {
		f := fixture{addressKind: addressKind{name: "multicast", target: topic, source: topic}, bottleneck: slowSettlement}
		c := cell{patientLine(routers...), small, false, 2 * time.Millisecond}
		t.Run(c.path.name, func(t *testing.T) {
			f.execute(t, c, func(f *fixture) {
				a := amqptest.Receiving("second", 0, topic)
				a.ReceiverSettleMode = amqp.ReceiverSettleSecond
				l, got := f.attach(site{router: f.far.router}, a), 0
				l.onDelivery = func(d delivery) {
					got++
					l.conn.send(l.session.channel, &frames.Disposition{Role: amqp.RoleReceiver, First: d.id, Last: d.id, State: messaging.Accepted})
				}
				f.sleep(propagation)
				l.grant(1000, false)
				f.attachReceivers()
				if rates := offerFor(f, f.newSender(), 1, 5, func() int { return got }); got != 50 {
					t.Errorf("it got %v of 10 messages a second", rates)
				}
			})
		})
	}
}

// Streams reach all subscriptions in one order, whatever their priorities.
func TestStreamsOfDifferentPriorityDoNotCross(t *testing.T) {
	bubble.StreamAll(t)
	for _, sources := range [][2]string{{"$share/a/" + event, "$share/b/" + event}, {events + "/#", event + "/#"}, {event, event}} {
		f := fixture{addressKind: addressKind{name: "topic", target: event}}
		t.Run(sources[0], func(t *testing.T) {
			f.execute(t, cell{paths[0], small, false, 0}, func(f *fixture) {
				early, late := f.worker(f.far, sources[0], 100, 0), f.worker(f.far, sources[1], 0, 0)
				f.sleep(propagation)
				first, second := f.newSender(), f.newSender()
				f.send(first, 1, 6<<20, traits{priority: 4})
				f.send(second, 1, 6<<20, traits{priority: 7})
				f.sleep(time.Second)
				late.grant(10, false)
				f.sleep(5 * time.Second)
				if len(early.received) != 2 || len(late.received) != 2 {
					t.Errorf("the receivers got %d and %d of 2 messages", len(early.received), len(late.received))
				}
			})
		})
	}
}

// A router behind a slow network is skipped, whatever the size of the messages.
func TestSlowNetworkIsSkipped(t *testing.T) {
	for _, routers := range [][]string{{"A", "B"}, {"A", "E"}} {
		for _, size := range []int{80_000, 99_000, 100_000, 110_000, 150_000, 200_000} {
			f, line := fixture{addressKind: addressKind{name: "multicast", target: topic, source: topic}}, patientLine(routers...)
			line.bandwidth = 400_000
			t.Run(fmt.Sprint(line.name, "/", size), func(t *testing.T) {
				f.execute(t, cell{line, small, false, 2 * time.Millisecond}, func(f *fixture) {
					near := f.worker(site{router: f.near.router}, topic, 1000, 0)
					f.worker(site{router: f.far.router}, topic, 1000, 0)
					f.sleep(2 * propagation)
					f.send(f.newSender(), 100, size, traits{})
					f.sleep(30 * time.Second) // the network carries 1.5 MB in that time
					if len(near.received) != 100 || f.total(droppedSlow) == 0 {
						t.Errorf("the local receiver got %d of 100 messages, and the other missed %d", len(near.received), f.total(droppedSlow))
					}
				})
			})
		}
	}
}

// The patience of a shared subscription does not run while its worker is busy with a stream, wherever other messages wait.
// It runs again afterwards.
func TestWorkerBusyWithStreamIsNotSkipped(t *testing.T) {
	bubble.StreamAll(t)
	kind := addressKind{name: "shared", target: event, source: "$share/a/" + event}
	for _, routers := range [][]string{{"A"}, {"A", "B"}, {"A", "E"}, {"E1", "A", "B", "E2"}} {
		for _, ordered := range []bool{false, true} {
			f, c := fixture{addressKind: kind}, cell{patientLine(routers...), small, false, 2 * time.Millisecond}
			t.Run(fmt.Sprint(c.path.name, "/ordered=", ordered), func(t *testing.T) {
				f.execute(t, c, func(f *fixture) {
					w := f.worker(f.far, f.source, 1, 0)
					if ordered { // a second receiver makes the stream fork
						f.worker(f.far, events+"/#", 1000, 0)
					}
					f.sleep(propagation)
					uploader, s := f.readySender(f.far, event), f.newSender()
					uploader.stallAt = 2 << 20
					file := f.send(uploader, 1, 3<<20, traits{})
					rest := f.send(s, 100, 100, traits{})
					f.sleep(6 * time.Second)
					uploader.stallAt = 0
					uploader.conn.wake.Broadcast()
					f.sleep(3 * time.Second)
					f.wantReceived(w, file, rest)

					w.become(stopped)
					missed := f.send(s, 100, 100, traits{})
					f.sleep(5 * time.Second)
					f.wantOutcomes(missed, messaging.StateModified, messaging.StateAccepted)
				})
			})
		}
	}
}

// A stream moves at the pace of its slowest subscriber. That is no fault of a thin network, and the router behind it is
// not skipped.
func TestSlowStreamDoesNotGetItsRouterSkipped(t *testing.T) {
	bubble.StreamAll(t)
	for _, routers := range [][]string{{"A", "B"}, {"A", "E"}, {"E", "A"}} {
		f, line := fixture{addressKind: addressKind{name: "multicast", target: topic, source: topic}, bottleneck: slowSocket}, patientLine(routers...)
		line.bandwidth = 50e6
		t.Run(line.name, func(t *testing.T) {
			f.execute(t, cell{line, small, false, 20 * time.Millisecond}, func(f *fixture) {
				healthy := f.worker(site{router: f.far.router}, topic, 1000, 0)
				f.attachReceivers()
				f.slow.throttle(100 * time.Millisecond)
				first, second, third := f.newSender(), f.newSender(), f.newSender()
				f.send(first, 1, 6<<20, traits{})
				f.send(second, 1, 6<<20, traits{})
				offerFor(f, third, 1, 12, func() int { return 0 })
				f.resume()
				f.sleep(10 * time.Second)
				if got := len(healthy.received); got != 122 {
					t.Errorf("the healthy subscriber got %d of 122 messages", got)
				}
			})
		})
	}
}

// Only the stream itself may take any time. A receiver that crawls through the small messages before it is skipped.
func TestSlowReceiverInFrontOfStreamIsSkipped(t *testing.T) {
	bubble.StreamAll(t)
	for _, source := range []string{event, events + "/#", "$share/a/" + event} {
		for _, routers := range [][]string{{"A"}, {"A", "B"}, {"A", "E"}} {
			f, c := fixture{addressKind: addressKind{name: "topic", target: event, source: source}, bottleneck: slowWindow}, cell{patientLine(routers...), small, false, 2 * time.Millisecond}
			t.Run(c.path.name+"/"+source, func(t *testing.T) {
				f.execute(t, c, func(f *fixture) {
					healthy := f.worker(site{router: f.far.router}, event, 1000, 0)
					f.attachReceivers()
					f.slow.throttle(200 * time.Millisecond)
					first, second := f.newSender(), f.newSender()
					before := f.send(first, 200, 100, traits{})
					file := f.send(second, 1, 6<<20, traits{})
					f.sleep(6 * time.Second)
					f.wantReceived(healthy, before, file)
				})
			})
		}
	}
}

// A receiver that crawls through messages of up to 1 MiB is skipped, also if it keeps each from arriving for most of the patience.
func TestSlowReaderOfLargeMessagesIsSkipped(t *testing.T) {
	slow.Matrix(t, 5)
	for _, source := range []string{event, events + "/#", "$share/a/" + event} {
		for _, routers := range [][]string{{"A"}, {"A", "B"}, {"A", "E"}} {
			for _, load := range []struct {
				kib, n   int
				patience time.Duration
			}{{400, 60, time.Second}, {1000, 24, time.Second}, {1000, 24, 9 * time.Second}} {
				kib, n := load.kib, load.n
				f := fixture{addressKind: addressKind{name: "topic", target: event, source: source}, bottleneck: slowWindow}
				c := cell{lineWithPatience(load.patience, routers...), small, false, 2 * time.Millisecond}
				t.Run(fmt.Sprintf("%s/%s/%dKiB/%v", c.path.name, source, kib, load.patience), func(t *testing.T) {
					f.execute(t, c, func(f *fixture) {
						healthy := f.worker(site{router: f.far.router}, event, 1000, 0)
						f.attachReceivers()
						f.slow.throttle(500 * time.Millisecond)
						f.offer(f.newSender(), n, kib<<10, traits{})
						f.sleep(time.Minute) // the slow receiver needs five minutes for all
						if got := len(healthy.received); got != n {
							t.Errorf("the healthy subscriber got %d of %d messages", got, n)
						}
					})
				})
			}
		}
	}
}
