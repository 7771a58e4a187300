package guarantees

import (
	"bytes"
	"fmt"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
)

// A sender is a client that sends its backlog as fast as credit allows. It never resends.
type sender struct {
	*link
	size      int         // of message bodies
	backlog   []*template // of each message still to be sent
	sent      int         // complete messages
	autoClose bool        // close right behind the last frame of the backlog
}

// sender attaches a sender. With an empty address the link is anonymous.
func (r *run) sender(at site, address string) *sender {
	a := amqptest.Sending(fmt.Sprintf("sender%d@%s", len(r.senders), at.router.ID), 0, r.target(address))
	return r.senderOn(r.attach(at, a))
}

func (r *run) senderOn(l *link) *sender {
	s := &sender{link: l, size: r.size.bytes}
	s.next = func() *message {
		if len(s.backlog) == 0 {
			return nil
		}
		m := &message{number: len(r.messages) + 1, template: s.backlog[0], sender: s, sentAt: time.Now()}
		s.backlog = s.backlog[1:]
		r.messages = append(r.messages, m)
		return m
	}
	s.onSent = func(m *message) {
		m.complete = true
		s.sent++
		if s.autoClose && len(s.backlog) == 0 {
			s.close()
		}
	}
	s.onOutcome = func(m *message, outcome messaging.DeliveryState) {
		m.hasOutcome, m.outcome, m.outcomeRaw, m.outcomeAt = true, outcome.Kind, bytes.Clone(outcome.Raw), time.Now()
	}
	r.senders = append(r.senders, s)
	return s
}

// readySender attaches a sender and waits for its first credit.
func (r *run) readySender(at site, address string) *sender {
	r.Helper()
	s := r.sender(at, address)
	r.await(timeout, "credit for "+s.conn.name, func() bool { return s.credit() > 0 })
	return s
}

// send adds n messages to the backlog.
func (s *sender) send(n int) { s.sendWith(n, nil) }

// sendWith is send for messages with a header or properties.
func (s *sender) sendWith(n int, sections *messaging.Message) {
	s.enqueue(n, newTemplate(sections, s.size))
}

func (s *sender) enqueue(n int, t *template) {
	for range n {
		s.backlog = append(s.backlog, t)
	}
	s.conn.wake.Broadcast()
}

// anonymous reports whether the link has no address of its own.
func (s *sender) anonymous() bool { return s.target == nil || s.target.Address == "" }

// waiting reports whether the sender is in mid-message or expects an outcome.
func (s *sender) waiting() bool { return s.open() && (s.current != nil || len(s.unsettled) > 0) }

func withPriority(priority uint8) *messaging.Message {
	return &messaging.Message{Header: &messaging.Header{Priority: priority, HasPriority: true}}
}

// share counts the sender's messages in a list.
func (s *sender) share(messages []*message) (n int) {
	for _, m := range messages {
		if m.sender == s {
			n++
		}
	}
	return n
}
