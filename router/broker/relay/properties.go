package relay

import (
	"bytes"

	"sluice/amqp"
)

// The relay sends flows on its own schedule, so it cannot copy their properties one to one. The receiver's properties
// qualify its credit, as txn-id does (§4.4.3): every flow to the sender repeats them until the receiver's next flow replaces
// them. The sender's properties are notifications, such as rabbitmq:active, and are sent once; a later one replaces an
// unsent one.

// flowOverhead is the largest size of a flow frame without properties, in bytes.
const flowOverhead = 64

// passProperties posts a copy of a flow's properties to the other end.
func (e *end) passProperties(encoded []byte) {
	owned := bytes.Clone(encoded)
	to := e.other
	to.conn.PostFunc(e.conn, func() { to.takeProperties(owned) })
}

// takeProperties stores the flow properties that the other end has passed, to be sent to this end's peer. It detaches the
// link if they do not fit into the peer's max-frame-size.
func (e *end) takeProperties(encoded []byte) {
	if e.state != joined {
		return
	}
	if limit := e.conn.Remote().MaxFrameSize; uint32(len(encoded)+flowOverhead) > limit {
		e.cause.Err = amqp.Errorf(amqp.CondFrameSizeTooSmall, "the properties of a flow do not fit into the max-frame-size of %d bytes", limit)
		e.ep.Detach(true, e.cause.Err)
		return
	}
	e.properties = encoded
	if r := e.relay; e == &r.in.end {
		r.in.propertiesDue = true // they are sent with the credit, which is posted next
	} else {
		r.out.sendProperties()
	}
}

// sendProperties sends pending properties. During a drain they wait for the flow that answers the drain, because some
// clients take any flow for that answer.
func (s *Sender) sendProperties() {
	if s.properties != nil && !s.credit.DrainDue {
		s.ep.WantFlow()
	}
}
