package relay

import (
	"bytes"
	"errors"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

// A Guard decides in whose name a peer may send. It is called under the lock of the peer's connection.
type Guard interface {
	// ChecksUserID reports whether the next message has to be checked.
	ChecksUserID() bool
	// CheckUserID returns the reason why a message is refused, or nil. The id is empty if the message has none. Unreadable
	// is the decoding error, if any, that prevents the message's user-id from being determined.
	CheckUserID(to string, id []byte, unreadable error) *amqp.Error
}

// maxEnvelope is the maximum number of bytes of a message that are searched for its properties, as in package links.
const maxEnvelope = 64 << 10

// A userCheck checks the user-id of the message that is arriving, frame by frame. It delays no frame: the frame that would
// complete a forbidden properties section is refused.
type userCheck struct {
	on    bool
	found bool            // the properties have been read, or there are none
	head  []byte          // a copy of the earlier frames until then
	order messaging.Order // checks the order of sections, since a second properties section could name another user
}

func (r *Receiver) beginUserCheck() {
	guard := r.relay.request.Guard
	r.check.on = guard != nil && !r.Far() && guard.ChecksUserID()
	if r.check.on {
		r.check.found, r.check.order = false, messaging.Order{}
	}
}

// checkUser returns why the message of f must not go on.
func (r *Receiver) checkUser(f *frame) *amqp.Error {
	if !r.check.on {
		return nil
	}
	if f.Aborted {
		r.keepHead(nil)
		return nil
	}
	var id []byte
	err := r.check.order.Write(f.payload.Bytes())
	searching := !r.check.found
	if err == nil && searching {
		id, err = r.findUserID(f)
	}
	if propertiesEnd := searching && r.check.found; err == nil && !propertiesEnd {
		return nil
	}
	q := &r.relay.request
	return q.Guard.CheckUserID(q.Info.Address, id, err)
}

// findUserID returns the user-id if f completes a properties section that has one. The result may borrow from the payload of
// f.
func (r *Receiver) findUserID(f *frame) ([]byte, error) {
	b := f.payload.Bytes()
	if !f.first {
		b = append(r.check.head, b...)
	}
	envelope, err := messaging.Scan(b, messaging.SectionProperties)
	incomplete := errors.Is(err, messaging.ErrIncomplete)
	if incomplete && f.More && len(b) < maxEnvelope {
		if f.first {
			b = bytes.Clone(b)
		}
		r.keepHead(b)
		return nil, nil
	}
	r.check.found = true
	r.keepHead(nil)
	switch {
	case incomplete && !f.More && envelope.Rest == len(b): // it has neither properties nor a body
		return nil, nil
	case err != nil || envelope.Properties.Len() == 0:
		return nil, err
	}
	return messaging.PropertiesUserID(envelope.Properties.Of(b))
}

// keepHead replaces the copy of the earlier frames, which counts as memory of the connection.
func (r *Receiver) keepHead(b []byte) {
	r.conn.Holder().Charge(int64(cap(b) - cap(r.check.head)))
	r.check.head = b
}
