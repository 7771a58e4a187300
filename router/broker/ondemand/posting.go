package ondemand

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/broker/transaction"
	"sluice/router/forward/pending"
)

// A part groups the postings of one transaction. It implements transaction.Work, so that it is notified when the transaction
// can no longer be committed.
type part struct {
	of       *Links
	txn      *transaction.Transaction
	state    messaging.DeliveryState // the transactional state of the client's transfers
	atBroker messaging.DeliveryState // the state of transfers to the broker; set before the first is forwarded
	void     atomic.Bool             // the transaction has failed or has been rolled back
	open     int                     // number of postings whose end has not been reported
}

// Prepare implements transaction.Work. It has nothing to check, because reportEnded has already failed the transaction if a
// posting has failed.
func (*part) Prepare() string { return "" }

// Commit implements transaction.Work.
func (p *part) Commit(done func(string)) {
	delete(p.of.parts, p.txn)
	done("")
}

// Rollback implements transaction.Work.
func (p *part) Rollback() {
	delete(p.of.parts, p.txn)
	p.void.Store(true)
}

// A posting is one message of a part. The discharge waits for it from its first frame until it has ended. So the discharge
// cannot overtake the message on any hop, and the message's outcome is known before the commit. It implements links.Posting.
type posting struct {
	*part
	to      string
	sorted  bool // it has reached its target
	outcome atomic.Pointer[messaging.DeliveryState]
	next    *posting // the next posting in the stack Links.ended
}

// Posting implements links.Forwarder. It returns a posting for a message of an active transaction if the message may be for a
// broker, and otherwise nil.
func (f *forwarder) Posting(state messaging.DeliveryState, to []byte) links.Posting {
	c, text := f.of, cmp.Or(f.waypoint, string(to))
	x := c.Client.Transactions.Of(state)
	mayRoute := f.waypoint == "" && c.Routes.MayRoute(text)
	if !x.Active() || (!mayRoute && !c.Routes.IsWaypoint(text, nil)) || c.knowsPlain(text, x) {
		return nil
	}
	if f.waypoint != "" && x.ID().Local() { // transaction.Plain refuses the message
		return nil
	}
	p := c.parts[x]
	if p == nil {
		p = &part{of: c, txn: x, state: state.Clone()}
		if c.parts == nil {
			c.parts = make(map[*transaction.Transaction]*part)
		}
		c.parts[x] = p
		x.Enlist(p)
	}
	p.open++
	c.postings++
	c.unsorted++
	c.startTimer()
	x.AddPending()
	return &posting{part: p, to: text}
}

// knowsPlain reports whether a message can be held for its transaction at once: its address is known to have no link route,
// and the message would overtake no posting.
func (c *Links) knowsPlain(to string, x *transaction.Transaction) bool {
	t := cmp.Or(c.targets[key{to: to, coordinator: x.Link()}], c.targets[key{to: to, topic: true, coordinator: x.Link()}])
	if t == nil || t.state != plain || c.unsorted > 0 {
		return false
	}
	t.usedAt = c.conn.Now
	return t.staysPlain()
}

// postingOf returns the posting of a message, or nil if it has none.
func postingOf(d *links.Delivery) *posting {
	p, _ := d.Posting().(*posting)
	return p
}

// sort takes the posting out of the count Links.unsorted. It is idempotent.
func (p *posting) sort() {
	if !p.sorted {
		p.sorted = true
		p.of.unsorted--
	}
}

// State implements links.Posting.
func (p *posting) State(outcome messaging.DeliveryState) messaging.DeliveryState {
	return transaction.State(p.txn.ID(), outcome)
}

// TransferState implements links.Posting.
func (p *posting) TransferState() messaging.DeliveryState { return p.atBroker }

// departs fixes the txn-id that the part's messages have at the broker. It is called just before a posting goes to a link,
// and no earlier, because the transaction may move to another broker until that link exists.
func (p *part) departs() {
	if p.atBroker.Kind == messaging.StateNone {
		p.atBroker = transaction.State(p.txn.BrokerID(), messaging.DeliveryState{})
	}
}

var accepted = messaging.Accepted

// Judge implements links.Posting.
func (p *posting) Judge(state messaging.DeliveryState) messaging.DeliveryState {
	if state.Kind == messaging.StateTransactional {
		_, state, _ = transaction.ParseState(state)
	}
	switch {
	case state.Kind == messaging.StateAccepted:
		p.outcome.CompareAndSwap(nil, &accepted)
	case state.IsTerminal():
		p.outcome.CompareAndSwap(nil, new(state.Clone()))
	}
	return state
}

// Void implements links.Posting.
func (p *posting) Void() bool { return p.void.Load() }

// End implements links.Posting.
func (p *posting) End() {
	c := p.of
	for p.next = c.ended.Load(); !c.ended.CompareAndSwap(p.next, p); {
		p.next = c.ended.Load()
	}
	c.wake()
}

// reportEnded reports each ended posting to its transaction, and fails the transaction unless the message was accepted.
func (c *Links) reportEnded() {
	for p := c.ended.Swap(nil); p != nil; p = p.next {
		if what := failure(p.outcome.Load()); what != "" {
			p.txn.Fail(fmt.Sprintf("a message for %.256q %s", p.to, what))
		}
		p.sort()
		p.open--
		c.postings--
		p.txn.DonePending()
	}
}

// endOverdue fails the transaction and detaches the incoming link if a discharge has waited too long for the rest of the
// link's current message. The discharge can go on only after that message has been aborted, because the broker must not get
// any part of it afterwards.
func (f *forwarder) endOverdue(now int64) {
	p, _ := f.link.ArrivingPosting().(*posting)
	var reason string
	switch {
	case p == nil:
		return
	case p.txn.Overdue():
		reason = fmt.Sprintf("a message for %.256q was still incomplete after the end of the coordinator link", p.to)
	case p.txn.Waited(now) >= f.of.Timeout:
		reason = fmt.Sprintf("a message for %.256q was still incomplete %v after the discharge; "+
			"send all of it first, or raise transactionTimeoutSeconds of the listener", p.to, f.of.Timeout)
	default:
		return
	}
	p.txn.Fail(reason)
	f.link.Endpoint().Detach(true, transaction.RolledBack(reason))
}

// failure describes what has gone wrong with a message that has this outcome, which is nil if there was none. It returns ""
// for accepted.
func failure(outcome *messaging.DeliveryState) string {
	switch {
	case outcome == nil:
		return "did not arrive completely"
	case outcome.Kind == messaging.StateAccepted:
		return ""
	case outcome.Kind != messaging.StateRejected:
		return "did not reach the broker, and was " + outcome.Kind.String()
	}
	if cause, _ := messaging.ParseRejected(*outcome); cause != nil {
		return fmt.Sprintf("was rejected: %.400s [%s]", cause.Description, cause.Condition)
	}
	return "was rejected"
}

// hold passes a posting that has turned out to have no link route to its transaction, which holds it like any message to a
// plain address. A message that is still incomplete is rejected.
func (f *forwarder) hold(d *links.Delivery, p *posting) {
	var outcome messaging.DeliveryState
	switch {
	case d.Aborted():
		outcome = d.GivenUp()
	case d.Complete():
		outcome = f.of.Hold(f.link, p.state, d.Content.Prefix(nil, int(d.Size())))
	default:
		outcome = messaging.Rejected(amqp.Errorf(amqp.CondNotImplemented, "the message is too large to wait while the router looks up "+
			"whether its address is a link route; try again, or replace the interior router if it is Qpid Dispatch"))
	}
	f.link.Drop(d, outcome)
}

// discardVoid drops the postings whose transactions will not be committed, and returns the other messages. The sender sees
// accepted, as if the broker had taken the messages before the rollback.
func (f *forwarder) discardVoid(batch []*links.Delivery) []*links.Delivery {
	return slices.DeleteFunc(batch, func(d *links.Delivery) bool {
		p := postingOf(d)
		if p == nil || !p.Void() {
			return false
		}
		f.link.Drop(d, messaging.Accepted)
		return true
	})
}

// join notes that the target has a posting of p.
func (t *target) join(p *part) {
	if !slices.Contains(t.parts, p) {
		t.parts = append(slices.DeleteFunc(t.parts, func(o *part) bool { return o.open == 0 }), p)
	}
}

// overdue reports whether the target's link may hold postings of a transaction that has stopped waiting for them
// (Transaction.StopWaiting). The link must then end, so that the rollback can go on.
func (t *target) overdue() bool {
	return (t.state == open || t.state == draining) && slices.ContainsFunc(t.parts, func(p *part) bool { return p.open > 0 && p.txn.Overdue() })
}

// recallVoid takes back the postings that keep a rollback waiting, because there is no link or no credit for them.
func (t *target) recallVoid() {
	if !slices.ContainsFunc(t.parts, func(p *part) bool { return p.open > 0 && p.void.Load() }) {
		return
	}
	pending.Resume(&t.parked, func(f *forwarder, batch []*links.Delivery) {
		for _, d := range f.discardVoid(batch) {
			t.parked.Add(f, d)
		}
	})
	if (t.state == open || t.state == draining) && t.address.Measure().Waiting > 0 {
		if t.state == draining || t.step(retired) {
			t.feed.Recall()
		}
	}
}
