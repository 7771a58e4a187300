package links

import (
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// ControlReceiverOptions are what a ControlReceiver is made from.
type ControlReceiverOptions struct {
	// Credit is the number of deliveries that the peer may send and that the
	// control plane is not done with, at least 1. It comes back with
	// ControlMessage.Done, in batches: a control plane that is slow costs its
	// peers credit.
	Credit uint32
	// MaxMessageSize is the size of the largest message in bytes. A larger one
	// ends the link with amqp:link:message-size-exceeded. Memory is bounded by
	// this times Credit. The attach should announce it.
	MaxMessageSize int64
	// Deliver takes each message that is complete, under the lock of the
	// connection. It must not block.
	Deliver func(ControlMessage)
	// Ping has the connection measure its RTT on this link. The peer must be a sluice router.
	Ping bool
	// Memory, if not nil, provides the bytes of messages. Whoever gets one releases them there.
	Memory ControlMemory

	ControlEvents
}

// A ControlMemory bounds the messages of ControlReceivers. It is called under the lock of a connection.
type ControlMemory interface {
	// Grow returns a copy of an incomplete message with room for its next frame, and releases the original. If it
	// returns nil instead, the message is discarded.
	Grow(message, frame []byte, last bool) []byte
	// Release takes back what Grow has returned, or nil.
	Release(message []byte)
}

// A ControlReceiver is a link on which the peer sends to the control plane. But
// for Done of its messages it is guarded by the lock of its connection.
type ControlReceiver struct {
	controlEnd
	o    ControlReceiverOptions
	mode amqp.ReceiverSettleMode

	credit transport.IncomingCredit
	open   uint32 // deliveries that have begun and are not done

	current *controlDelivery // between its first and last frame
	bytes   []byte           // of current; nil if it is being discarded
	size    int64            // of current so far

	mu     mutex[ControlReceiver] // guards the fields below
	done   []controlDone          // what the control plane is done with
	posted bool                   // somebody will look at done
}

var _ interface {
	transport.Receiving
	transport.Initiated
	transport.Detached
} = (*ControlReceiver)(nil)

// A ControlMessage is a message for the control plane.
type ControlMessage struct {
	// Bytes are the whole message. They belong to whoever gets it.
	Bytes []byte
	// Settled tells that the sender wants no outcome.
	Settled bool
	// Format is the message-format.
	Format uint32
	// Discarded tells that ControlReceiverOptions.Memory had no room for the message, which has no Bytes.
	Discarded bool

	d *controlDelivery
}

// controlDelivery is a delivery that the control plane is not done with.
type controlDelivery struct {
	r        *ControlReceiver
	id       amqp.DeliveryNumber
	format   uint32
	finished atomic.Bool   // Done has been called
	state    deliveryState // guarded by the lock of the connection
}

type controlDone struct {
	d     *controlDelivery
	state messaging.DeliveryState
}

// NewControlReceiver returns a link that gets messages for the control plane. a
// is the attach of a peer that begins the link; nil where this router does.
func NewControlReceiver(a *frames.Attach, o ControlReceiverOptions) *ControlReceiver {
	r := &ControlReceiver{o: o}
	r.events = o.ControlEvents
	r.o.Credit = min(max(o.Credit, 1), 1<<30)
	if a != nil {
		r.accept(a)
	}
	return r
}

func (r *ControlReceiver) accept(a *frames.Attach) {
	r.mode = a.ReceiverSettleMode
	r.credit.Begin(a)
}

// Bind implements transport.Link.
func (r *ControlReceiver) Bind(e *transport.Endpoint) { r.ep = e }

// Begin is called when the peer's attach has been answered: it grants credit.
func (r *ControlReceiver) Begin() {
	r.ep.Session().MarkShared()
	if r.o.Ping {
		r.ep.Ping()
	}
	r.grant()
}

// Answered implements transport.Initiated.
func (r *ControlReceiver) Answered(a *frames.Attach) {
	r.accept(a)
	r.answered(a)
	r.Begin()
}

// grant tops the credit up when half of it has come back, or the peer has none.
func (r *ControlReceiver) grant() {
	left := uint32(r.credit.Left())
	room := r.o.Credit - r.open - left
	if r.gone || room == 0 || left > 0 && room < (r.o.Credit+1)/2 {
		return
	}
	r.credit.Raise(int64(room))
	r.ep.WantFlow()
}

// Credit is what the peer may send now.
func (r *ControlReceiver) Credit() uint32 { return uint32(max(r.credit.Left(), 0)) }

// Flow implements transport.Link.
func (r *ControlReceiver) Flow(f *frames.Flow) error {
	if r.credit.Flow(f) {
		r.grant()
	}
	return nil
}

// FlowState implements transport.Link.
func (r *ControlReceiver) FlowState(f *frames.Flow) { r.credit.FlowState(f) }

// Transfer implements transport.Receiving. Frames never wait in stage one: their
// bytes are collected here.
func (r *ControlReceiver) Transfer(t *frames.Transfer, payload buffers.Slice) error {
	defer payload.Release()
	s := r.ep.Session()
	s.Pulled(1)
	if r.ep.FirstTransfer() {
		if err := r.begin(t); err != nil {
			return err
		}
	}
	d := r.current
	if t.Settled && d.state != deliverySettled {
		d.settle(settledBySender)
	}
	if t.Aborted {
		r.abort()
		return nil
	}
	if r.size+int64(payload.Len()) > r.o.MaxMessageSize {
		return r.oversize(d)
	}
	if r.collect(payload.Bytes(), !t.More); t.More {
		return nil
	}
	m := ControlMessage{Bytes: r.bytes, Settled: d.state == deliverySettled, Format: d.format, Discarded: r.discards(), d: d}
	r.current, r.bytes, r.size = nil, nil, 0
	r.deliver(m)
	return nil
}

func (r *ControlReceiver) discards() bool { return r.size > int64(len(r.bytes)) }

// collect adds a frame to the current message.
func (r *ControlReceiver) collect(frame []byte, last bool) {
	keeps := !r.discards()
	r.size += int64(len(frame))
	if memory := r.o.Memory; keeps && memory != nil && r.size > int64(cap(r.bytes)) {
		grown := memory.Grow(r.bytes, frame, last)
		if keeps = grown != nil; !keeps {
			memory.Release(r.bytes)
		}
		r.bytes = grown
	}
	if keeps {
		r.bytes = append(r.bytes, frame...)
	}
}

// forget drops what has arrived of the current message.
func (r *ControlReceiver) forget() {
	bytes := r.bytes
	if r.current, r.bytes, r.size = nil, nil, 0; r.o.Memory != nil {
		r.o.Memory.Release(bytes)
	}
}

func (r *ControlReceiver) begin(t *frames.Transfer) error {
	switch {
	case !r.credit.Arrive():
		return r.fail(errNoCredit(t.DeliveryID))
	case t.Resume:
		return r.fail(errResumed())
	case t.State.Kind == messaging.StateTransactional:
		return r.fail(errTransactional())
	}
	r.open++
	r.current = &controlDelivery{r: r, id: t.DeliveryID, format: t.MessageFormat, state: deliverySettled}
	if !t.Settled {
		r.current.state = deliveryUnsettled
		r.ep.Session().Received(t.DeliveryID, r.current)
	}
	return nil
}

// fail makes an error that ends the link.
func (r *ControlReceiver) fail(err *amqp.Error) error {
	r.cause = transport.CloseCause{Err: err}
	return &transport.LinkError{Wire: err}
}

// abort forgets the current delivery, which is settled by that (§2.7.5).
func (r *ControlReceiver) abort() {
	d := r.current
	r.forget()
	if d.state != deliverySettled {
		d.settle(abortedBySender)
	}
	r.open--
	r.grant()
}

// oversize ends the link because of a message beyond max-message-size (§2.7.3).
func (r *ControlReceiver) oversize(d *controlDelivery) error {
	err := errTooLarge(r.o.MaxMessageSize)
	if d.state != deliverySettled {
		d.settle(outcomeSettled)
		r.ep.Session().Dispose(amqp.RoleReceiver, d.id, 1, true, messaging.Rejected(err))
	}
	return r.fail(err)
}

// deliver hands m over. Messages that are done within the call need no post.
func (r *ControlReceiver) deliver(m ControlMessage) {
	r.mu.Lock()
	mine := !r.posted
	r.posted = true
	r.mu.Unlock()
	r.o.Deliver(m)
	if mine {
		r.take()
	}
	r.grant() // the message may have used the last of the credit
}

// Done tells that the control plane is done with the message: its credit goes
// back to the peer, and if the message is not settled state is its outcome, which
// is taken. The first call counts. It may come from any goroutine, from within
// Deliver, and after the link is gone.
func (m ControlMessage) Done(state messaging.DeliveryState) {
	d := m.d
	if d.finished.Swap(true) {
		return
	}
	r := d.r
	r.mu.Lock()
	r.done = append(r.done, controlDone{d, state})
	first := !r.posted
	r.posted = true
	r.mu.Unlock()
	if first {
		postAndWake(r.ep.Conn(), transport.Post{To: r}, nil)
	}
}

// HandlePost implements transport.PostHandler.
func (r *ControlReceiver) HandlePost(*transport.Post) { r.take() }

// take handles what the control plane is done with.
func (r *ControlReceiver) take() {
	r.mu.Lock()
	list := r.done
	r.done, r.posted = nil, false
	r.mu.Unlock()
	for _, e := range list {
		r.resolve(e.d, e.state)
	}
	if len(list) > 0 {
		r.grant()
	}
}

func (r *ControlReceiver) resolve(d *controlDelivery, state messaging.DeliveryState) {
	if d.state != deliverySettled {
		second := r.mode == amqp.ReceiverSettleSecond
		r.ep.Session().Dispose(amqp.RoleReceiver, d.id, 1, !second, state)
		if second { // the sender settles (§2.6.12), and then it is over
			d.step(outcomeTold)
			return
		}
		d.settle(outcomeSettled)
	}
	r.open--
}

// settle ends the delivery for its sender.
func (d *controlDelivery) settle(e deliveryEvent) {
	d.step(e)
	d.r.ep.Session().Unsettle(d.id)
}

// Link implements transport.Unsettled.
func (d *controlDelivery) Link() transport.Link { return d.r }

// Disposed implements transport.Unsettled: the sender may settle at any time.
func (d *controlDelivery) Disposed(p *transport.Disposition) bool {
	if !p.Settled {
		return false
	}
	told := d.state == deliveryTold
	d.step(settledBySender)
	if told {
		d.r.open--
		d.r.grant()
	}
	return true
}

// Resolved implements transport.Unsettled. Outcomes come from the control plane
// and not from other connections.
func (d *controlDelivery) Resolved(*transport.Disposition) bool { return false }

// Lost implements transport.Unsettled.
func (d *controlDelivery) Lost(amqp.DeliveryNumber, int) { d.step(senderGone) }

// Gone implements transport.Link.
func (r *ControlReceiver) Gone(bool) {
	r.gone = true
	r.forget()
	r.ended()
}
