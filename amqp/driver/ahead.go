package driver

import (
	"context"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/internal/fault"
	"sluice/amqp/sasl"
)

// maxAhead is how many bytes are read of a peer while a step of SASL is pending. A
// client may send all that it wants to say without waiting for the outcome.
const maxAhead = 64 << 10

// An ahead is what is read while the reader finds out a step of SASL. It is guarded by
// Driver.mu.
type ahead struct {
	input
	err     error
	reading bool               // a goroutine reads the socket in the reader's place
	cancel  context.CancelFunc // ends the search for the step; nil if there is none
}

// find finds out a step of SASL, without the lock. The socket is read meanwhile, so that
// the search ends when the peer has gone.
func (d *Driver) find(step func(context.Context) sasl.Step) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	d.mu.Lock()
	if d.cause != nil {
		cancel()
	}
	d.ahead.cancel = cancel
	d.readsAhead = true
	if !d.ahead.reading {
		d.ahead.reading = true
		go d.readAhead()
	}
	d.mu.Unlock()
	for step != nil {
		var found sasl.Step
		if !d.conn.Config().Faults.Guard(fault.Login, func() { found = step(ctx) }) {
			d.Close(amqp.Errorf(amqp.CondInternalError, "the router had an internal error during the login, which is in its log"))
		}
		d.mu.Lock()
		if step = nil; d.cause == nil {
			d.conn.Now = clock.Now()
			d.conn.Resume(found)
			step = d.conn.Pending()
		}
		if step == nil {
			d.ahead.cancel = nil
		}
		d.leave()
	}
}

// readAhead reads the socket until a read has ended after the step was found, or enough
// has been read.
func (d *Driver) readAhead() {
	in := input{holder: d.holder}
	for {
		err := d.wire.read(&in, true)
		d.mu.Lock()
		d.ahead.take(&in)
		finding := d.ahead.cancel != nil
		if d.ahead.err = err; err != nil && finding {
			d.lose(err)
		}
		d.ahead.reading = err == nil && finding && d.ahead.end-d.ahead.start < maxAhead
		goesOn := d.ahead.reading
		if !goesOn {
			in.drop() // before Run may end
		}
		d.written.Broadcast()
		d.mu.Unlock()
		if !goesOn {
			return
		}
	}
}

// read adds bytes of the peer to d.in. Those that were read ahead come first. Wait is as for wire.read.
func (d *Driver) read(wait bool) error {
	if !d.readsAhead {
		return d.wire.read(&d.in, wait)
	}
	d.mu.Lock()
	for d.ahead.reading && d.ahead.start == d.ahead.end {
		d.written.Wait()
	}
	some, err := d.ahead.start < d.ahead.end, d.ahead.err
	d.in.take(&d.ahead.input)
	d.readsAhead = d.ahead.reading || err != nil
	d.mu.Unlock()
	switch {
	case some:
		return nil
	case err != nil:
		return err
	}
	return d.wire.read(&d.in, wait)
}

// take moves the bytes of other, which have not been handled, behind those of in.
func (in *input) take(other *input) {
	n := other.end - other.start
	switch have := in.end - in.start; {
	case n == 0:
		return
	case have == 0:
		in.drop()
		in.chunk, in.start, in.end = other.chunk, other.start, other.end
		other.chunk = nil
	case in.chunk.Size()-in.end < n:
		in.move(have + n)
		fallthrough
	default:
		in.end += copy(in.free(), other.chunk.Bytes()[other.start:other.end])
	}
	other.drop()
}
