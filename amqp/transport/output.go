package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/buffers"
)

// An Output collects the frames of one write: small ones copied together, large
// payloads by reference. It holds what it refers to until it is reset, which
// must not happen before the kernel has taken the bytes.
type Output struct {
	// Holder counts what is copied; nil for nobody.
	Holder *buffers.Holder
	// Scratch belongs to the link that is writing.
	Scratch frames.Transfer

	vec    [][]byte       // finished entries
	cur    *buffers.Chunk // the small frames of the last entry
	start  int            // of the unfinished entry in cur
	used   int            // bytes of cur taken
	held   []buffers.Slice
	old    []*buffers.Chunk
	size   int
	unused int // of outputTarget, on a slow link

	allocated int  // bytes in cur and old
	spent     bool // they have reached what the Holder may use for one write

	receipts []receipt
}

// A receipt says whose payload bytes an Output carries.
type receipt struct {
	to    Outgoing
	bytes int64
}

// Len is the number of bytes collected.
func (o *Output) Len() int { return o.size }

// Full tells whether another frame should wait for the next write.
func (o *Output) Full() bool {
	return o.size+o.unused >= outputTarget || len(o.vec) >= maxVector || o.spent
}

// small returns the output buffer with room for n more bytes; the caller
// appends to it and hands the result to commit.
func (o *Output) small(n int) []byte {
	if o.cur == nil || len(o.cur.Bytes())-o.used < n {
		o.next(n)
	}
	return o.cur.Bytes()[o.used:o.used]
}

// The sizes of the chunks into which an Output copies.
const (
	minOutputChunk = 4 << 10
	maxOutputChunk = 64 << 10
)

// next begins a chunk with room for at least n bytes. A peer that stops reading keeps the chunks of one write, and any number of
// peers may do so at once. The chunks therefore take only about half of the Holder's Promise, which is less than outputTarget
// only if there are many connections for the memory limit.
func (o *Output) next(n int) {
	o.seal()
	if o.cur != nil {
		o.old = append(o.old, o.cur)
	}
	size := minOutputChunk
	if o.size > 0 {
		left := o.Holder.Promise()/2 - int64(o.allocated)
		for size < maxOutputChunk && int64(2*size) <= left {
			size *= 2
		}
		o.spent = left < minOutputChunk
	}
	o.cur = buffers.GetChunk(o.Holder, max(size, n))
	o.allocated += o.cur.Size()
	o.start, o.used = 0, 0
}

func (o *Output) commit(b []byte) {
	o.used += len(b)
	o.size += len(b)
}

// seal finishes the entry of small frames that is being filled.
func (o *Output) seal() {
	if o.cur != nil && o.used > o.start {
		o.vec = append(o.vec, o.cur.Bytes()[o.start:o.used])
		o.start = o.used
	}
}

// Bytes copies b into the output.
func (o *Output) Bytes(b []byte) {
	for len(b) > 0 {
		dst := o.small(1)
		n := min(len(b), cap(dst))
		o.commit(append(dst, b[:n]...))
		b = b[n:]
	}
}

// Transfer adds a transfer frame whose payload is prefix followed by parts.
// It borrows parts and retains what it does not copy.
func (o *Output) Transfer(channel uint16, t *frames.Transfer, prefix []byte, parts ...buffers.Slice) {
	n := len(prefix)
	for _, p := range parts {
		n += p.Len()
	}
	room := frames.TransferOverhead(t) + len(prefix)
	if n < copyBelow {
		room += n
	}
	b := o.small(room)
	b = frames.AppendTransferFrame(b, channel, t, n)
	b = append(b, prefix...)
	if n < copyBelow {
		for _, p := range parts {
			b = append(b, p.Bytes()...)
		}
		o.commit(b)
		return
	}
	o.commit(b)
	o.seal()
	for _, p := range parts {
		o.refer(p)
	}
}

// Whole adds a transfer frame with a whole message: prefix, and body, which it borrows likewise.
func (o *Output) Whole(s *frames.Stamp, id amqp.DeliveryNumber, tag uint32, prefix []byte, body buffers.Slice) {
	n := len(prefix) + body.Len()
	if n < copyBelow {
		b := s.Append(o.small(s.Len()+n), id, tag, n)
		if len(prefix) > 0 {
			b = append(b, prefix...)
		}
		o.commit(append(b, body.Bytes()...))
		return
	}
	o.commit(append(s.Append(o.small(s.Len()+len(prefix)), id, tag, n), prefix...))
	o.seal()
	o.refer(body)
}

// refer adds bytes without copying them.
func (o *Output) refer(p buffers.Slice) {
	if p.Len() == 0 {
		return
	}
	p.Retain(1)
	o.held = append(o.held, p)
	o.vec = append(o.vec, p.Bytes())
	o.size += p.Len()
}

// charge records that bytes of payload belong to a link.
func (o *Output) charge(to Outgoing, bytes int64) {
	if n := len(o.receipts); n > 0 && o.receipts[n-1].to == to {
		o.receipts[n-1].bytes += bytes
		return
	}
	o.receipts = append(o.receipts, receipt{to, bytes})
}

// Vector finishes the output and returns its entries. They are valid until
// Reset, and the caller may advance them as bytes are written.
func (o *Output) Vector() [][]byte {
	o.seal()
	return o.vec
}

// Reset forgets everything, releases what was held, and tells the links that their bytes
// have left for the socket.
func (o *Output) Reset() {
	for i := range o.held {
		o.held[i].Release()
	}
	clear(o.held)
	for i := range o.old {
		o.old[i].Release(1)
	}
	clear(o.old)
	clear(o.vec)
	o.held, o.old, o.vec = o.held[:0], o.old[:0], o.vec[:0]
	if o.cur != nil {
		o.cur.Release(1)
		o.cur = nil
	}
	o.start, o.used, o.size = 0, 0, 0
	o.allocated, o.spent = 0, false
	for i := range o.receipts {
		o.receipts[i].to.Written(o.receipts[i].bytes)
	}
	clear(o.receipts)
	o.receipts = o.receipts[:0]
}
