package links

import (
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A subscription has to be in force wherever its client's later messages arrive, or an answer to them could
// miss it. So these messages wait in stage one until the routers that they go to have confirmed the
// subscription. Nothing is asked before the client sends, and then only about the addresses that it sends to.

const (
	// fenceTime is for how long a subscription is new. After that it counts as in force everywhere, so it
	// bounds every wait.
	fenceTime = 3 * time.Second

	// Beyond maxFenceAddresses after one subscription, or for a name over maxFenceName bytes, one
	// confirmation is asked of all routers.
	maxFenceAddresses = 64
	maxFenceName      = 1024

	// maxWithheldBytes bounds the messages that wait on the departed links of a connection. Others go at once.
	maxWithheldBytes = 16 << 20
)

// A Confirmer finds out when the subscriptions that its router has now are in force wherever messages to an
// address arrive; everywhere, if the address is empty.
type Confirmer interface {
	// Confirm returns false if they are already. Otherwise done is called later, under any locks, or never.
	// Anonymous says that a message has named the address, and not its link.
	Confirm(to string, anonymous bool, done func()) (waits bool)
}

// A fence is what a connection knows of its latest subscription. It is guarded by the connection's lock.
type fence struct {
	confirmer Confirmer
	until     int64 // clock.Now at which the subscription is no longer new; 0 if it is not
	asked     map[fenceKey]*confirmation
	withheld  int64 // bytes
}

type fenceKey struct {
	to        string
	anonymous bool
}

// A confirmation is what messages to one address wait for.
type confirmation struct {
	ended   bool
	waiters []fenced
}

// What is fenced goes on when a confirmation has ended.
type fenced interface{ confirmed() }

func (c *confirmation) pending() bool { return c != nil && !c.ended }

// Subscribed tells that the peer has got a new subscription. It is called under the lock of c.
func (p *Peer) Subscribed(c *transport.Conn, by Confirmer) {
	if p.fence == nil {
		p.fence = new(fence)
	}
	p.fence.confirmer, p.fence.until, p.fence.asked = by, c.Now+int64(fenceTime), nil
}

// active reports whether messages may have to wait. F may be nil.
func (f *fence) active() bool { return f != nil && f.until != 0 }

// await returns what a message to this address has to wait for, and has w told of its end; nil for nothing.
func (f *fence) await(conn *transport.Conn, key fenceKey, w fenced) *confirmation {
	if all := f.asked[fenceKey{}]; conn.Now >= f.until || all != nil && all.ended {
		f.until, f.asked = 0, nil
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
	if !slices.Contains(c.waiters, w) {
		c.waiters = append(c.waiters, w)
	}
	return c
}

// ask begins a confirmation. The answer fires its timer early, so that it ends in one way, and under no
// lock of whoever has answered.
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
	c.ended, c.waiters = true, nil
	for _, w := range waiters {
		w.confirmed()
	}
}

// awaitConfirmation notes in the first frame of a message what that has to wait for.
func (r *Receiver) awaitConfirmation(first *waitingFrame) {
	key := fenceKey{r.info.Address, r.anonymous}
	if r.anonymous {
		key.to = first.to(r.peer)
	}
	first.awaits = r.peer.fence.await(r.Conn(), key, r)
}

// to is the address that the first frame of a message names; empty if the frame leaves that in doubt.
func (f *waitingFrame) to(p *Peer) string {
	b := f.payload.Bytes()
	env, err := messaging.Scan(b, messaging.SectionProperties)
	if f.format != 0 || err != nil || env.Properties.Len() == 0 || p.Believe != BelieveNone && env.MessageAnnotations.Len() > 0 {
		return ""
	}
	to, _, _ := messaging.PropertiesTo(env.Properties.Of(b))
	return string(to)
}

// confirmed implements fenced.
func (r *Receiver) confirmed() {
	if !r.gone {
		r.resume()
		r.Relieve()
	}
}

// A departure is a link that has ended while its messages waited for confirmations. They have left stage one, and
// stay in its batch. Its address is told of the end behind them.
type departure struct {
	r       *Receiver
	pending int // confirmations
	bytes   int64
}

// withhold keeps the messages of a link that ends from being forwarded, if they still have to wait.
func (r *Receiver) withhold() {
	f := r.peer.fence
	if f == nil || f.withheld+r.backlog.Bytes() > maxWithheldBytes || r.holder().Pool().Short() {
		return
	}
	d := &departure{r: r, bytes: r.backlog.Bytes()}
	for i := range r.backlog.Frames() {
		if c := r.backlog.Frames()[i].awaits; c.pending() {
			if at := slices.Index(c.waiters, fenced(r)); at >= 0 {
				c.waiters[at] = d
				d.pending++
			}
		}
	}
	if r.withheld = d.pending > 0; r.withheld {
		f.withheld += d.bytes
	}
}

// confirmed implements fenced.
func (d *departure) confirmed() {
	if d.pending--; d.pending == 0 {
		d.r.peer.fence.withheld -= d.bytes
		d.r.withheld = false
		d.r.EndBatch()
		d.r.leave()
	}
}
