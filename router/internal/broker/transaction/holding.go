package transaction

import (
	"fmt"
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// A holding is the Work of one transaction on plain links: messages that the client has sent, and outcomes that it has given.
// The commit forwards the messages, and applies the outcomes only when receivers have accepted those. So a message that is
// moved from one address to another is never without an owner.
//
// The commit does not wait for the outcomes of replies. A requester may not accept a reply before its request has been
// accepted, and both would wait for each other.
type holding struct {
	plain *Plain
	x     *Transaction
	conn  *transport.Conn
	phase phase
	bytes int64 // its part of Plain.bytes

	outboxes []*outbox
	byTarget map[target]*outbox
	outcomes []heldOutcome

	jobs    map[*links.Sender]heldJob // the first of each link, at queues with a timeout
	timeout time.Duration             // for collecting: that of the listener, or a longer one of those queues

	required        map[target]Receivers // receivers.go
	awaitsReceivers bool                 // the discharge does

	timer    transport.Timer
	deadline int64               // by clock.Now
	done     func(reason string) // while the phase is committing
	problem  string              // the first message that has failed for good
	deferred bool                // EndBatch will be called
}

// A phase says how far a holding has got. It only goes forward, and each phase may be followed by ended.
type phase uint8

const (
	collecting phase = iota // until the discharge
	prepared                // the outboxes are attached, and the coordinator decides
	committing              // the client waits while messages are forwarded
	lingering               // nobody waits any more, and some messages have no outcome yet
	ended                   // everything has been given back
)

// A target tells the outboxes of a transaction apart. Clients such as JmsTemplate use a new link for each message.
type target struct {
	address, key string
	topic        bool // a JMS topic needs no receiver, unlike the queue of the same name
}

func targetOf(link links.Info) target {
	return target{link.Address, link.Key, slices.Contains(link.Capabilities, "topic")}
}

type heldOutcome struct {
	copy    links.HeldCopy
	outcome messaging.DeliveryState
}

// retryInterval is how often a commit offers released messages again at most, and looks for memory.
const retryInterval = 50 * time.Millisecond

// hold returns the holding of a transaction that has not been discharged.
func (p *Plain) hold(x *Transaction, conn *transport.Conn) *holding {
	if x.holding.open() {
		return x.holding
	}
	h := &holding{plain: p, x: x, conn: conn, timeout: p.limits.Timeout}
	h.progressed()
	h.timer.Set(conn, p.limits.Timeout, h.tick)
	x.holding, x.work = h, append(x.work, h)
	return h
}

// open reports whether h, which may be nil, takes more work.
func (h *holding) open() bool { return h != nil && h.phase == collecting }

func (h *holding) progressed() { h.deadline = h.conn.Now + int64(h.plain.limits.Timeout) }

func (h *holding) charge(n int64) {
	h.bytes += n
	h.plain.bytes += n
	h.conn.Holder().Reserve(n)
}

// grow charges n bytes more, or fails the transaction if there is no room for them. It reports whether h is still open.
func (h *holding) grow(n int64) bool {
	if !h.open() {
		return false
	}
	limit := h.plain.limit(h.conn)
	if h.plain.bytes+n <= limit {
		h.charge(n)
		return true
	}
	setting := "maxTransactionBytes of the listener"
	if limit < h.plain.limits.Bytes {
		setting = "the router's memoryLimit"
	}
	h.fail(fmt.Sprintf("the transactions of the connection exceeded the %d bytes that the router holds for them; commit more often, or raise %s", limit, setting))
	return false
}

// fail fails the transaction, and undoes h also if that had failed before.
func (h *holding) fail(reason string) {
	h.x.Fail(reason)
	h.x.undo()
}

// reserve is grow for a part of m.
func (h *holding) reserve(m *message, n int64) bool {
	if !h.grow(n) {
		m.frames = nil
		return false
	}
	m.cost += n
	return true
}

// send holds a complete message.
func (h *holding) send(link links.Info, m *message) {
	to := targetOf(link)
	o := h.byTarget[to]
	if o == nil {
		if !h.grow(outboxCost + 2*int64(len(link.Address))) {
			return
		}
		if h.byTarget == nil {
			h.byTarget = make(map[target]*outbox)
		}
		o = &outbox{holding: h, info: link}
		h.byTarget[to], h.outboxes = o, append(h.outboxes, o)
	}
	o.add(m)
}

// retire holds an outcome, which is borrowed.
func (h *holding) retire(s *links.Sender, c links.HeldCopy, outcome messaging.DeliveryState) {
	if _, has := h.jobs[s]; !has {
		h.noteJob(s, c.JobTimeout())
	}
	h.outcomes = append(h.outcomes, heldOutcome{c, outcome.Clone()})
	h.grow(outcomeCost + int64(len(outcome.Raw)))
}

type heldJob struct {
	since   int64
	timeout time.Duration // of its queue
}

func (h *holding) noteJob(s *links.Sender, timeout time.Duration) {
	if timeout == 0 {
		return
	}
	if h.jobs == nil {
		h.jobs = make(map[*links.Sender]heldJob)
	}
	h.jobs[s] = heldJob{h.conn.Now, timeout}
	if timeout > h.timeout {
		h.timeout, h.deadline = timeout, h.conn.Now+int64(timeout)
	}
}

// firstJob returns the first job of s, unless the client has discharged the transaction. H may be nil.
func (h *holding) firstJob(s *links.Sender) (job heldJob, has bool) {
	if h != nil && h.x.state <= failed {
		job, has = h.jobs[s]
	}
	return job, has
}

// Prepare implements Work.
func (h *holding) Prepare() string {
	for _, o := range h.outboxes {
		if reason := o.attach(); reason != "" {
			return reason
		}
	}
	if reason, _ := h.missingReceiver(); reason != "" {
		return reason
	}
	h.phase = prepared
	h.progressed()
	return ""
}

// Commit implements Work.
func (h *holding) Commit(done func(reason string)) {
	if h.phase != prepared {
		done(h.problem)
		return
	}
	h.done = done
	h.forward(committing)
}

func (h *holding) forward(next phase) {
	if h.plain.sending == nil {
		h.plain.sending = make(map[*holding]struct{})
	}
	h.plain.sending[h] = struct{}{}
	h.phase = next
	h.progressed()
	h.timer.Set(h.conn, retryInterval, h.tick)
	if h.EndBatch(); h.plain.closed {
		h.outlastClient()
	}
}

// leftoverBytes is how much the departed connections of one user may leave to be delivered again.
const leftoverBytes = 16 << 20

// outlastClient goes on without the client. A local commit that has not returned ends here.
func (h *holding) outlastClient() {
	if h.phase == committing && !h.x.id.Local() {
		h.conclude(clientGone)
	}
	user := h.plain.addresses.Leftovers()
	if h.phase != lingering || user.SetBacklog(h, float64(h.bytes)/leftoverBytes, h.conn) {
		h.Abandon()
		return
	}
	user.Adopt(h, h.conn)
}

// Abandon implements leftover.Orphan.
func (h *holding) Abandon() { h.finish(clientGone) }

// Recount implements leftover.Backlog. The share of a holding stands until that ends.
func (*holding) Recount() {}

// Rollback implements Work. If the broker may have committed, at least once means that the messages go on and the outcomes do not.
func (h *holding) Rollback() {
	switch {
	case h.phase == prepared && h.x.inDoubt:
		h.settle(false)
		h.forward(lingering)
	case h.phase <= prepared:
		h.finish("")
	}
}

// settle applies the outcomes, or has their messages delivered again.
func (h *holding) settle(apply bool) {
	outcomes := h.outcomes
	h.outcomes = nil
	for _, o := range outcomes {
		if apply {
			o.copy.Settle(o.outcome)
		} else {
			o.copy.Settle(deliveryFailed)
		}
	}
}

// wake has EndBatch called, outside of the calls of links.
func (h *holding) wake() {
	if !h.deferred && h.forwarding() {
		h.deferred = true
		h.conn.Defer(h)
	}
}

func (h *holding) forwarding() bool { return h.phase == committing || h.phase == lingering }

// EndBatch implements transport.Batcher: it forwards what the addresses take, and ends the commit when that is done.
func (h *holding) EndBatch() {
	if h.deferred = false; !h.forwarding() {
		return
	}
	awaited, left := false, 0
	for _, o := range h.outboxes {
		if h.problem != "" && h.x.id.Local() {
			h.finish(h.problem)
			return
		}
		o.feed()
		awaited, left = awaited || o.awaited(), left+o.left
	}
	if h.phase == committing && !awaited {
		h.conclude(h.problem)
	}
	// What nobody waits for must leave room for the next transactions.
	if h.phase == lingering && (left == 0 || h.plain.bytes > h.plain.limit(h.conn)/4) {
		h.finish("")
	}
}

// conclude ends the commit for the client.
func (h *holding) conclude(reason string) {
	h.phase = lingering
	h.settle(reason == "")
	h.done(reason)
}

// finish gives everything back. Messages that have not been forwarded are dropped, unless their transaction is committed.
func (h *holding) finish(reason string) {
	was := h.phase
	if was == ended {
		return
	}
	h.phase = ended
	for _, o := range h.outboxes {
		o.detach(was == lingering || was == committing && !h.x.id.Local())
	}
	h.outboxes, h.byTarget = nil, nil
	h.closeReceivers()
	h.settle(false)
	h.timer.Stop()
	h.charge(-h.bytes)
	if delete(h.plain.sending, h); h.plain.closed {
		user := h.plain.addresses.Leftovers()
		user.SetBacklog(h, 0, h.conn)
		user.Disown(h)
	}
	if was == committing {
		h.done(reason)
	}
}

// tick is called by the timer.
func (h *holding) tick() {
	timeout, left := h.plain.limits.Timeout, time.Duration(h.deadline-h.conn.Now)
	switch {
	case h.phase == ended:
	case left > 0 && h.forwarding():
		h.timer.Set(h.conn, min(left, h.retry()), h.tick)
		h.wake()
	case left > 0:
		h.timer.Set(h.conn, min(left, timeout), h.tick) // Prepare may bring the deadline forward
	case h.phase == collecting && h.timeout > timeout:
		h.fail(fmt.Sprintf("it was not committed within %v of its first job; commit sooner, or raise unsettledTimeoutSeconds of the address", h.timeout))
	case h.phase == collecting:
		h.fail(fmt.Sprintf("it was not committed within %v of its first message; commit sooner, or raise transactionTimeoutSeconds of the listener", timeout))
	case h.phase == prepared:
		if len(h.outcomes) > 0 { // the messages still wait for the answer, or for the end of the coordinator link
			h.problem = fmt.Sprintf("the answer to the commit took more than %v, so the router has offered the accepted messages again", timeout)
			h.settle(false)
		}
	default:
		h.finish(fmt.Sprintf("no receiver of %s accepted a message for %v; start one, or raise transactionTimeoutSeconds of the listener", h.stalled(), timeout))
	}
}

// retry has released messages offered again, and returns when to do that next: later, the longer nothing has been accepted.
func (h *holding) retry() time.Duration {
	for _, o := range h.outboxes {
		o.retry()
	}
	idle := h.plain.limits.Timeout - time.Duration(h.deadline-h.conn.Now)
	return min(max(idle/4, retryInterval), time.Second)
}

// stalled names the first address that the commit waits for.
func (h *holding) stalled() string {
	for _, o := range h.outboxes {
		if o.awaited() {
			return o.describe(o.oldest())
		}
	}
	return "a reply address"
}
