package transaction

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// coordinatorCredit is how many requests on one link may be without an answer.
const coordinatorCredit = 64

// capabilities are those of the router's coordinator (§4.5.7).
var capabilities = []amqp.Symbol{"amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"}

// A Coordinator is a link on which a client declares and discharges local transactions.
type Coordinator struct {
	*links.ControlReceiver
	table    *Table
	wanted   frames.Attach
	refusal  func() *amqp.Error
	requests uint64
}

var _ links.RequestedLink = (*Coordinator)(nil)

// NewCoordinator returns the link that a client has asked for with a, and the attach that answers it. Refusal is called at
// each declare, and returns an error if the router may no longer coordinate transactions itself.
func NewCoordinator(t *Table, a *frames.Attach, refusal func() *amqp.Error) (*Coordinator, *frames.Attach) {
	target := messaging.TargetField{Coordinator: &messaging.Coordinator{Capabilities: capabilities}}
	c := &Coordinator{table: t, wanted: frames.Attach{Role: amqp.RoleSender, Target: target}, refusal: refusal}
	c.ControlReceiver = links.NewControlReceiver(a, links.ControlReceiverOptions{
		Credit: coordinatorCredit, MaxMessageSize: MaxRequestSize, Deliver: c.handle,
		ControlEvents: links.ControlEvents{Ended: func(transport.CloseCause) { t.LinkEnded(c.Endpoint()) }},
	})
	return c, &frames.Attach{
		SenderSettleMode: a.SenderSettleMode, ReceiverSettleMode: a.ReceiverSettleMode, Source: a.Source, Target: target, MaxMessageSize: MaxRequestSize,
	}
}

func (c *Coordinator) handle(m links.ControlMessage) {
	c.requests++
	r, err := ParseRequest(m.Bytes)
	switch {
	case err != nil:
		c.answer(m, amqp.Errorf(amqp.CondDecodeError, "%s", amqp.Text(err)))
	case r.Discharge:
		c.discharge(m, r)
	case r.Global:
		c.answer(m, amqp.Errorf(amqp.CondNotImplemented, "the router does not support distributed transactions; declare without a global-id"))
	case m.Settled: // §4.3
		c.answer(m, amqp.Errorf(amqp.CondIllegalState, "a declare must be sent unsettled, since its outcome has the id of the transaction"))
	default:
		c.declare(m)
	}
}

func (c *Coordinator) declare(m links.ControlMessage) {
	if refusal := c.refusal(); refusal != nil {
		c.answer(m, refusal)
		c.Endpoint().Conn().Defer(closing{c, refusal}) // the client's next coordinator link is routed to the broker
		return
	}
	x, refusal := c.table.Declared(newLocalID(), c.Endpoint())
	if refusal != nil {
		c.answer(m, refusal)
		return
	}
	m.Done(Declared(x.id))
}

func (c *Coordinator) discharge(m links.ControlMessage, r Request) {
	x := c.table.Find(r.ID)
	if x == nil || !r.ID.Local() || x.state > failed || x.pending.then != nil {
		c.answer(m, errUnknown())
		return
	}
	if r.Fail {
		x.Rollback()
		c.answer(m, nil)
		return
	}
	x.WhenReady(func() { c.commit(m, x) })
}

// commit commits a transaction whose anonymous messages have all been held or refused.
func (c *Coordinator) commit(m links.ControlMessage, x *Transaction) {
	if err := x.Prepare(); err != nil {
		x.Rollback()
		c.answer(m, err)
		return
	}
	x.Commit(func(err *amqp.Error) { c.answer(m, err) })
}

// answer accepts a request, or rejects it with err. If the request is settled, so that no outcome reaches the client, the
// link is detached with the error (§4.2).
func (c *Coordinator) answer(m links.ControlMessage, err *amqp.Error) {
	if err == nil {
		m.Done(messaging.Accepted)
		return
	}
	c.Endpoint().Conn().ReportRefusal(transport.Refusal{Err: err, Messages: 1, To: "$coordinator"})
	m.Done(messaging.Rejected(ForClient(c.Endpoint().Conn(), err)))
	if m.Settled {
		c.Endpoint().Conn().Defer(closing{c, err})
	}
}

// closing detaches a Coordinator at the end of the current read, so that its answers go first.
type closing struct {
	*Coordinator
	why *amqp.Error
}

// EndBatch implements transport.Batcher.
func (c closing) EndBatch() { c.Endpoint().Detach(true, c.why) }

// Wanted returns a reduced form of the client's attach, for checking the client's rights.
func (c *Coordinator) Wanted() *frames.Attach { return &c.wanted }

// Status implements links.Link. Each transaction that holds messages or outcomes counts as unsettled.
func (c *Coordinator) Status() links.Status {
	ep := c.Endpoint()
	s := links.Status{
		In: true, Class: links.Endpoint, Coordinator: true, Stopped: true, Priority: -1,
		Capacity: coordinatorCredit, Credit: c.Credit(), Window: ep.Session().Window(), LastDelivery: ep.Conn().LastDelivery,
	}
	s.Counters.Deliveries = c.requests
	for _, x := range c.table.open {
		if h := x.holding; x.link == ep && h != nil && h.phase < lingering {
			s.Unsettled++
			s.MessageBytes += h.bytes
		}
	}
	return s
}

// Stop implements links.Link. The link stays usable, so that open transactions can commit.
func (c *Coordinator) Stop() {}

// Arriving implements links.Link.
func (c *Coordinator) Arriving() links.Arriving { return links.Arriving{} }

// CoordinatorIn reports whether a session has a link to a coordinator, and whether it has one to the router's own
// coordinator.
func CoordinatorIn(s *transport.Session) (transacted, local bool) {
	s.Links(func(l transport.Link) {
		if l, ok := l.(links.RequestedLink); ok && l.Wanted().Target.Coordinator != nil {
			_, own := l.(*Coordinator)
			transacted = true
			local = local || own
		}
	})
	return transacted, local
}

// ConsumesLocally reports whether source belongs to a JMS consumer, other than a browser, in a session with the router's own
// coordinator. If such a consumer received from a broker, each of its commits would fail after the application had processed
// the message, until the broker gave the message up. Other clients do not count, because they may use one session both with
// and without transactions.
func ConsumesLocally(s *transport.Session, source *messaging.Source) bool {
	jms := slices.Contains(source.Capabilities, "queue") || slices.Contains(source.Capabilities, "topic")
	if !jms || source.DistributionMode == "copy" {
		return false
	}
	_, local := CoordinatorIn(s)
	return local
}
