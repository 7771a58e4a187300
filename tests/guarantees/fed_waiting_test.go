package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// An auto-link feeds the exchange fedExchange, which passes the subjects "red" and "blue" on to addresses of their own.
const fedExchange, blueJobs = "paint", jobs + "/blue"

// exchangeFeeds are the paths from the broker to the receivers. The exchange is at the router with the asterisk.
var exchangeFeeds = []string{"A*", "A*-B", "A-B*", "A-B*-C", "E*-A", "E-A*", "A*-E", "A-E*", "E1-A-B*-E2", "E1*-A-B-E2", "E1-A-B-E2*"}

// A waitingFeed is an auto-link at the near end whose messages are for receivers of source at the far end.
type waitingFeed struct {
	*run
	b       *broker
	source  string
	options []func(*messaging.Source)
	holder  site // where the messages wait
}

// overExchangeFeeds runs a scenario on each path, with "red" bound to an address of each kind in turn.
func overExchangeFeeds(t *testing.T, scenario func(*waitingFeed), targets ...string) {
	for _, name := range exchangeFeeds {
		ids := strings.Split(name, "-")
		at := slices.IndexFunc(ids, func(id string) bool { return strings.HasSuffix(id, "*") })
		ids[at] = strings.TrimSuffix(ids[at], "*")
		for _, target := range targets {
			p := path{name: name, routers: ids, exchangeAt: ids[at], configure: func(o *bubble.Options) {
				o.AutoLinks = []config.AutoLink{{Address: fedExchange, ContainerID: brokerID, In: true}}
				o.Exchanges = []config.Exchange{{Name: fedExchange, Address: fedExchange}}
				o.Bindings = []config.Binding{
					{Exchange: fedExchange, Key: "red", NextHop: target}, {Exchange: fedExchange, Key: "blue", NextHop: blueJobs},
				}
			}}
			t.Run(strings.ReplaceAll(name, "*", "x")+"/exchange-"+strings.ReplaceAll(target, "/", "."), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, rtt: 6 * time.Millisecond}, func(r *run) {
					b := r.startBroker(site{router: r.near.router})
					scenario(&waitingFeed{run: r, b: b, source: target, holder: site{router: r.routers[at]}})
					b.close()
					r.sleep(2 * time.Second)
				})
			})
		}
	}
}

// overAllFeeds runs a scenario for exchanges, topics and multicast addresses.
func overAllFeeds(t *testing.T, scenario func(*waitingFeed)) {
	overFeeds(t, func(r *run, b *broker, c feedCase) {
		scenario(&waitingFeed{run: r, b: b, source: c.source, options: c.options(), holder: site{router: r.near.router}})
	})
	overExchangeFeeds(t, scenario, jobs, topic, event, tasks)
}

// visit has a receiver ask for exactly n messages, accept them and leave.
func (f *waitingFeed) visit(n int) {
	f.Helper()
	w := f.worker(f.far, f.source, 0, 0, f.options...)
	f.await(timeout, "the attach", w.open)
	w.grant(n, false)
	f.awaitReceived(10*time.Second, n, w)
	f.sleep(20 * time.Millisecond)
	w.close()
}

// wantReturnedAtMost checks how often the broker has got each message back, and that it has deleted only accepted ones.
func (f *waitingFeed) wantReturnedAtMost(limit int) {
	f.Helper()
	for _, m := range f.messages {
		if m.requeues > limit || (m.deleted && len(m.verdicts) == 0) {
			f.Fatalf("message %d was returned %d times, has %d outcomes, deleted: %v", m.number, m.requeues, len(m.verdicts), m.deleted)
		}
	}
}

func (f *waitingFeed) awaitDeleted(n int) {
	f.Helper()
	f.await(timeout, fmt.Sprint("the broker to delete ", n), func() bool { return f.b.outcomes[messaging.StateAccepted] == n })
}

func TestFetchedMessagesOutlastPassingReceivers(t *testing.T) {
	overAllFeeds(t, func(f *waitingFeed) {
		f.b.store(f.run, 60, "red")
		for visit := range 24 {
			f.visit(1)
			f.sleep([]time.Duration{150 * time.Millisecond, 3 * time.Second}[visit%2])
		}
		f.awaitDeleted(24)
		f.visit(36)
		f.awaitDeleted(60)
		f.wantReturnedAtMost(5)
	})
}

func TestBrokerHearsTheOutcomesOfReceivers(t *testing.T) {
	overAllFeeds(t, func(f *waitingFeed) {
		if f.source == tasks {
			return // a work queue replaces the outcomes of its workers
		}
		outcomes := []messaging.DeliveryState{messaging.Released, messaging.Modified(true, true, nil), messaging.Rejected(nil), messaging.Accepted}
		w := f.worker(f.far, f.source, 10, 0, f.options...)
		w.decide = func() messaging.DeliveryState { return outcomes[min(f.requeued, 3)] }
		f.sleep(propagation)
		f.b.store(f.run, 1, "red")
		f.awaitDeleted(1)
		for _, outcome := range outcomes {
			if f.b.outcomes[outcome.Kind] != 1 {
				f.Fatalf("the broker has heard %v", f.b.outcomes)
			}
		}
	})
}

func TestExchangeHoldsABrokersMessagesForItsReceiver(t *testing.T) {
	slow.Matrix(t, 2)
	overExchangeFeeds(t, func(f *waitingFeed) {
		f.b.store(f.run, 600, "red")
		f.visit(10)
		f.sleep(5 * time.Second)
		before := f.total(arrivals)
		f.sleep(20 * time.Second)
		if n := f.total(arrivals) - before; n > 20*len(f.routers) {
			f.Errorf("without a receiver, %d messages have arrived at addresses in 20 s", n)
		}
		f.awaitDeleted(10)
		if got := f.problems(measure.NoReceivers); f.source != tasks && !slices.ContainsFunc(got, mentions(`no receiver at "`+f.source)) {
			f.Errorf("problems: %q", got)
		}
		w := f.worker(f.far, f.source, 50, 0)
		f.awaitDeleted(600)
		f.wantReturnedAtMost(0)
		if len(w.received) != 590 {
			f.Errorf("the receiver got %d of 590 messages", len(w.received))
		}
		f.sleep(15 * time.Second)
		if got := f.problems(measure.NoReceivers); len(got) > 0 {
			f.Errorf("problems remain: %q", got)
		}
	}, jobs, topic, event, tasks)
}

// An edge router's exchange tries one waiting message each second, to find out whether its target has a receiver by now.
func TestWaitingMessagesOfABrokerDoNotFail(t *testing.T) {
	overExchangeFeeds(t, func(f *waitingFeed) {
		f.b.store(f.run, 50, "red")
		for range 12 {
			f.sleep(5 * time.Second)
			if got := f.problems(measure.FailingMessages); len(got) > 0 {
				f.Fatalf("problems: %q", got)
			}
		}
		f.worker(f.far, f.source, 50, 0)
		f.awaitDeleted(50)
	}, jobs, topic, event)
}

func arrivals(a *forward.Address) int { return int(a.Stats.Ingress.Load()) }

func mentions(part string) func(string) bool {
	return func(text string) bool { return strings.Contains(text, part) }
}

func TestWaitingMessagesOfABrokerLetOthersPass(t *testing.T) {
	overExchangeFeeds(t, func(f *waitingFeed) {
		blue := f.worker(f.far, blueJobs, 50, 0)
		f.sleep(propagation)
		f.b.store(f.run, 20, "red")
		f.b.store(f.run, 20, "unbound")
		f.sleep(1500 * time.Millisecond)
		f.b.store(f.run, 600, "blue")
		f.awaitReceived(400*time.Millisecond, 600, blue)
		f.sleep(time.Minute)
		f.awaitDeleted(600)
		red := f.worker(f.far, jobs, 50, 0)
		f.awaitDeleted(620)
		if !slices.IsSortedFunc(red.received, func(a, b *message) int { return a.number - b.number }) {
			f.Error("the messages that have waited are out of order")
		}
		f.sleep(25 * time.Second)
		if got := f.problems(measure.NoReceivers); !slices.ContainsFunc(got, mentions("no binding")) {
			f.Errorf("problems: %q", got)
		}
		f.wantReturnedAtMost(0)
	}, jobs)
}

// The broker offers the messages again, so those that stayed in a router would arrive twice.
func TestWaitingMessagesEndWithTheBrokersLink(t *testing.T) {
	overExchangeFeeds(t, func(f *waitingFeed) {
		f.b.store(f.run, 600, "red")
		f.sleep(5 * time.Second)
		if len(f.b.queue) == 600 {
			f.Fatal("nothing was fetched")
		}
		f.b.abort()
		f.sleep(5 * time.Second)
		w := f.worker(f.far, jobs, 50, 0)
		f.sleep(10 * time.Second)
		if len(w.received) > 0 {
			f.Errorf("%d messages have outlasted the broker's link", len(w.received))
		}
	}, jobs)
}

func TestWaitingMessagesOfABrokerDoNotDelayAStop(t *testing.T) {
	slow.Matrix(t, 2)
	for _, stops := range []string{"auto-link", "exchange"} {
		t.Run(stops, func(t *testing.T) {
			overExchangeFeeds(t, func(f *waitingFeed) {
				f.b.store(f.run, 100, "red")
				f.sleep(5 * time.Second)
				router := f.holder.router
				if stops == "auto-link" {
					router = f.near.router
				}
				if took, logged := f.timeShutdown(router); took > 2*time.Second || len(logged) > 0 {
					f.Errorf("the stop took %v, and logged %q", took, logged)
				}
				f.sleep(3 * time.Second)
				if f.b.outcomes[messaging.StateReleased] < 100 || len(f.b.queue) != 100 {
					f.Errorf("the broker has %d messages, and has heard %v", len(f.b.queue), f.b.outcomes)
				}
				f.wantReturnedAtMost(2) // a stopping edge router's link stays until its messages are settled, and attracts them again
			}, jobs)
		})
	}
}

func TestLargeMessagesOfABrokerWaitAtAnExchange(t *testing.T) {
	overExchangeFeeds(t, func(f *waitingFeed) {
		f.b.storeSized(f.run, 12, "red", 300<<10)
		f.visit(2)
		f.sleep(30 * time.Second)
		f.worker(f.far, jobs, 5, 0)
		f.awaitDeleted(12)
		f.wantReturnedAtMost(1)
	}, jobs)
}
