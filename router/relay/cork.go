package relay

import (
	"time"

	"sluice/amqp/transport"
)

// A client such as Qpid JMS writes each message of a transaction by itself. Passed on like that, each costs a write and a
// wake-up of the broker, and the same again for its outcome. But nobody sees it before the commit, so the client's router
// passes such messages on in batches, as with TCP_CORK.

const (
	// corkAfter is how many messages of a transaction go on at once. A small transaction has little to gain.
	corkAfter = 8
	// A batch ends at corkBytes or corkFrames, with the discharge, or after corkTimeout.
	corkBytes   = 16 << 10
	corkFrames  = 32
	corkTimeout = 2 * time.Millisecond
)

// A cork delays the news that a Receiver has queued frames. It is guarded by the lock of the near connection.
type cork struct {
	txn      *txn // of the latest frame
	messages int  // that it has had on the link
	prompt   int  // so many of them go on at once

	frames   int // that the Sender has not been told of
	bytes    int64
	deadline transport.Timer // runs while there are some
}

// holds counts a batch that is being queued, and reports whether the Sender need not hear of it yet.
func (k *cork) holds(r *Receiver) bool {
	holds := !r.relay.request.FromRouter
	for i := range r.batch {
		f := &r.batch[i]
		if f.posting == nil {
			return false
		}
		if t := f.posting.txn; t != k.txn {
			k.txn, k.messages, k.prompt = t, 0, corkAfter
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

// announce tells the Sender of the batch that has been queued, now or later. First says that the queue was empty.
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

func (r *Receiver) flush() {
	k := &r.cork
	k.frames, k.bytes = 0, 0
	k.deadline.Stop()
	r.tell(postFrames)
}
