package relay

import (
	"time"

	"sluice/amqp/transport"
)

// A client such as Qpid JMS writes each message of a transaction separately. If the router passed them on like that, each
// would cost a write and a wake-up of the broker, and the same again for its outcome. But no consumer sees the messages
// before the commit, so the client's router passes them on in batches, as with TCP_CORK.

const (
	// corkAfter is how many messages of a transaction are passed on without delay before batching begins. A small
	// transaction has little to gain.
	corkAfter = 8
	// A batch ends at corkBytes or corkFrames, with the discharge, or after corkTimeout.
	corkBytes   = 16 << 10
	corkFrames  = 32
	corkTimeout = 2 * time.Millisecond
)

// A cork delays the notification to the Sender that the Receiver has queued frames. It is guarded by the lock of the near
// connection.
type cork struct {
	txn      *txn // the transaction of the latest frame
	messages int  // number of messages that txn has had on the link
	prompt   int  // how many messages of txn are passed on without delay

	frames   int             // number of queued frames of which the Sender has not been notified
	bytes    int64           // the size of those frames
	deadline transport.Timer // runs while there are such frames
}

// holds counts a batch that is being queued, and reports whether the notification to the Sender can be delayed.
func (k *cork) holds(r *Receiver) bool {
	holds := !r.relay.request.FromRouter
	for i := range r.batch {
		f := &r.batch[i]
		if f.posting == nil {
			return false
		}
		if t := f.posting.txn; t != k.txn {
			k.txn = t
			k.messages = 0
			k.prompt = corkAfter
		}
		if f.first {
			k.messages++
		}
		k.frames++
		k.bytes += f.size()
		holds = holds && (f.d == nil || r.unsettled > 1) // the client does not wait for each outcome
	}
	wanted := k.messages > k.prompt && !k.txn.discharged
	room := k.bytes < corkBytes && k.frames < corkFrames && r.credit.Left() > 0
	return holds && wanted && room
}

// announce notifies the Sender of the batch that has been queued, now or later. First says that the queue was empty.
func (r *Receiver) announce(first bool) {
	switch k := &r.cork; {
	case !first && !k.deadline.Running(): // it has yet to take the earlier ones
	case !k.holds(r):
		r.flush()
	case !k.deadline.Running():
		k.deadline.Set(r.conn, corkTimeout, func() {
			if time.Duration(r.conn.Now-r.lastTransfer) > corkTimeout/2 {
				k.prompt = 2 * k.messages // the client may be waiting for outcomes, so back off
			}
			r.flush()
		})
	}
}

// uncork ends the delay, if there is one.
func (r *Receiver) uncork() {
	if r.cork.deadline.Running() {
		r.flush()
	}
}

// flush notifies the Sender of the queued frames now.
func (r *Receiver) flush() {
	k := &r.cork
	k.frames = 0
	k.bytes = 0
	k.deadline.Stop()
	r.tell(postFrames)
}
