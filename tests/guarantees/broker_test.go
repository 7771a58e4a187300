package guarantees

import (
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
)

const (
	brokerID     = "broker"
	brokerCredit = 250
	// requeueDelay keeps a cycle of deliveries and releases from stopping fake time.
	requeueDelay = 5 * time.Millisecond
)

// A broker has one unbounded FIFO queue. It delivers in the cell's settlement mode and
// requeues whatever is not accepted.
type broker struct {
	*conn
	queue  []*message
	credit int // for each producer

	outcomes map[messaging.StateKind]int // that its consumers have given
}

func (r *run) startBroker(at site) *broker {
	b := &broker{conn: r.dial(brokerID, at, config.RoleRouteContainer), credit: brokerCredit}
	b.accept = func(l *link) {
		if l.sending {
			if b.addConsumer(l); at.artemis {
				b.drainLikeArtemis(l)
			}
		} else {
			b.addProducer(l)
		}
	}
	return b
}

func (b *broker) addProducer(l *link) {
	l.onDelivery = func(d delivery) {
		d.stored = true
		b.queue = append(b.queue, d.message)
		b.wake.Broadcast()
		l.settle(d, messaging.Accepted)
	}
	l.onChange = func() { l.topUp(b.credit) }
}

func (b *broker) addConsumer(l *link) {
	if b.outcomes == nil {
		b.outcomes = map[messaging.StateKind]int{}
	}
	l.next = func() *message {
		if len(b.queue) == 0 {
			return nil
		}
		m := b.queue[0]
		b.queue, m.stored = b.queue[1:], false
		return m
	}
	l.onOutcome = func(m *message, outcome messaging.DeliveryState) {
		b.outcomes[outcome.Kind]++
		if outcome.Kind == messaging.StateAccepted {
			m.deleted = true
			return
		}
		b.run.requeued++
		m.requeues++
		if outcome.Kind != messaging.StateReleased {
			m.retries++
		}
		m.stored = true
		b.run.after(requeueDelay, func() {
			at, _ := slices.BinarySearchFunc(b.queue, m, func(x, y *message) int { return x.number - y.number })
			b.queue = slices.Insert(b.queue, at, m)
			b.wake.Broadcast()
		})
	}
	l.onChange = func() {
		if l.ended {
			for _, m := range l.unsettled {
				l.onOutcome(m, messaging.Modified(true, false, nil))
			}
			clear(l.unsettled)
		}
	}
}

// drainLikeArtemis has a consumer take its time over a drain. Artemis could strand a message that is handed back meanwhile.
func (b *broker) drainLikeArtemis(l *link) {
	const drainTime = 50 * time.Millisecond
	var due time.Time
	l.answersDrain = func() bool {
		if due.IsZero() {
			due = time.Now().Add(drainTime)
			b.run.after(drainTime, b.wake.Broadcast)
		}
		if time.Now().Before(due) {
			return false
		}
		due = time.Time{}
		return true
	}
	requeue := l.onOutcome
	l.onOutcome = func(m *message, outcome messaging.DeliveryState) {
		handedBack := outcome.Kind == messaging.StateReleased || outcome.Kind == messaging.StateModified
		if handedBack && l.drain && l.credit() > 0 && !l.ended {
			b.run.violation("handed back to Artemis during a drain", "%v", m)
		}
		requeue(m, outcome)
	}
}
