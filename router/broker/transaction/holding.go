package transaction

import (
	"fmt"
	"math"
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// A holding is the Work of one transaction on plain links: messages that the client has sent, and outcomes that it has
// given. The commit forwards the messages, and applies the outcomes only when receivers have accepted the messages. So a
// message that is moved from one address to another is never without an owner.
//
// The commit does not wait for the outcomes of replies. A requester may not accept a reply before its request has been
// accepted, and both would wait for each other.
type holding struct {
	plain *Plain
	x     *Transaction
	conn  *transport.Conn
	phase phase
	bytes int64 // this holding's part of Plain.bytes

	outboxes []*outbox
	byTarget map[target]*outbox
	outcomes []heldOutcome

	jobs    map[*links.Sender]heldJob // the first received message of each outgoing link
	timeout time.Duration             // limit of the phase collecting: the listener's, or a longer one of those messages' addresses
	timed   bool                      // one of those addresses has an unsettled timeout

	required        map[target]Receivers // the addresses whose receivers the commit needs (receivers.go)
	awaitsReceivers bool                 // awaitReceivers has made the discharge wait

	timer    transport.Timer
	deadline int64               // when the current phase times out, by clock.Now; or noDeadline
	done     func(reason string) // the callback of Commit; called when the phase committing ends
	problem  string              // why the commit fails; empty if nothing has failed for good
	deferred bool                // EndBatch will be called

	hasForwarded bool // it has reached the phase committing or lingering
}

// A phase is a stage in the life of a holding. It only goes forward, and each phase may be followed by ended.
type phase uint8

const (
	collecting phase = iota // until the discharge
	prepared                // the outboxes are attached, and the coordinator decides
	committing              // the client waits while messages are forwarded
	lingering               // the client no longer waits, and some messages have no outcome yet
	ended                   // all messages, outcomes and memory have been released
)

// A target identifies an outbox within a transaction. The link cannot serve as the key, because clients such as JmsTemplate
// use a new link for each message.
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

// retryInterval is the shortest interval at which a commit sends released messages again, and checks whether there is memory
// for more credit.
const retryInterval = 50 * time.Millisecond

// hold returns the holding of a transaction that has not been discharged. It creates one if there is no open holding.
func (p *Plain) hold(x *Transaction, conn *transport.Conn) *holding {
	if x.holding.open() {
		return x.holding
	}
	h := &holding{plain: p, x: x, conn: conn, timeout: p.limits.Timeout}
	h.progressed()
	h.timer.Set(conn, p.limits.Timeout, h.tick)
	x.holding = h
	x.work = append(x.work, h)
	return h
}

// open reports whether h, which may be nil, takes more work.
func (h *holding) open() bool { return h != nil && h.phase == collecting }

// progressed restarts the timeout.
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

// fail fails the transaction, and undoes h even if the transaction had already failed.
func (h *holding) fail(reason string) {
	h.x.Fail(reason)
	h.x.undo()
}

// reserve calls grow for n bytes of m. If that fails, it discards the frames of m.
func (h *holding) reserve(m *message, n int64) bool {
	if !h.grow(n) {
		m.frames = nil
		return false
	}
	m.cost += n
	return true
}

// send adds a complete message to the outbox of its target, where it waits for the commit.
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

// retire holds an outcome that the client has given, until the commit. It keeps a copy of outcome.
func (h *holding) retire(s *links.Sender, c links.HeldCopy, outcome messaging.DeliveryState) {
	if _, has := h.jobs[s]; !has {
		h.noteJob(s, c.UnsettledTimeout())
	}
	job := h.jobs[s]
	job.latest = h.conn.Now
	h.jobs[s] = job
	h.outcomes = append(h.outcomes, heldOutcome{c, outcome.Clone()})
	h.grow(outcomeCost + int64(len(outcome.Raw)))
}

// A heldJob records when a transaction first held a message from an outgoing link.
type heldJob struct {
	since   int64
	latest  int64         // when it took its latest message from that link
	timeout time.Duration // the unsettled timeout of the message's address; 0 for none
}

// noDeadline is the deadline of a transaction that may stay open for as long as its client is connected.
const noDeadline = math.MaxInt64

// noteJob records the first message from s, and gives the client time to process it. The transaction has no deadline while none
// of its received messages has an unsettled timeout. Otherwise the longest timeout applies, and at least the listener's.
func (h *holding) noteJob(s *links.Sender, timeout time.Duration) {
	if h.jobs == nil {
		h.jobs = make(map[*links.Sender]heldJob)
	}
	h.jobs[s] = heldJob{since: h.conn.Now, timeout: timeout}
	h.timed = h.timed || timeout > 0
	switch {
	case !h.timed:
		h.deadline = noDeadline
	case timeout > h.timeout, h.deadline == noDeadline:
		h.timeout = max(h.timeout, timeout)
		h.deadline = h.conn.Now + int64(h.timeout)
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
	h.phase, h.hasForwarded = next, true
	h.progressed()
	h.timer.Set(h.conn, retryInterval, h.tick)
	h.EndBatch()
	if h.plain.closed {
		h.outlastClient()
	}
}

// leftoverBytes limits the bytes of held messages that the router goes on delivering for the closed connections of one user.
const leftoverBytes = 16 << 20

// outlastClient is called for a holding that is forwarding messages when its client has gone. Forwarding goes on within the
// user's leftoverBytes. A local commit for which the client was still waiting is abandoned.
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

// Recount implements leftover.Backlog. It does nothing, because the share that a holding has reported stays the same until
// the holding ends.
func (*holding) Recount() {}

// Rollback implements Work. If the broker may have committed, the messages are forwarded but the outcomes are not applied,
// so that every message is delivered at least once.
func (h *holding) Rollback() {
	switch {
	case h.phase == prepared && h.x.inDoubt:
		h.settle(false)
		h.forward(lingering)
	case h.phase <= prepared:
		h.finish("")
	}
}

// settle applies the held outcomes if apply is set. Otherwise it settles their messages as failed, so that they can be
// delivered again.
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

// wake defers a call of EndBatch, so that it does not run inside a callback from package links.
func (h *holding) wake() {
	if !h.deferred && h.forwarding() {
		h.deferred = true
		h.conn.Defer(h)
	}
}

func (h *holding) forwarding() bool { return h.phase == committing || h.phase == lingering }

// EndBatch implements transport.Batcher: it forwards as many messages as the addresses take, and ends the commit when no
// outbox is awaited any more.
func (h *holding) EndBatch() {
	h.deferred = false
	if !h.forwarding() {
		return
	}
	awaited := false
	left := 0
	for _, o := range h.outboxes {
		if h.problem != "" && h.x.id.Local() {
			h.finish(h.problem)
			return
		}
		o.feed()
		awaited = awaited || o.awaited()
		left = left + o.left
	}
	if h.phase == committing && !awaited {
		h.conclude(h.problem)
	}
	// Messages for which the client no longer waits must leave room for the next transactions.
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

// finish ends the holding and releases its resources. Messages that have not been forwarded get a last attempt if the
// holding was lingering or the broker has committed, and are dropped otherwise.
func (h *holding) finish(reason string) {
	was := h.phase
	if was == ended {
		return
	}
	h.phase = ended
	for _, o := range h.outboxes {
		o.detach(was == lingering || (was == committing && !h.x.id.Local()))
	}
	h.outboxes = nil
	h.byTarget = nil
	h.closeReceivers()
	h.settle(false)
	h.timer.Stop()
	h.charge(-h.bytes)
	delete(h.plain.sending, h)
	if h.plain.closed {
		user := h.plain.addresses.Leftovers()
		user.SetBacklog(h, 0, h.conn)
		user.Disown(h)
	}
	if was == committing {
		h.done(reason)
	}
}

// tick is called by the timer. It retries while messages are being forwarded, and handles the timeout of each phase.
func (h *holding) tick() {
	timeout := h.plain.limits.Timeout
	left := time.Duration(h.deadline - h.conn.Now)
	switch {
	case h.phase == ended:
	case left > 0 && h.forwarding():
		h.timer.Set(h.conn, min(left, h.retry()), h.tick)
		h.wake()
	case left > 0:
		h.timer.Set(h.conn, min(left, timeout), h.tick) // Prepare may bring the deadline forward
	case h.phase == collecting && h.timed:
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

// retry queues the released messages again, and returns the time until the next retry. That time grows while the commit
// makes no progress.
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
