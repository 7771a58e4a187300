package links

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/links/settle"
)

// This file finds out what has become of a message, for the message log. The router at which the message enters the network attaches an
// Observation (tap.go) to it, which collects the Result of each copy. The entry is written when the router has finished with the
// message and all its branches. Other routers do not learn of this observation.

// A MessageLog receives one entry for each message of a connection. Its functions may be called under any lock, and must not wait.
type MessageLog struct {
	Enabled func() bool
	Write   func(LogEntry)
}

// On reports whether arriving messages are to be logged. A nil l is allowed.
func (l *MessageLog) On() bool { return l != nil && l.Enabled() }

// A LogEntry says what has become of a message.
type LogEntry struct {
	ID      string // empty if the message has none
	Address string
	Result  Result
	Copies  string              // the number of copies with each result; empty unless there were several
	Reason  string              // of the first failure
	Told    messaging.StateKind // the outcome that the sender was given, if any
	To      []string            // the containers to which it was sent, up to a limit
}

// A Result is the final outcome of a message or of one copy. Besides the constants, the name of each Fate but FatePresettled is one.
type Result string

// The results that are not fates.
const (
	ResultDelivered  Result = "delivered"   // sent settled to a receiver
	ResultForwarded  Result = "forwarded"   // sent settled to another router
	ResultStored     Result = "stored"      // on the disk; the spool writes a second entry when the job leaves it
	ResultDone       Result = "done"        // a worker has accepted the stored job
	ResultGivenUp    Result = "given-up"    // the stored job has failed for good
	ResultDeadLetter Result = "dead-letter" // the job has failed, and its dead-letter address has taken it
	ResultHandedOver Result = "handed-over" // a neighbour has taken the job over from this router, which is stopping
	ResultPosted     Result = "posted"      // a broker has taken it in a transaction, whose discharge decides
	ResultRolledBack Result = "rolled-back"
	ResultMixed      Result = "mixed" // its copies have different results
	ResultUnknown    Result = "unknown"
)

// Result returns the result that has the name of the fate.
func (f Fate) Result() Result { return Result(f.String()) }

// A logRecord is the part of an Observation that only the message log has.
type logRecord struct {
	log         *MessageLog // nil if the spool writes the entry
	id, address string

	// Guarded by Observation.mu.
	counts  []resultCount
	reason  string
	isMoved bool // a transaction has taken the message over, and writes the entry
}

type resultCount struct {
	result Result
	n      int
}

// maxLoggedID is the number of characters of a message-id that the message log and spans have.
const maxLoggedID = 256

// MessageIDIn returns the message-id of the message that begins with head as text, or "" if head has none.
func MessageIDIn(head []byte, format uint32) string {
	if format != 0 {
		return ""
	}
	return formatMessageID(head, "%.*s", maxLoggedID)
}

// formatMessageID is MessageIDIn with a format for a string, whose precision is limit.
func formatMessageID(head []byte, stringFormat string, limit int) string {
	section, _ := propertiesIn(head)
	decoder := encoding.NewDecoder(section)
	properties, err := messaging.DecodeProperties(&decoder)
	if err != nil {
		return ""
	}
	switch id := properties.MessageID.(type) {
	case string:
		return fmt.Sprintf(stringFormat, limit, id)
	case []byte:
		return fmt.Sprintf("%.*x", limit, id)
	case encoding.UUID:
		return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	case uint64:
		return fmt.Sprint(id)
	}
	return ""
}

// MessageLog returns the log for the link's messages, which may be nil.
func (r *Receiver) MessageLog() *MessageLog { return r.budgets.Log }

// SetMessageLog replaces the log of a link that has had no message yet.
func (r *Receiver) SetMessageLog(l *MessageLog) { r.budgets.Log = l }

// addressOf returns the address to which the sender has sent d.
func (r *Receiver) addressOf(d *Delivery) string {
	if r.anonymous {
		return string(d.to)
	}
	return r.info.Address
}

// observeForLog starts the observation of a message that begins with head, if the log is on. It precedes those of taps.
func (r *Receiver) observeForLog(d *Delivery, head func() []byte) {
	if !r.budgets.Log.On() {
		return
	}
	record := &logRecord{id: MessageIDIn(head(), d.format), address: settle.Clip(r.addressOf(d))}
	if !r.peer.Spool {
		record.log = r.budgets.Log
	}
	d.Observe(TapID{}, nil).record = record
}

// refuseFrame is cutOff for a frame that is not added to the current message. It releases the payload.
func (r *Receiver) refuseFrame(f *waitingFrame, why *amqp.Error) error {
	if d := r.current.d; r.current.state == messageOpen {
		r.observeForLog(d, func() []byte { return append(d.Content.Prefix(nil, maxEnvelope), f.payload.Bytes()...) })
	}
	f.payload.Release()
	return r.cutOff(why, f.more)
}

// logged returns the observation for the message log, or nil. A nil t is allowed.
func (t *Trail) logged() *Observation {
	if t == nil || len(t.observations) == 0 || t.observations[0].record == nil {
		return nil
	}
	return t.observations[0]
}

// tapped returns the observations of taps.
func (t *Trail) tapped() []*Observation {
	if t.logged() != nil {
		return t.observations[1:]
	}
	return t.observations
}

// branchForLog is like branch, but leaves out the observations of taps.
func (t *Trail) branchForLog() *Trail {
	if t.logged() == nil {
		return nil
	}
	return (&Trail{observations: t.observations[:1]}).branch()
}

// leaveLog keeps the entry of the message from waiting for the new branch d, and returns its observation, or nil.
func (d *Delivery) leaveLog() *Observation {
	o := d.Logged()
	if o != nil {
		d.trail.observations = d.trail.tapped()
		o.open.Add(-1)
	}
	return o
}

// joinLog adds the new branch d to the entry of o, which may be nil. Unless the caller knows that the entry is still open, d gets an entry
// of its own.
func (d *Delivery) joinLog(o *Observation, isOpen bool) {
	if o == nil {
		return
	}
	if r := o.record; !isOpen {
		o = &Observation{record: &logRecord{log: r.log, id: r.id, address: r.address}}
	}
	o.open.Add(1)
	if d.trail == nil {
		d.trail = &Trail{onlyTapped: true}
	}
	d.trail.observations = append([]*Observation{o}, d.trail.observations...)
}

// Logged returns the observation for the message log, or nil if the message is not logged.
func (d *Delivery) Logged() *Observation { return d.trail.logged() }

// updateLog applies f under the observation's lock, if the message is logged.
func (d *Delivery) updateLog(f func(*logRecord)) {
	if o := d.Logged(); o != nil {
		o.mu.Lock()
		defer o.mu.Unlock()
		f(o.record)
	}
}

// Explain gives the message log the reason for a failure that is about to happen, unless an earlier one has a reason.
func (d *Delivery) Explain(reason string) {
	d.updateLog(func(r *logRecord) { r.reason = cmp.Or(r.reason, reason) })
}

// NoteStored tells the message log that the job is on the disk. It is called before the job is accepted.
func (j Job) NoteStored() {
	if j.d.trail != nil {
		j.d.trail.isStored = true
	}
}

// logResult counts n copies with a result.
func (d *Delivery) logResult(result Result, n int) {
	d.updateLog(func(r *logRecord) {
		i := slices.IndexFunc(r.counts, func(c resultCount) bool { return c.result == result })
		if i < 0 {
			i = len(r.counts)
			r.counts = append(r.counts, resultCount{result: result})
		}
		r.counts[i].n += n
	})
}

// logEnd records the fate of a copy that the event e has ended.
func (c *Copy) logEnd(e copyEvent, f Fate, outcome *messaging.DeliveryState) {
	d, result := c.d, FateAccepted.Result()
	switch {
	case !f.Delivered():
		d.logFailure(f, outcome)
		return
	case d.posting != nil:
		result = ResultPosted
	case d.deadLetter:
		result = ResultDeadLetter
	case c.heir() != nil, c.askedToInherit:
		result = ResultHandedOver
	case e == wroteLast && c.to.peer.Router:
		result = ResultForwarded
	case e == wroteLast, f == FatePresettled:
		result = ResultDelivered
	}
	d.logResult(result, 1)
}

// logDrop records the fate of a message or share that ends without a copy.
func (d *Delivery) logDrop(f Fate, outcome *messaging.DeliveryState) {
	switch {
	case !f.Delivered():
		d.logFailure(f, outcome)
	case d.posting != nil && d.posting.Void():
		d.logResult(ResultRolledBack, 1)
	case d.posting != nil:
		d.updateLog(func(r *logRecord) { r.isMoved = true })
	case d.deadLetter:
		d.logResult(ResultDeadLetter, 1)
	case d.trail.isStored:
		d.logResult(ResultStored, 1)
	case d.sentElsewhere, d.HasVisited(): // an exchange has accepted it, and its branches have results of their own
		d.logResult(FateDiscarded.Result(), 1)
	default: // one of the router's services has taken it
		d.logResult(FateAccepted.Result(), 1)
	}
}

func (d *Delivery) logFailure(f Fate, outcome *messaging.DeliveryState) {
	if f != FateDiscarded {
		d.Explain(d.failureReason(f, outcome))
	}
	d.logResult(f.Result(), 1)
}

// failureReason explains a failure as far as its outcome does.
func (d *Delivery) failureReason(f Fate, outcome *messaging.DeliveryState) string {
	switch {
	case outcome.Kind == messaging.StateRejected:
		return settle.ErrorText(*outcome)
	case d.Aborted():
		return "its transfer was aborted"
	case f == FateExpired:
		return "its ttl ran out"
	case d.Job().IsJob() && d.Shares() == 0:
		return "the job " + d.Job().Ending(*outcome).String()
	case settle.CountedAs(outcome) == messaging.StateReleased, settle.Has(outcome, settle.KeyReleased):
		return "a receiver released it, or none was available"
	}
	return "it failed at a receiver, or on the way to one"
}

// LogEntry returns the entry for a message that is logged, with the results so far. A copy that nobody wanted counts only if
// there is no other.
func (o *Observation) LogEntry() LogEntry {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.record
	e := LogEntry{ID: r.id, Address: r.address, Result: ResultUnknown, Reason: r.reason, Told: o.seen.Outcome.Kind}
	for _, leg := range o.seen.Receivers {
		e.To = append(e.To, leg.To)
	}
	e.To = append(e.To, o.seen.NextRouters...)
	var parts []string
	copies := 0
	for _, c := range r.counts {
		if c.result != FateDiscarded.Result() || len(r.counts) == 1 {
			e.Result = c.result
			parts = append(parts, fmt.Sprint(c.n, " ", c.result))
			copies += c.n
		}
	}
	if len(parts) > 1 {
		e.Result = ResultMixed
	}
	if copies > 1 && e.Result != FateDiscarded.Result() {
		slices.Sort(parts)
		e.Copies = strings.Join(parts, ", ")
	}
	return e
}

// writeEntry is called when the last delivery of an observed message has been released, so that no lock is needed for isMoved.
func (o *Observation) writeEntry() {
	if r := o.record; r != nil && r.log != nil && !r.isMoved {
		r.log.Write(o.LogEntry())
	}
}
