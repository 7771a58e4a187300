package relay

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// A Lookup asks the broker for a durable subscription before the link is attached, by attaching a
// receiver without a source and detaching it without closing.
type Lookup struct {
	Name         string
	Capabilities []amqp.Symbol // desired
	// Then is called with the source of the subscription, or nil if there is none. It may change the names in the request,
	// set another Lookup, or refuse the link.
	Then func(q *Request, found *messaging.Source) *amqp.Error
}

// lookUp runs the Lookup of the request, and then opens the link.
func (e *end) lookUp() {
	l := &lookupLink{far: e, Lookup: e.relay.request.Lookup}
	switch named := e.conn.Named(l.Name, amqp.RoleReceiver).(type) {
	case nil:
		l.attach()
	case *lookupLink:
		named.waiting = append(named.waiting, e)
	case *Receiver:
		e.lookedUp(named.Wanted().Source, nil)
	default: // a link of the router's own has the name
		e.lookedUp(nil, nil)
	}
}

// lookedUp passes the result to the Lookup of the request, and then opens or refuses the link.
func (e *end) lookedUp(found *messaging.Source, err *amqp.Error) {
	q := &e.relay.request
	then := q.Lookup.Then
	q.Lookup = nil
	if err == nil && e.conn.Opened() {
		err = then(q, found)
	}
	if err != nil {
		e.fail(err)
		return
	}
	e.open()
}

// lookupWithName returns the pending lookup that occupies the name of a durable link, or nil. The link must wait for it,
// because an alias would not resume the subscription.
func (e *end) lookupWithName() *lookupLink {
	q := &e.relay.request
	if q.Conflict == Rename {
		return nil
	}
	l, _ := e.conn.Named(q.Forward.Name, q.Forward.Role).(*lookupLink)
	return l
}

func (l *lookupLink) attach() {
	s, err := l.far.conn.Begin()
	if err == nil {
		l.session = s
		_, err = s.Attach(l, &frames.Attach{
			Name: l.Name, Role: amqp.RoleReceiver, Target: messaging.TargetField{Target: new(messaging.Target)}, DesiredCapabilities: l.Capabilities,
		})
	}
	if err != nil {
		l.finish(errorOf(err))
	}
}

// A lookupLink is the link of a Lookup. It grants no credit.
type lookupLink struct {
	*Lookup
	far     *end
	session *transport.Session // nil if none was begun
	ep      *transport.Endpoint
	found   *messaging.Source
	err     *amqp.Error
	waiting []*end // need the name, for a lookup or for their own link
}

var _ interface {
	transport.Receiving
	transport.Initiated
} = (*lookupLink)(nil)

func (l *lookupLink) Answered(a *frames.Attach) {
	l.found = a.Source
	l.ep.DetachAndWait(false, nil, func(why transport.CloseCause) { l.finish(why.Err) })
}

func (l *lookupLink) Refused(why transport.CloseCause) {
	if why.Err.Condition != amqp.CondNotFound {
		l.err = why.Err
	}
}

func (l *lookupLink) Gone(bool) {
	if l.found == nil {
		l.finish(l.err)
	}
}

func (l *lookupLink) finish(err *amqp.Error) {
	if l.session != nil {
		l.session.End(nil)
	}
	l.far.lookedUp(l.found, err)
	for _, e := range l.waiting {
		e.conn.InTurn(e.other.conn, func() { l.resume(e, err) })
	}
}

// resume continues an end that has waited for l. An end with the same lookup shares the result.
func (l *lookupLink) resume(e *end, err *amqp.Error) {
	own := e.relay.request.Lookup
	if own != nil && slices.Equal(own.Capabilities, l.Capabilities) {
		e.lookedUp(l.found, err)
		return
	}
	e.open()
}

func (l *lookupLink) Bind(ep *transport.Endpoint) { l.ep = ep }
func (l *lookupLink) Flow(*frames.Flow) error     { return nil }
func (l *lookupLink) FlowState(*frames.Flow)      {}

func (l *lookupLink) Transfer(_ *frames.Transfer, payload buffers.Slice) error {
	payload.Release() // unreachable: the link is detached as soon as it is attached
	return nil
}

// refusesCredit detaches a link that may only look its subscription up, if the client asks for messages.
// A flow's delivery-count can grant credit too.
func (s *Sender) refusesCredit() bool {
	if !s.relay.request.LookupOnly || s.credit.Left() == 0 {
		return false
	}
	s.ep.Detach(false, amqp.Errorf(amqp.CondUnauthorizedAccess,
		"the policy or tenant cannot be checked for a link without a source; to receive from the subscription, set its address in the source"))
	return true
}
