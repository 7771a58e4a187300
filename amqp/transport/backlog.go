package transport

// A Backlog holds, in order, the frames that an incoming link has received and not yet pulled ("stage one" in package links).
// They keep occupying the session's incoming-window, and so eventually stop the peer. F is the link's record of a frame.
//
// The methods take the endpoint of that link, which has to implement Waiting. The zero value is empty. A Backlog is
// guarded by the lock of the link's connection.
type Backlog[F interface{ PayloadLen() int }] struct {
	frames []F
	bytes  int64
}

// Len is the number of frames.
func (b *Backlog[F]) Len() int { return len(b.frames) }

// Bytes is the total size of the frames' payloads.
func (b *Backlog[F]) Bytes() int64 { return b.bytes }

// Frames returns the frames, oldest first, without copying them. The caller may change everything except their payloads.
func (b *Backlog[F]) Frames() []F { return b.frames }

// Push adds a frame, which should no longer pin the buffer that it was read into.
func (b *Backlog[F]) Push(e *Endpoint, f F) {
	if len(b.frames) == 0 {
		e.SetBacklog(true)
	}
	size := int64(f.PayloadLen())
	b.frames = append(b.frames, f)
	b.bytes += size
	e.session.Backlog(1, size)
}

// Pop removes and returns the oldest frame. The link must call Session.Pulled for it, as for a frame that has not waited.
func (b *Backlog[F]) Pop(e *Endpoint) F {
	f := b.frames[0]
	clear(b.frames[:1])
	b.frames = b.frames[1:]
	if len(b.frames) == 0 {
		b.frames = nil
		e.SetBacklog(false)
	}
	size := int64(f.PayloadLen())
	b.bytes -= size
	e.session.Backlog(-1, -size)
	return f
}

// Drop empties the backlog. It passes each frame to release, and frees the frame's slot in the incoming-window.
func (b *Backlog[F]) Drop(e *Endpoint, release func(F)) {
	for len(b.frames) > 0 {
		release(b.Pop(e))
		e.session.Pulled(1)
	}
}
