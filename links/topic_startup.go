package links

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"

	"sluice/amqp/messaging"
)

// A router that has just started does not know the subscriptions at other routers yet. While it is learning them, which takes a few
// round trips, its messages to topics wait. A connection that opens during the start-up therefore has a fence (topic_fence.go) from
// the beginning. At other times the router publishes, and keeps the messages (topic_reserve.go).

// A StartupState says whether messages to topics have to wait. A router may go back and forth between the first three states.
type StartupState uint32

const (
	// Learning means that a neighbour is about to report its subscriptions. Messages wait only in this state.
	Learning StartupState = iota
	// Expecting means that another router may still connect.
	Expecting
	// Offline means that no other router can be reached at the moment.
	Offline
	// StartupOver is the final state.
	StartupOver
)

// A Startup holds the StartupState of a router, which is Learning at first. It is safe for concurrent use. Its owner must
// set StartupOver after a bounded time, because the waiting messages have no timer of their own.
type Startup struct {
	state atomic.Uint32

	mu      mutex[Startup] // guards waiters and changes of state
	waiters []startupWaiter
}

type startupWaiter struct {
	untilOver bool
	done      func()
}

func (w startupWaiter) waitsIn(s StartupState) bool {
	return s == Learning || (w.untilOver && s != StartupOver)
}

// Over reports whether the state is StartupOver. A nil s is over.
func (s *Startup) Over() bool { return s == nil || StartupState(s.state.Load()) == StartupOver }

// Set changes the state, and ends the waits that the new state does not require. It does nothing after StartupOver.
func (s *Startup) Set(state StartupState) {
	var released []func()
	s.mu.Lock()
	if !s.Over() {
		s.state.Store(uint32(state))
	}
	var kept []startupWaiter
	for _, w := range s.waiters {
		if w.waitsIn(state) {
			kept = append(kept, w)
		} else {
			released = append(released, w.done)
		}
	}
	s.waiters = kept
	s.mu.Unlock()
	for _, done := range released {
		done()
	}
}

// HasWaiters reports whether some message waits. A nil s is allowed.
func (s *Startup) HasWaiters() bool {
	if s.Over() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.waiters, func(w startupWaiter) bool { return !w.untilOver })
}

// Await returns false if a message need not wait now. Otherwise done is called when the wait has ended, with no lock held.
func (s *Startup) Await(done func()) (waits bool) { return s.await(startupWaiter{done: done}) }

// AwaitEnd is like Await, but waits for StartupOver.
func (s *Startup) AwaitEnd(done func()) (waits bool) {
	return s.await(startupWaiter{untilOver: true, done: done})
}

func (s *Startup) await(w startupWaiter) (waits bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waits = w.waitsIn(StartupState(s.state.Load()))
	if waits {
		s.waiters = append(s.waiters, w)
	}
	return waits
}

// A TopicTest reports whether a message is for a topic. The argument anonymous says that the address comes from the message
// rather than from its link's target, and jms says that the sender has marked the address as a JMS topic.
type TopicTest func(to string, phase byte, anonymous, jms bool) bool

// A startupFence is the part of a fence that waits for the router's start-up.
type startupFence struct {
	*Startup
	isTopic TopicTest
	latest  *confirmation // the latest wait; nil if there was none
}

// AwaitStartup makes the peer's messages to topics wait as s requires. It is called before the peer's first link attaches.
func (p *Peer) AwaitStartup(s *Startup, isTopic TopicTest) {
	p.fence = &fence{startup: &startupFence{Startup: s, isTopic: isTopic}}
}

// awaitStartup stores in the first frame of a message the wait for the router's start-up, if the message has to wait.
func (r *Receiver) awaitStartup(first *waitingFrame) {
	f := r.peer.fence.startup
	if f.Over() {
		r.peer.fence.startup = nil
		return
	}
	if !r.publishes(first, f.isTopic) {
		return
	}
	if !f.latest.pending() {
		c, conn := new(confirmation), r.Conn()
		if !f.Await(func() { conn.After(0, c.end) }) {
			return
		}
		f.latest = c
	}
	f.latest.notify(r)
	first.startup = f.latest
}

// publishes reports whether the message that begins with the frame first is for a topic. Where the frame alone does not decide that,
// the answer is true.
func (r *Receiver) publishes(first *waitingFrame, isTopic TopicTest) bool {
	if !r.anonymous {
		return isTopic(r.info.Address, r.phase, false, slices.Contains(r.info.Capabilities, CapTopic))
	}
	var env messaging.Envelope
	var err error
	b := first.payload.Bytes()
	if first.format == 0 {
		env, err = messaging.Scan(b, messaging.SectionProperties)
	}
	incomplete := first.more && errors.Is(err, messaging.ErrIncomplete)
	annotations := env.MessageAnnotations.Of(b)
	to, _, _ := messaging.PropertiesTo(env.Properties.Of(b))
	if r.peer.Believe != BelieveNone && bytes.Contains(annotations, []byte(keyTo)) {
		entry := routerEntry(annotations, keyTo)
		to, _ = entry.String() // nil if it cannot be read
		incomplete = to == nil
	}
	return incomplete || (len(to) > 0 && isTopic(string(to), r.phase, true, JMSDestinationIn(annotations) == CapTopic))
}
