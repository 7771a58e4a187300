package links

import (
	"time"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// This file keeps a client's messages from overtaking its own new subscription. A client may subscribe and then send a
// request whose answer is published to that subscription. If the request reached a router that did not know the subscription
// yet, the answer would be lost.
//
// For fenceTime after a subscription, the connection therefore has a fence: a new message waits unprocessed in its link's
// backlog until the routers that it goes to have confirmed the subscription. No confirmation is requested before the client
// sends, and then only for the addresses that it sends to. If the link ends in the meantime, its messages go on waiting in a
// detachedLink, as far as memory allows. Messages that a transaction holds until its commit do not enter the backlog, and so
// do not wait here.
//
// The fence also keeps messages to topics waiting just after the router's start (topic_startup.go).
//
// All state in this file is guarded by the lock of the client's connection.

const (
	// fenceTime is how long a subscription counts as new. After that it is assumed to be in force everywhere, so this time
	// limits every wait.
	fenceTime = 3 * time.Second

	// A single confirmation by all routers is requested instead of one for each address if the client sends to more than
	// maxFenceAddresses addresses after one subscription, or to a name longer than maxFenceName bytes.
	maxFenceAddresses = 64
	maxFenceName      = 1024

	// maxWithheldBytes limits the bytes that wait for confirmations on the ended links of one connection. The messages of a
	// link that would exceed it are forwarded at once.
	maxWithheldBytes = 16 << 20
)

// A Confirmer finds out when the current subscriptions of its router are in force at all routers where messages to an
// address arrive. An empty address stands for all routers.
type Confirmer interface {
	// Confirm returns false if the subscriptions are in force already. Otherwise done is called later, under any locks, or
	// is never called. The argument anonymous says that the address comes from a message rather than from its link's target.
	Confirm(to string, anonymous bool, done func()) (waits bool)
}

// A fence holds the confirmations that a connection has requested since its latest subscription.
type fence struct {
	confirmer Confirmer
	until     int64                      // clock.Now at which the subscription is no longer new; 0 if the fence is inactive
	asked     map[fenceKey]*confirmation // the confirmations requested so far, pending or ended
	withheld  int64                      // bytes that wait on ended links
	startup   *startupFence              // nil once the router's start-up is over
}

// A fenceKey holds the arguments of Confirmer.Confirm. The zero value stands for the confirmation by all routers.
type fenceKey struct {
	to        string
	anonymous bool
}

// A confirmation is one request to the Confirmer, for which the messages to an address wait, or one wait for the Startup.
type confirmation struct {
	ended   bool // the messages need wait no longer
	waiters []confirmationWaiter
	index   map[confirmationWaiter]int // into waiters
}

// A confirmationWaiter is notified when a confirmation that it waits for has ended.
type confirmationWaiter interface{ confirmed() }

func (c *confirmation) pending() bool { return c != nil && !c.ended }

// notify registers w to be notified of the end of c.
func (c *confirmation) notify(w confirmationWaiter) {
	if _, known := c.index[w]; known {
		return
	}
	if c.index == nil {
		c.index = make(map[confirmationWaiter]int)
	}
	c.index[w] = len(c.waiters)
	c.waiters = append(c.waiters, w)
}

// Subscribed records that the peer has made a new subscription. It starts a new fence, in which earlier confirmations do not
// count. The caller holds the lock of c, the peer's connection.
func (p *Peer) Subscribed(c *transport.Conn, confirmer Confirmer) {
	if p.fence == nil {
		p.fence = new(fence)
	}
	p.fence.confirmer = confirmer
	p.fence.until = c.Now + int64(fenceTime)
	p.fence.asked = nil
}

// active reports whether new messages may have to wait. A nil f is allowed.
func (f *fence) active() bool { return f != nil && (f.until != 0 || f.startup != nil) }

// await returns the confirmation for which a message to key has to wait, requesting it if necessary, and registers w to be
// notified of its end. It returns nil if the message need not wait.
func (f *fence) await(conn *transport.Conn, key fenceKey, w confirmationWaiter) *confirmation {
	if all := f.asked[fenceKey{}]; conn.Now >= f.until || (all != nil && all.ended) {
		f.until = 0
		f.asked = nil
		return nil
	}
	c := f.asked[key]
	if c == nil && (key.to == "" || len(key.to) > maxFenceName || len(f.asked) >= maxFenceAddresses) {
		key = fenceKey{}
		c = f.asked[key]
	}
	if c == nil {
		c = f.ask(conn, key)
	}
	if c.ended {
		return nil
	}
	c.notify(w)
	return c
}

// ask requests a confirmation, with a timer that ends it when the fence expires. The answer only makes that timer fire
// early. A confirmation that has to be awaited thus always ends in the timer's function, under the connection's lock and
// under none of the locks that the answering code holds.
func (f *fence) ask(conn *transport.Conn, key fenceKey) *confirmation {
	c := new(confirmation)
	timer := conn.After(time.Duration(f.until-conn.Now), c.end)
	if !f.confirmer.Confirm(key.to, key.anonymous, func() { timer.Reset(0) }) {
		timer.Stop()
		c.ended = true
	}
	if f.asked == nil {
		f.asked = make(map[fenceKey]*confirmation)
	}
	f.asked[key] = c
	return c
}

func (c *confirmation) end(*transport.Conn) {
	waiters := c.waiters
	c.ended = true
	c.waiters, c.index = nil, nil
	for _, w := range waiters {
		w.confirmed()
	}
}

// awaitConfirmation stores in the first frame of a message the confirmations, if any, for which the message has to wait.
func (r *Receiver) awaitConfirmation(first *waitingFrame) {
	if r.peer.fence.startup != nil {
		r.awaitStartup(first)
	}
	if r.peer.fence.until == 0 {
		return
	}
	key := fenceKey{r.info.Address, r.anonymous}
	if r.anonymous {
		key.to = first.to(r.peer)
	}
	first.awaits = r.peer.fence.await(r.Conn(), key, r)
}

// to returns the address that the first frame of a message names. It returns "" if the frame alone does not determine the
// address, for example because annotations might override it.
func (f *waitingFrame) to(p *Peer) string {
	b := f.payload.Bytes()
	env, err := messaging.Scan(b, messaging.SectionProperties)
	hasProperties := f.format == 0 && err == nil && env.Properties.Len() > 0
	mayBeOverridden := p.Believe != BelieveNone && env.MessageAnnotations.Len() > 0
	if !hasProperties || mayBeOverridden {
		return ""
	}
	to, _, _ := messaging.PropertiesTo(env.Properties.Of(b))
	return string(to)
}

// confirmed implements confirmationWaiter. It resumes the link.
func (r *Receiver) confirmed() {
	if !r.gone {
		r.resume()
		r.Relieve()
	}
}

// A detachedLink stands in for an incoming link that has ended while its messages were waiting for confirmations. The
// messages have been moved from the link's backlog to its batch, which is not forwarded while Receiver.withheld is set. The
// address learns of the end of the link only after these messages.
type detachedLink struct {
	r       *Receiver
	pending int   // number of confirmations that have not ended
	bytes   int64 // the link's contribution to fence.withheld
}

// withhold is called when the link ends. If its messages still have to wait for confirmations, it keeps them from being
// forwarded, unless that would exceed maxWithheldBytes or the router is short of memory, or is about to exit.
func (r *Receiver) withhold() {
	f := r.peer.fence
	if f == nil || f.withheld+r.backlog.Bytes() > maxWithheldBytes || r.holder().Pool().Short() {
		return
	}
	d := &detachedLink{r: r, bytes: r.backlog.Bytes()}
	for i := range r.backlog.Frames() {
		frame := &r.backlog.Frames()[i]
		for _, c := range [...]*confirmation{frame.awaits, frame.startup} {
			if !c.pending() {
				continue
			}
			if at, waits := c.index[r]; waits {
				delete(c.index, r)
				c.waiters[at] = d
				d.pending++
			}
		}
	}
	r.withheld = d.pending > 0 && withheldOf(r.Conn()).add(d)
	if r.withheld {
		f.withheld += d.bytes
	}
}

// confirmed implements confirmationWaiter.
func (d *detachedLink) confirmed() {
	d.pending--
	if d.pending == 0 {
		d.release()
	}
}

// release forwards the messages and completes the end of the link, unless that has been done.
func (d *detachedLink) release() {
	r := d.r
	if !r.withheld {
		return
	}
	r.peer.fence.withheld -= d.bytes
	r.withheld = false
	r.EndBatch()
	r.leave()
	withheldOf(r.Conn()).remove(d)
}
