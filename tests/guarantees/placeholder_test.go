package guarantees

import (
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// A consumer takes one message and leaves, as one that polls does. The next message waits for its return, unless the sender
// is to fail fast, another receiver would take the message, or memory is short.
func TestPlaceholder_OnlyWhereItWithholdsNothing(t *testing.T) {
	const waits = messaging.StateNone
	closest := config.Address{Distribution: config.Closest}
	beside := func(options ...func(*messaging.Source)) func(*run) {
		return func(r *run) { r.worker(r.far, "q", 10, 0, options...) }
	}
	for name, c := range map[string]struct {
		line    string
		address config.Address
		prepare func(*run) // optional
		want    messaging.StateKind
	}{
		"balanced":                  {"A", config.Address{}, nil, waits},
		"closest":                   {"A", closest, nil, waits},
		"fail fast":                 {"A", config.Address{WithoutReceiver: "release"}, nil, messaging.StateReleased},
		"closest, fail fast":        {"A", config.Address{Distribution: config.Closest, WithoutReceiver: "release"}, nil, messaging.StateReleased},
		"multicast":                 {"A", config.Address{Distribution: config.Multicast}, nil, messaging.StateReleased},
		"fallback":                  {"A", config.Address{Fallback: true}, beside(asFallback), messaging.StateAccepted},
		"balanced, remote receiver": {"A-B", config.Address{}, beside(), messaging.StateAccepted},
		"closest, remote receiver":  {"A-B", closest, beside(), messaging.StateAccepted},
		"closest, at an edge":       {"E-A", closest, beside(), messaging.StateAccepted},
		"closest, alone at an edge": {"E-A", closest, nil, messaging.StateReleased},
		"short of memory":           {"A", config.Address{}, func(r *run) { r.near.router.LeaveFree(-1) }, messaging.StateReleased},
	} {
		t.Run(name, func(t *testing.T) {
			c.address.Prefix = "q"
			line := lineWith(c.line, func(o *bubble.Options) { o.Addresses = append(o.Addresses, c.address) })
			executeWithoutLedger(t, line, func(r *run) {
				poller := r.worker(r.near, "q", 10, 0, func(s *messaging.Source) { s.Capabilities = []amqp.Symbol{"queue"} })
				r.sleep(propagation)
				s := r.readySender(r.near, "") // anonymous, so that it keeps its credit
				s.sendWith(1, raw.Request("q"))
				r.awaitReceived(timeout, 1, poller)
				if c.prepare != nil {
					c.prepare(r)
				}
				r.sleep(propagation)
				poller.detach()
				r.sleep(tick)
				r.near.router.Memory().SetLimit(0)
				s.sendWith(1, raw.Request("q"))
				r.sleep(time.Second)
				if got := r.messages[1].outcome; got != c.want {
					r.Errorf("the second message is %v, want %v: %s", got, c.want, r.status())
				}
				if c.want == waits {
					r.awaitReceived(time.Second, 1, r.worker(r.near, "q", 10, 0))
				}
			})
		})
	}
}
