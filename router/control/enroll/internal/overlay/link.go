package overlay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// A Peer is the authenticated site at the other end of a connection.
type Peer struct {
	Site
	Dialled bool // by this site
	// Check returns an error once the peer is no longer trusted. The peer is then sent only the CRL that says so, for its
	// log and for the sites behind it.
	Check func() error
	// Working is called when the peer has sent a valid first frame. It may be nil.
	Working func()
	// Stop ends the connection when it is closed. It may be nil.
	Stop <-chan struct{}
}

// A link is one connection to a neighbour. It has a reader, a writer, a fetcher, and a goroutine for each call it serves.
type link struct {
	Peer
	node    *Node
	conn    net.Conn
	began   time.Time
	workers sync.WaitGroup
	done    <-chan struct{}

	out         chan frame // to the writer
	announceDue chan struct{}
	fetchDue    chan struct{}
	serving     chan struct{} // slots for the peer's calls
	calls       calls

	// Guarded by node.mu.
	greeted  bool // the peer has sent its first frame
	remote   state
	rejected map[string]rejection // by item
}

var errEnded = errors.New("this site has ended the connection")

// Serve runs a connection until it fails, the peer is no longer trusted, or ctx is done. It closes c.
func (n *Node) Serve(ctx context.Context, c net.Conn, p Peer) error {
	defer func() { _ = c.Close() }()
	if err := p.Check(); err != nil {
		return err
	}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	slots := maxServing
	if p.Edge {
		slots = maxServingEdge
	}
	l := &link{
		Peer: p, node: n, conn: c, began: time.Now(), done: running.Done(), out: make(chan frame),
		announceDue: make(chan struct{}, 1), fetchDue: make(chan struct{}, 1), serving: make(chan struct{}, slots),
		rejected: map[string]rejection{},
	}
	if err := n.add(l); err != nil {
		return err
	}
	number, crl := n.opts.CRL.Current() // read before the peer's CRL can replace it
	l.workers.Go(func() { stop(l.write(running, &announcer{link: l})) })
	l.workers.Go(func() { stop(l.read(running)) })
	l.workers.Go(func() { l.fetch(running, number, crl) })
	select {
	case <-running.Done():
	case <-p.Stop:
		stop(errEnded)
	}
	n.remove(l)
	_ = c.Close()
	l.workers.Wait()
	if err := context.Cause(running); ctx.Err() == nil && !errors.Is(err, errEnded) {
		return err
	}
	return nil
}

func (n *Node) add(l *link) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !l.Dialled {
		if n.inbound[l.Name] == maxInbound {
			return fmt.Errorf("site %q has %d connections already", l.Name, maxInbound)
		}
		n.inbound[l.Name]++
	}
	n.links[l] = struct{}{}
	return nil
}

func (n *Node) remove(l *link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !l.Dialled {
		n.inbound[l.Name]--
		if n.inbound[l.Name] == 0 {
			delete(n.inbound, l.Name)
		}
	}
	delete(n.links, l)
	if !l.Edge {
		n.updateRouteLocked()
	}
}

// status reports whether the peer has sent its first frame, and returns the state that it has last announced.
func (l *link) status() (greeted bool, s state) {
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	return l.greeted, l.remote
}

func (l *link) setStatus(s state) {
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	l.greeted, l.remote = true, s
	if !l.Edge {
		l.node.updateRouteLocked()
	}
}

// send hands a frame to the writer. It returns false if ctx or the link has ended first.
func (l *link) send(ctx context.Context, f frame) bool {
	select {
	case l.out <- f:
		return true
	case <-ctx.Done():
	case <-l.done:
	}
	return false
}

// write owns the writing side of the connection.
func (l *link) write(ctx context.Context, a *announcer) error {
	idle := time.NewTimer(heartbeat)
	defer idle.Stop()
	if err := writeFrame(l.conn, a.greeting()); err != nil {
		return err
	}
	due := l.announceDue
	pause := (<-chan time.Time)(nil)
	for {
		var frames []frame
		select {
		case <-ctx.Done():
			return nil
		case <-due:
			frames, due, pause = a.next(), nil, time.After(announceInterval)
		case <-pause:
			due = l.announceDue
			pause = nil
		case f := <-l.out:
			frames = []frame{f}
		case <-idle.C:
			frames = []frame{{}}
		}
		if l.Check() != nil {
			return l.dismiss()
		}
		for _, f := range frames {
			if err := writeFrame(l.conn, f); err != nil {
				return err
			}
			idle.Reset(heartbeat)
		}
	}
}

func (l *link) dismiss() error {
	_, crl := l.node.opts.CRL.Current()
	_ = writeFrame(l.conn, frame{Op: opPush, body: crl}) // the connection ends either way
	return errEnded
}

// PushCRL sends the CRL as the first and only frame of a connection, to a peer that is not trusted enough for Serve.
func PushCRL(c net.Conn, crl []byte) error {
	return writeFrame(c, frame{State: new(state), Op: opPush, body: crl})
}

// read owns the reading side of the connection.
func (l *link) read(ctx context.Context) error {
	for first := true; ; first = false {
		_ = l.conn.SetReadDeadline(time.Now().Add(idleTimeout))
		f, size, err := readFrame(l.conn)
		if err != nil {
			return err
		}
		if !sleep(ctx, l.node.charge(l.Site, size)) {
			return nil
		}
		if l.Check() != nil { // the writer ends the connection, unless the peer is trusted again by then
			wake(l.announceDue)
			sleep(ctx, idleTimeout)
			return errEnded
		}
		if first && f.State == nil {
			return ErrTooOld
		}
		l.dispatch(ctx, f)
		if first && l.Working != nil {
			l.Working()
		}
	}
}

func (l *link) dispatch(ctx context.Context, f frame) {
	if f.State != nil {
		l.setStatus(*f.State)
		wake(l.fetchDue)
	}
	switch f.Op {
	case opPush:
		l.node.refused(l.node.opts.CRL.Name, l.Site, l.node.acceptCRL(l.Site, f.body))
	case opReply, opDone:
		l.calls.deliver(f)
	case opFetch, opOffer, opAsk:
		l.serve(ctx, f)
	}
}

// serve answers a call of the peer in a new goroutine. If the peer has too many calls in progress, it replies ErrBusy
// instead, which may block the reader.
func (l *link) serve(ctx context.Context, f frame) {
	if !acquire(l.serving) {
		l.send(ctx, frame{Op: opDone, Call: f.Call, Code: codeOf(ErrBusy)})
		return
	}
	l.workers.Go(func() {
		reply := func(r frame) {
			r.Op = opReply
			r.Call = f.Call
			l.send(ctx, r)
		}
		var err error
		switch f.Op {
		case opFetch:
			err = l.serveFetch(f, reply)
		case opOffer:
			if !l.Edge && l.node.floods.claim(f.Flood, l) {
				reply(frame{})
			}
		default:
			err = l.serveAsk(ctx, f, reply)
		}
		l.send(ctx, frame{Op: opDone, Call: f.Call, Code: codeOf(err)})
		<-l.serving
	})
}

func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
