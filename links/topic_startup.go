package links

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// A router that has just started does not know the subscriptions at other routers yet. If it published a message then, it
// would accept a message that those subscriptions never get. A connection that opens during this time therefore has a fence
// (topic_fence.go) from the beginning, at which its messages to topics wait.

// A StartupState says which messages to topics have to wait. A router may go back and forth between the first three states.
type StartupState uint32

const (
	// HoldAll means that a neighbour is about to report its subscriptions.
	HoldAll StartupState = iota
	// HoldDurable means that a neighbour may still connect. Only messages with a durable header wait for that.
	HoldDurable
	// HoldNone means that no neighbour can be reached at the moment.
	HoldNone
	// StartupOver is the final state, in which no message waits.
	StartupOver
)

func (s StartupState) holds(durable bool) bool { return s == HoldAll || (s == HoldDurable && durable) }

// A Startup holds the StartupState of a router, which is HoldAll at first. It is safe for concurrent use. Its owner must
// set StartupOver after a bounded time, because the waiting messages have no timer of their own.
type Startup struct {
	state atomic.Uint32

	mu      mutex[Startup] // guards waiters and changes of state
	waiters []startupWaiter
}

type startupWaiter struct {
	durable bool
	done    func()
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
		if state.holds(w.durable) {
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
	return len(s.waiters) > 0
}

// Await returns false if a message that is durable, or is not, need not wait now. Otherwise done is called when the wait has
// ended, with no lock held.
func (s *Startup) Await(durable bool, done func()) (waits bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waits = StartupState(s.state.Load()).holds(durable)
	if waits {
		s.waiters = append(s.waiters, startupWaiter{durable, done})
	}
	return waits
}

// A TopicTest reports whether a message is for a topic. The argument anonymous says that the address comes from the message
// rather than from its link's target, and jms says that the sender has marked the address as a JMS topic.
type TopicTest func(to string, phase byte, anonymous, jms bool) bool

// A startupFence is the part of a fence that waits for the router's start-up.
type startupFence struct {
	*Startup
	isTopic        TopicTest
	plain, durable *confirmation // the latest wait of each kind of message; nil if there was none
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
	topic, durable := r.publishes(first, f.isTopic)
	if !topic {
		return
	}
	latest := &f.plain
	if durable {
		latest = &f.durable
	}
	if !(*latest).pending() {
		c, conn := new(confirmation), r.Conn()
		if !f.Await(durable, func() { conn.After(0, c.end) }) {
			return
		}
		*latest = c
	}
	(*latest).notify(r)
	first.startup = *latest
}

// publishes reports whether the message that begins with the frame first is for a topic, and whether it is durable. Where the
// frame alone does not decide a question, the answer is true.
func (r *Receiver) publishes(first *waitingFrame, isTopic TopicTest) (topic, durable bool) {
	var env messaging.Envelope
	var err error
	b := first.payload.Bytes()
	if first.format == 0 {
		env, err = messaging.Scan(b, messaging.SectionProperties)
	}
	incomplete := first.more && errors.Is(err, messaging.ErrIncomplete)
	durable = incomplete && env.Rest == 0
	if env.Header.Len() > 0 {
		d := encoding.NewDecoder(env.Header.Of(b))
		h, _ := messaging.DecodeHeader(&d) // a malformed message is rejected later
		durable = h.Durable
	}
	if !r.anonymous {
		return isTopic(r.info.Address, r.phase, false, slices.Contains(r.info.Capabilities, CapTopic)), durable
	}
	annotations := env.MessageAnnotations.Of(b)
	to, _, _ := messaging.PropertiesTo(env.Properties.Of(b))
	if r.peer.Believe != BelieveNone && bytes.Contains(annotations, []byte(keyTo)) {
		entry := routerEntry(annotations, keyTo)
		to, _ = entry.String() // nil if it cannot be read
		incomplete = to == nil
	}
	return incomplete || (len(to) > 0 && isTopic(string(to), r.phase, true, JMSDestinationIn(annotations) == CapTopic)), durable
}
