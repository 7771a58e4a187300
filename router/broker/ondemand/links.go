package ondemand

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/broker/routes"
	"sluice/router/broker/transaction"
	"sluice/router/forward"
	"sluice/router/forward/leftover"
	"sluice/router/forward/pending"
	"sluice/router/forward/table"
)

const (
	// MaxLinks is the maximum number of links that are open for one connection. If it sends to more addresses, they take
	// turns.
	MaxLinks = 128
	// IdleTime is how long a link stays open without a message.
	IdleTime = 30 * time.Second

	// attachTimeout is how long the next hop may take to answer. It is longer than a router waits for its own next hop.
	attachTimeout = 35 * time.Second
	// maxPlain is the maximum number of addresses for which a connection remembers that the network has no link route. Above
	// the same number of shared targets, the idle ones are ended.
	maxPlain = 4096
	// recheckTime is the age at which the answer "no link route" is checked again. Messages do not wait for the new answer.
	recheckTime = 2 * time.Second

	sweepInterval = time.Second
)

// Options are the parts and settings of the router that the links of a connection use.
type Options struct {
	Routes    *routes.Table
	Client    *routes.Client
	Table     *table.Table
	Treatment func(address.Address) forward.Treatment
	Budgets   links.Budgets
	User      leftover.Account
	// Refused logs a link that could not be opened.
	Refused func(*frames.Attach, *amqp.Error)
	// Failed logs a link that the broker has ended with an error.
	Failed func(to string, why *amqp.Error)
	// Lost logs messages that are dropped without their sender's knowledge.
	Lost func(to string, n int, why string)
	// Timeout is how long a discharge waits for the rest of a message.
	Timeout time.Duration
	// Hold is transaction.Plain.Hold: it keeps a complete message until the commit, and returns the state for its sender.
	Hold func(r *links.Receiver, state messaging.DeliveryState, message []byte) messaging.DeliveryState
}

// Links are the on-demand links of one client connection.
type Links struct {
	Options
	conn    *transport.Conn         // nil before the first forwarder has a link
	senders map[*forwarder]struct{} // the forwarders that have an incoming link

	offersDelay bool // an anonymous link has offered delayed delivery

	targets map[key]*target
	finding int       // number of targets in the state finding
	plain   int       // number of targets in the state plain
	shared  int       // number of targets in the state shared
	linked  []*target // the targets that count towards MaxLinks
	queue   []*target // the targets that wait for their turn to have a link

	parts    map[*transaction.Transaction]*part
	postings int                     // number of postings whose end has not been reported
	unsorted int                     // number of postings that have not reached their target
	ended    atomic.Pointer[posting] // stack of ended postings, for reportEnded

	timer     transport.Timer // runs while there are targets or postings
	posted    atomic.Bool     // wake has posted a call of HandlePost
	reviewing bool
	lost      *amqp.Error // the error that closes the connection after an outcome was withheld; else nil
	closed    func()      // the callback of Close; nil until the connection has closed
	closedAt  int64       // when Close was called, by clock.Now
}

// A key identifies a target. The address alone does not, because a broker may have a queue and a topic of the same name.
type key struct {
	to          string
	topic       bool
	shared      bool                // the target is for a waypoint or auto-link, not a link route (shared.go)
	coordinator *transport.Endpoint // the client's coordinator link; nil for messages outside of transactions
}

// New returns the links of a connection, which has none yet.
func New(o Options) *Links { return &Links{Options: o, senders: make(map[*forwarder]struct{})} }

// Close records that the connection has ended. Done is called when the connection's last message has left. C may be nil.
func (c *Links) Close(done func()) {
	if c == nil {
		done()
		return
	}
	c.closed, c.closedAt = done, clock.Now()
	if len(c.targets) > 0 {
		c.User.Adopt(c, c.conn)
	}
	c.review()
}

// mayTake is a cheap check of whether take has to look at d, which must not be a posting.
func (c *Links) mayTake(d *links.Delivery) bool {
	return d.Phase() == address.PhaseDefault && (c.finding > 0 || c.Routes.MayRoute(string(d.To())))
}

// take gives a message to its target. It returns false, and leaves d to the caller, if there is no link route for it.
func (c *Links) take(from *forwarder, d *links.Delivery, capability string) bool {
	k, p := key{to: cmp.Or(from.waypoint, string(d.To())), topic: capability == links.CapTopic || capability == links.CapTemporaryTopic}, postingOf(d)
	if p != nil {
		p.sort()
		k.coordinator = p.txn.Link()
	}
	t := c.targets[k]
	if p == nil && (t == nil || t.state != finding) && !c.Routes.MayRoute(k.to) {
		return false
	}
	if t == nil {
		t = c.newTarget(k)
	}
	return t.take(from, d, capability)
}

func (c *Links) newTarget(k key) *target {
	t := &target{of: c, key: k, state: unused}
	t.parked = pending.Queue{
		Address: k.to, Reason: pending.BrokerAway, Drops: &c.Table.Past, IgnorePriority: true,
	}
	if c.targets == nil {
		c.targets = make(map[key]*target)
	}
	c.targets[k] = t
	c.startTimer()
	return t
}

// wake schedules a call of HandlePost, and thus of review. It may be called under any locks.
func (c *Links) wake() {
	if !c.posted.Swap(true) {
		c.conn.Post(transport.Post{To: c})
		c.conn.Wake(nil)
	}
}

// HandlePost implements transport.PostHandler.
func (c *Links) HandlePost(*transport.Post) {
	c.posted.Store(false)
	if c.lost != nil && c.conn.Opened() {
		links.ExpectReconnect(c.conn)
		c.conn.Close(c.lost)
	}
	c.reportEnded()
	c.review()
}

// review ends the links that have drained, and opens links for queued targets as far as MaxLinks allows. After the
// connection has closed, it calls the callback of Close once no target has work left.
func (c *Links) review() {
	if c.reviewing {
		c.wake()
		return
	}
	c.reviewing = true
	leaving := c.closed != nil && len(c.senders) == 0
	if (leaving && c.shared > 0) || c.shared > maxPlain {
		c.endShared()
	}
	for _, t := range slices.Clone(c.linked) {
		if leaving && t.state == open {
			t.step(retired)
		}
		if t.state == draining && t.idle() {
			t.end()
		}
	}
	for len(c.queue) > 0 && (len(c.linked) < MaxLinks || c.makeRoom()) {
		t := c.queue[0]
		c.queue = slices.Delete(c.queue, 0, 1)
		t.attach()
	}
	c.reviewing = false
	if leaving && len(c.targets) == c.plain {
		clear(c.targets)
		c.plain = 0
		c.User.Disown(c)
		c.closed()
	}
	c.stopTimerIfIdle()
}

// makeRoom closes the idle link that was used least recently, and reports whether there was one. If all links are busy, it
// starts draining all of them, so that each ends as it becomes idle. Draining just one would not do: a link whose broker
// gives no credit would keep the next address waiting.
func (c *Links) makeRoom() bool {
	var oldest *target
	for _, t := range c.linked {
		if t.state == open && (oldest == nil || t.usedAt < oldest.usedAt) && t.idle() {
			oldest = t
		}
	}
	if oldest != nil {
		oldest.end()
		return true
	}
	for _, t := range slices.Clone(c.linked) {
		if t.state == open {
			t.step(retired)
		}
	}
	return false
}

func (c *Links) startTimer() {
	if !c.timer.Running() {
		c.timer.Set(c.conn, sweepInterval, c.sweep)
	}
}

func (c *Links) stopTimerIfIdle() {
	if len(c.targets)+c.postings == 0 {
		c.timer.Stop()
		c.targets = nil
	}
}

// sweep runs every sweepInterval. It applies the timeouts of postings and targets, and recalls void postings.
func (c *Links) sweep() {
	c.startTimer()
	for f := range c.senders {
		f.endOverdue(c.conn.Now)
	}
	for _, t := range c.targets {
		t.recallVoid()
		t.expire(c.conn.Now)
	}
	c.review()
}
