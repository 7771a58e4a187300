package reports

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

var refusal = messaging.Rejected(amqp.Errorf("app:bad", "no such pallet"))

var messageLog = logging.Setting{Module: logging.Message, Enable: new(logging.AtLeast(logging.Trace))}

// withLog is withRig with the message log on at both routers.
func withLog(t *testing.T, o bubble.Options, f func(*rig)) {
	o.Logs = []logging.Setting{messageLog}
	withRig(t, o, f)
}

var connField = regexp.MustCompile(`^conn=C\d+ `)

func endings(at *bubble.Router) (lines []string) {
	for _, l := range at.Logs().Recent(1000) {
		if fields, found := strings.CutPrefix(l.Text, "message ended "); found {
			lines = append(lines, connField.ReplaceAllString(fields, ""))
		}
	}
	slices.Sort(lines)
	return lines
}

// wantLog checks all lines about final outcomes, which only the sender's router writes.
func (r *rig) wantLog(want ...string) {
	r.Helper()
	wait(1)
	slices.Sort(want)
	if got := endings(r.depot); !slices.Equal(got, want) {
		r.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if got := endings(r.office); len(got) > 0 {
		r.Errorf("the receiver's router has logged %q", got)
	}
}

// A worker gives its outcomes when the test says so.
type worker struct {
	*raw.Receiver
	mu  sync.Mutex
	ids []amqp.DeliveryNumber
}

func (r *rig) worker(at *bubble.Router, container, address string, credit uint32) *worker {
	w := new(worker)
	w.Receiver = r.session(at, container).MustReceiver(address, raw.ReceiverOptions{Credit: credit, Manual: true, Frame: func(f *raw.Frame) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if f.First {
			w.ids = append(w.ids, f.ID)
		}
		if strings.Contains(string(f.Payload), "x-opt-qd.tap") {
			r.Error("a message is marked as tapped")
		}
	}})
	wait(1)
	return w
}

// answer settles the next messages, each with one of the outcomes.
func (w *worker) answer(outcomes ...messaging.DeliveryState) {
	wait(1)
	w.mu.Lock()
	ids := w.ids[:len(outcomes)]
	w.ids = w.ids[len(outcomes):]
	w.mu.Unlock()
	for i, id := range ids {
		w.Settle(id, outcomes[i])
	}
}

func TestLogHasTheOutcomeOfEachMessage(t *testing.T) {
	for name, target := range map[string]string{"named": "a", "anonymous": ""} {
		t.Run(name, func(t *testing.T) {
			withLog(t, bubble.Options{}, func(r *rig) {
				w, out := r.worker(r.office, "audit", "a", 10), r.sender(target)
				for _, id := range []any{"one", uint64(2), []byte{0xca, 0xfe}, encoding.UUID{15: 1}, nil} {
					must(r, out.Send(message(id, "a", 20, nil), false))
				}
				must(r, out.Send(message("large", "a", 300_000, nil), false))
				r.wantLog()
				w.answer(messaging.Accepted, refusal, messaging.Released, messaging.Modified(true, true, nil), messaging.Accepted, messaging.Accepted)
				r.wantLog(
					"id=one address=a outcome=accepted told=accepted to=office",
					"id=2 address=a outcome=rejected reason=app:bad: no such pallet told=rejected to=office",
					"id=cafe address=a outcome=released reason=a receiver released it, or none was available told=released to=office",
					"id=00000000-0000-0000-0000-000000000001 address=a outcome=modified reason=it failed at a receiver, or on the way to one told=modified to=office",
					"address=a outcome=accepted told=accepted to=office",
					"id=large address=a outcome=accepted told=accepted to=office",
				)
			})
		})
	}
}

func TestLogOfPresettledMessages(t *testing.T) {
	withLog(t, bubble.Options{}, func(r *rig) {
		r.worker(r.depot, "alarm", "near", 10)
		r.worker(r.office, "audit", "far", 10)
		r.worker(r.depot, "idle", "idle", 0)
		out := r.sender("")
		for _, to := range []string{"near", "far", "nowhere"} {
			must(r, out.Send(message(to, to, 20, nil), true))
		}
		must(r, out.Send(message("late", "idle", 20, shortLived), true))
		wait(70)
		r.wantLog(
			"id=near address=near outcome=delivered to=alarm",
			"id=far address=far outcome=delivered to=office",
			"id=nowhere address=nowhere outcome=dropped reason=a receiver released it, or none was available to=office",
			"id=late address=idle outcome=expired reason=its ttl ran out",
		)
	})
}

func TestLogOfATopic(t *testing.T) {
	withLog(t, bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}}}, func(r *rig) {
		audit, dashboard := r.worker(r.depot, "audit", "$share/audit/t/a", 10), r.worker(r.depot, "dashboard", "t/a", 10)
		out := r.sender("")
		must(r, out.Send(message("both", "t/a", 20, nil), false))
		must(r, out.Send(message("one", "t/a", 20, nil), false))
		must(r, out.Send(message("none", "t/b", 20, nil), false))
		audit.answer(messaging.Accepted, messaging.Accepted)
		dashboard.answer(messaging.Accepted, refusal)
		r.wantLog(
			"id=both address=t/a outcome=accepted copies=2 accepted told=accepted to=audit,dashboard,office",
			"id=one address=t/a outcome=mixed copies=1 accepted, 1 rejected reason=app:bad: no such pallet told=accepted to=audit,dashboard,office",
			"id=none address=t/b outcome=discarded told=accepted to=office",
		)
	})
}

// A router that has just started keeps a copy of each event for the subscriptions that it may still learn of.
func TestLogOfEventsAfterAStart(t *testing.T) {
	withLog(t, bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}}}, func(r *rig) {
		audit := r.worker(r.office, "audit", "$share/audit/t/a", 10)
		r.depot.Crash()
		r.line.Stall(20 * time.Second)
		r.depot = r.depot.Restart()
		wait(12)
		r.worker(r.depot, "alarm", "t/a", 10)
		must(r, r.sender("t/a").Send(message("early", "t/a", 20, nil), true))
		const local = "id=early address=t/a outcome=delivered to=alarm"
		r.wantLog(local)
		wait(20)
		audit.answer(messaging.Accepted)
		r.wantLog(local, "id=early address=t/a outcome=delivered to=office")
	})
}

func TestLogOfAnExchange(t *testing.T) {
	o := bubble.Options{Exchanges: []config.Exchange{{Name: "x", Address: "x"}}, Bindings: []config.Binding{{Exchange: "x", Key: "a", NextHop: "a"}}}
	withLog(t, o, func(r *rig) {
		r.worker(r.depot, "alarm", "a", 10)
		out := r.sender("x")
		for _, subject := range []string{"a", "b"} {
			must(r, out.Send(message(subject, "x", 20, func(m *messaging.Message) { m.Properties.Subject = subject }), false))
		}
		r.wantLog("id=a address=x outcome=delivered told=accepted to=alarm",
			"id=b address=x outcome=released reason=a receiver released it, or none was available told=released")
	})
}

// The sender's outcome is not the final one.
func TestLogOfQueuedJobs(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "q", WorkQueue: true, AcceptWhen: "queued"}}}
	withLog(t, o, func(r *rig) {
		out := r.sender("q")
		must(r, out.Send(message("late", "q", 20, shortLived), false))
		must(r, out.Send(message("good", "q", 20, nil), false))
		must(r, out.Send(message("bad", "q", 20, nil), false))
		wait(10)
		const late = "id=late address=q outcome=expired reason=its ttl ran out told=accepted"
		r.wantLog(late)
		w := r.worker(r.office, "billing", "q", 10)
		w.answer(messaging.Released, refusal)
		wait(5)
		w.answer(messaging.Accepted)
		r.wantLog(late,
			"id=good address=q outcome=accepted told=accepted to=office",
			"id=bad address=q outcome=rejected reason=app:bad: no such pallet told=accepted to=office",
		)
	})
}

func TestLogOfAJobThatIsHandedOver(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "q", WorkQueue: true, AcceptWhen: "queued"}}}
	withLog(t, o, func(r *rig) {
		must(r, r.sender("q").Send(message("job", "q", 20, nil), false))
		wait(1)
		r.depot.Stop()
		r.depot.Ended()
		r.wantLog("id=job address=q outcome=handed-over told=accepted to=office")
		r.worker(r.office, "billing", "q", 10).answer(messaging.Accepted)
		wait(1)
	})
}

func TestLogOfStoredJobs(t *testing.T) {
	withLetters := storedQueue
	withLetters.DeadLetterAddress = "failed"
	for name, c := range map[string]struct {
		queue config.Address
		bad   []string
	}{
		"given up": {storedQueue, []string{"id=bad address=q outcome=given-up reason=app:bad: no such pallet to=office"}},
		"dead letter": {withLetters, []string{
			"id=bad address=q outcome=dead-letter reason=app:bad: no such pallet to=office",
			"id=bad address=failed outcome=done to=reader",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := bubble.Options{Addresses: []config.Address{c.queue, {Prefix: "failed", WorkQueue: true, AcceptWhen: "stored"}}}
			withLog(t, o, func(r *rig) {
				out := r.sender("q")
				must(r, out.Send(message("good", "q", 20, nil), false))
				must(r, out.Send(message("bad", "q", 20, nil), true))
				r.wantLog("id=good address=q outcome=stored told=accepted", "id=bad address=q outcome=stored")

				r.depot.PowerCut(rand.New(rand.NewPCG(1, 1)))
				r.depot = r.depot.Restart()
				r.session(r.depot, "reader").MustReceiver("failed", raw.ReceiverOptions{Credit: 10})
				wait(15)
				r.wantLog()
				r.worker(r.office, "billing", "q", 10).answer(messaging.Accepted, refusal)
				wait(7)
				r.wantLog(append(c.bad, "id=good address=q outcome=done to=office")...)
			})
		})
	}
}

func TestLogOfAStoredJobThatIsSentSettled(t *testing.T) {
	withLog(t, bubble.Options{Addresses: []config.Address{storedQueue}}, func(r *rig) {
		must(r, r.sender("q").Send(message("job", "q", 20, nil), false))
		wait(1)
		atMostOnce := func(a *frames.Attach) { a.SenderSettleMode = amqp.SenderSettleSettled }
		r.session(r.depot, "billing").MustReceiver("q", raw.ReceiverOptions{Credit: 10, Attach: atMostOnce})
		wait(7)
		r.wantLog("id=job address=q outcome=stored told=accepted", "id=job address=q outcome=done to=billing")
	})
}

func TestLogOfAStoredSubscription(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}, {Pattern: "$share/audit/t/#", AcceptWhen: "stored"}}}
	withLog(t, o, func(r *rig) {
		must(r, r.sender("t/a").Send(message("event", "t/a", 20, nil), false))
		const stored = "id=event address=t/a outcome=stored told=accepted"
		r.wantLog(stored)
		r.worker(r.office, "audit", "$share/audit/t/#", 10).answer(messaging.Accepted)
		wait(7)
		r.wantLog(stored, "id=event address=$share/audit/t/# outcome=done to=office")
	})
}

func TestLogOfMessagesThatDoNotArrive(t *testing.T) {
	withLog(t, bubble.Options{Limits: config.Limits{MaxMessageSize: 1000}}, func(r *rig) {
		r.worker(r.depot, "alarm", "a", 10)
		must(r, r.sender("a").Send(message("large", "a", 2000, nil), false))
		wait(1)
		if got := endings(r.depot); len(got) != 1 || !strings.HasPrefix(got[0], "id=large address=a outcome=rejected reason=amqp:link:message-size-exceeded") {
			r.Errorf("the log has %q", got)
		}
	})
}

// While the log is off, no message is observed: one that has arrived then has no line even if the log is on at its end.
func TestLogIsOffUntilItIsEnabled(t *testing.T) {
	withRig(t, bubble.Options{}, func(r *rig) {
		w, out := r.worker(r.depot, "audit", "a", 10), r.sender("a")
		must(r, out.Send(message("before", "a", 20, nil), false))
		wait(1)
		must(r, r.depot.Logs().Set(messageLog))
		must(r, out.Send(message("after", "a", 20, nil), false))
		w.answer(messaging.Accepted, messaging.Accepted)
		r.wantLog("id=after address=a outcome=accepted told=accepted to=audit")
	})
}
