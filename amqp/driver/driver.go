package driver

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/internal/lock"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// Options are the driver's own settings of a connection.
type Options struct {
	// HandshakeTimeout is how long the peer may take until its open. Zero means
	// DefaultHandshakeTimeout.
	HandshakeTimeout time.Duration
	// Trusted peers, such as this process itself, never wait for memory.
	Trusted bool
	// Pool is where the peer's memory counts.
	Pool *buffers.Pool
	// Kind says how a peer that is not Trusted is kept within its share of that.
	Kind buffers.Kind
}

// DefaultHandshakeTimeout is how long a peer that has connected may take until
// its open: long enough for a slow TLS and SASL exchange, short enough that
// those who connect and say nothing do not pile up.
const DefaultHandshakeTimeout = 15 * time.Second

// CloseTimeout is how long a peer may take to answer a close.
const CloseTimeout = 2 * time.Second

// A Driver runs one connection.
type Driver struct {
	opts   Options
	wire   wire
	conn   *transport.Conn
	holder *buffers.Holder // counts the memory that the peer causes
	ended  func(error)

	again atomic.Bool // work may be there that nobody has looked at

	mu      lock.Mutex[Driver] // guards conn and all below it, and these fields
	out     transport.Output
	writing bool      // out is being written; it may not be touched
	written sync.Cond // told when something changes that the reader may wait for
	phase   phase     // what the timer was last set for
	failed  bool      // nothing can be written to the socket any more
	cause   error     // why

	started   time.Time
	lastRead  atomic.Int64  // nanoseconds after started: the clock of the system may be set meanwhile
	extended  time.Duration // likewise; the idle time-out does not expire before
	lastWrite time.Time
	closeBy   time.Time // when a peer that was sent close must have answered
	timer     *time.Timer
	lingering bool // the reader is in lingeringClose
	done      bool
	ahead     ahead
	pause     pause

	// Only the reader uses these.
	in          input
	readsAhead  bool  // bytes or an error may be in ahead, or will be
	opened      bool  // as of the last read
	timedUntil  int64 // it has had a long turn, so the CPU time of its turns is measured until then
	bannedUntil int64 // by clock.Now; see banFactor

	BytesIn, BytesOut atomic.Uint64
}

// New makes a Driver for an established socket. first, if not nil, are bytes
// that have been read from it already.
func New(c net.Conn, first []byte, opts Options, cfg transport.Config, h transport.Handler) *Driver {
	if opts.HandshakeTimeout == 0 {
		opts.HandshakeTimeout = DefaultHandshakeTimeout
	}
	d := &Driver{opts: opts}
	d.written.L = (*waitLock)(d)
	if opts.Trusted {
		opts.Kind = buffers.Unlimited
	}
	d.holder = opts.Pool.NewHolder(opts.Kind, d.relieve)
	d.in.holder, d.out.Holder, cfg.Holder = d.holder, d.holder, d.holder
	if s, layered := layer[*socket](c); layered {
		d.wire = newLayeredWire(c, s, d.holder, d.Kick)
	} else {
		d.wire = newWire(c)
	}
	if len(first) > 0 {
		d.in.chunk = buffers.GetChunk(d.holder, max(len(first), minRead))
		d.in.end = copy(d.in.chunk.Bytes(), first)
		d.in.fresh = true
	}
	d.conn = transport.NewConn(cfg, h, d)
	d.conn.Pace(d.wire.limits())
	return d
}

// Conn is the connection's state. It may be used under Do only, except for what
// says otherwise.
func (d *Driver) Conn() *transport.Conn { return d.conn }

// Run serves the connection until it has ended. It returns nil when both sides
// closed it.
func (d *Driver) Run() (err error) {
	var running sync.WaitGroup
	running.Add(1)
	d.Serve(func(result error) {
		err = result
		running.Done()
	})
	running.Wait()
	return err
}

// Serve is Run for a caller that has nothing to wait for: it calls ended with the result. On a socket of Poll it returns as soon
// as there is nothing to read, and otherwise after that call.
func (d *Driver) Serve(ended func(error)) {
	now := time.Now()
	d.mu.Lock()
	d.ended = ended
	d.started, d.lastWrite = now, now
	d.lastRead.Store(0)
	d.timer = time.AfterFunc(d.opts.HandshakeTimeout, d.tick)
	d.phase = d.currentPhase()
	d.conn.Start()
	d.leave()
	d.readLoop()
}

// finish is the last thing that the reader does.
func (d *Driver) finish() {
	d.mu.Lock()
	d.done = true
	d.timer.Stop()
	if !d.conn.Ended() {
		d.conn.Lost(lost(d.cause))
	}
	d.failed = true
	d.leave()
	d.mu.Lock()
	if d.writing || d.ahead.reading {
		d.wire.abort()
	}
	for d.writing || d.ahead.reading {
		d.written.Wait()
	}
	d.ahead.drop()
	d.out.Reset()
	d.in.drop()
	err := d.cause
	d.leave()
	d.wire.close()
	d.holder.Close()
	if err == errEnded {
		err = nil
	}
	d.ended(err)
}

var errEnded = errors.New("ended")

// lost says how a connection was lost. The sockets of package websocket say so themselves.
func lost(cause error) *amqp.Error {
	var said *amqp.Error
	var op *net.OpError
	var call *os.SyscallError
	switch {
	case errors.As(cause, &said):
		return said
	case errors.Is(cause, io.EOF):
		return amqp.Errorf(amqp.CondConnectionForced, amqp.SocketClosed)
	case errors.As(cause, &op) && op.Op == "remote error": // how crypto/tls names an alert
		return amqp.Errorf(amqp.CondConnectionForced, "the peer refused the TLS connection (%s)", strings.TrimPrefix(op.Err.Error(), "tls: "))
	case errors.As(cause, &call):
		cause = call.Err
	case errors.As(cause, &op): // its addresses are known
		cause = op.Err
	}
	return amqp.Errorf(amqp.CondConnectionForced, "the connection was lost (%v)", cause)
}

// A phase is a time of a connection's life in which its timer waits for other
// things than before.
type phase struct{ opened, closing, lingers bool }

func (d *Driver) currentPhase() phase {
	return phase{d.conn.Opened(), d.conn.Closing(), !d.conn.Idle()}
}

// lingeringClose lets the peer read what it was sent: closing a socket with
// unread bytes would reset the connection and discard our last words.
func (d *Driver) lingeringClose() {
	d.finishWrites()
	d.wire.closeWrite()
	d.wire.setReadDeadline(time.Now().Add(time.Second))
	for range 64 {
		d.in.start = d.in.end
		if d.read(true) != nil {
			break
		}
	}
	d.finishWrites() // the closing record of TLS or WebSocket
}

// finishWrites waits for the last writes of a connection that has ended, until the close timeout.
func (d *Driver) finishWrites() {
	d.mu.Lock()
	d.lingering = true
	d.arm(time.Now())
	for d.writing && !d.overdue(time.Now()) {
		d.written.Wait()
	}
	d.leave()
}

// lose records that the socket is of no use. It is called with mu held.
func (d *Driver) lose(err error) {
	if d.ahead.cancel != nil {
		d.ahead.cancel()
	}
	if d.cause == nil {
		d.cause = err
	}
	if errors.Is(err, io.EOF) && d.conn.Ended() {
		d.cause = errEnded
	}
}

// Do runs f under the connection's lock and then does what it has caused.
func (d *Driver) Do(f func(c *transport.Conn)) {
	d.mu.Lock()
	d.conn.Now = clock.Now()
	f(d.conn)
	d.leave()
}

// Kick implements transport.Owner.
func (d *Driver) Kick() {
	var w worklist
	d.kick(&w)
	w.drain()
}

func (d *Driver) kick(w *worklist) {
	d.again.Store(true)
	d.run(w)
}

// A waitLock is Driver.mu for who waits for Driver.written. Like any holder of that lock, it looks for news after unlocking.
type waitLock Driver

func (l *waitLock) Lock() { l.mu.Lock() }

func (l *waitLock) Unlock() {
	if l.mu.Unlock(); l.again.Load() {
		go (*Driver)(l).Kick()
	}
}

// run processes what is there, unless another goroutine holds the lock: that one
// checks d.again after unlocking.
func (d *Driver) run(w *worklist) {
	for !w.spent() && d.again.Load() && d.mu.TryLock() {
		d.again.Store(false)
		d.conn.Now = clock.Now()
		d.unlock(w)
	}
	if w.spent() && d.again.Load() {
		w.owners = append(w.owners, d)
	}
}

// leave ends a hold of mu: it handles the inbox, writes, unlocks and serves the
// connections that have been touched.
func (d *Driver) leave() {
	var w worklist
	d.unlock(&w)
	d.run(&w)
	w.drain()
}

func (d *Driver) unlock(w *worklist) {
	if rest, locked := d.pump(w); locked {
		d.release(rest, w)
	}
}

// release unlocks after pump.
func (d *Driver) release(rest [][]byte, w *worklist) {
	w.owners = d.conn.Touched(w.owners)
	if rest != nil {
		w.shared = true
		go d.writer(rest)
	}
	d.mu.Unlock()
}

// pump handles the inbox and writes until there is nothing to write, or the
// socket is full, in which case it returns what is left to be written, or it has
// done enough. It is called with mu held and releases it while it writes. If somebody has taken it meanwhile, an impatient
// caller leaves the rest to a goroutine, and no longer holds it.
func (d *Driver) pump(w *worklist) (rest [][]byte, locked bool) {
	for {
		d.conn.HandleInbox()
		if d.writing {
			return nil, true
		}
		if d.failed {
			d.out.Reset()
			return nil, true
		}
		if w.spent() {
			d.again.Store(true) // there may be more
			return nil, true
		}
		w.rounds++
		d.conn.Encode(&d.out)
		n := d.out.Len()
		if n == 0 && !d.wire.buffered() {
			return nil, true
		}
		d.writing = true
		vec := d.out.Vector()
		d.mu.Unlock()
		rest, err := d.wire.tryWrite(vec)
		if !w.impatient {
			d.mu.Lock()
		} else if !d.mu.TryLock() {
			w.shared = true
			go d.endTryLater(n, rest, err)
			return nil, false
		}
		if d.endTry(n, rest, err) {
			return rest, true
		}
	}
}

// endTry handles the result of tryWrite for n bytes. It returns true if a writer has to wait for the socket.
func (d *Driver) endTry(n int, rest [][]byte, err error) bool {
	if err == nil && rest != nil {
		d.conn.Blocked.Store(true)
		return true
	}
	d.endWrite(n, err)
	return false
}

// endTryLater waits for the lock, and goes on where pump has stopped.
func (d *Driver) endTryLater(n int, rest [][]byte, err error) {
	d.mu.Lock()
	blocked := d.endTry(n, rest, err)
	if d.leave(); blocked {
		d.writer(rest)
	}
}

// endWrite ends a write of n bytes.
func (d *Driver) endWrite(n int, err error) {
	d.writing = false
	d.written.Broadcast()
	d.out.Reset()
	if err != nil {
		// What the peer has sent before it went is still to be read.
		d.failed = true
		d.lose(err)
		d.wire.setReadDeadline(time.Now().Add(CloseTimeout))
		return
	}
	d.conn.Pace(d.wire.limits())
	if n > 0 { // a pong is no heartbeat
		d.lastWrite = time.Now()
		d.BytesOut.Add(uint64(n))
	}
}

// writer waits for the socket where nobody else may: it lives until all that
// has piled up is written.
func (d *Driver) writer(rest [][]byte) {
	var w worklist
	for rest != nil {
		w.rounds = 0
		since := clock.Now()
		err := d.wire.write(rest)
		d.mu.Lock()
		d.conn.Unblock(since, clock.Now())
		d.endWrite(d.out.Len(), err)
		rest, _ = d.pump(&w)
		w.owners = d.conn.Touched(w.owners)
		if d.conn.Ended() && rest == nil && !d.lingering {
			d.wire.setReadDeadline(time.Now()) // wake the reader, which closes
		}
		d.mu.Unlock()
		d.run(&w)
		w.drain()
	}
}

// A worklist holds the connections that a goroutine has yet to serve. Others add
// to what there is to write all the time, and a reader that went on for as long as
// there is something would read nothing meanwhile: after some rounds the rest is
// for a goroutine of its own.
type worklist struct {
	owners    []transport.Owner
	rounds    int  // of writing
	impatient bool // the goroutine is an event loop, which waits for no lock
	shared    bool // another goroutine has got some of the work
}

// maxRounds is how many times a goroutine writes before it does what it is there
// for.
const maxRounds = 64

func (w *worklist) spent() bool { return w.rounds >= maxRounds }

// drain serves the connections in the order in which they were added, so that the outcomes and
// credit that several of them cause for one source share a write.
func (w *worklist) drain() {
	for i := 0; i < len(w.owners); i++ {
		if w.spent() {
			rest := worklist{owners: w.owners[i:]}
			w.owners = nil
			go rest.drain()
			return
		}
		o := w.owners[i]
		w.owners[i] = nil
		if i+1 < len(w.owners) && w.owners[i+1] == o {
			continue
		}
		w.kick(o)
	}
	w.owners = w.owners[:0]
}

func (w *worklist) kick(o transport.Owner) {
	if d, ok := o.(*Driver); ok {
		d.kick(w)
	} else {
		o.Kick()
	}
}

// Close begins an orderly end.
func (d *Driver) Close(err *amqp.Error) {
	d.mu.Lock()
	d.conn.Close(err)
	if d.conn.Ended() {
		d.lose(errEnded)
		d.wire.setReadDeadline(time.Now())
	}
	d.written.Broadcast()
	d.arm(time.Now())
	d.leave()
}

// HangUp ends the connection without a close. Clients take that for a failure of the network,
// and those that connect again by themselves do so at once. After a close some wait until
// their idle time-out has passed. What has been written before still arrives.
//
// Qpid JMS does get a close, because nothing else makes it give up its unsettled sends. If it
// still has one, closing that producer while the client reconnects blocks without a timeout.
func (d *Driver) HangUp(why *amqp.Error) {
	needsClose := false
	d.Do(func(c *transport.Conn) { needsClose = c.Quirks().QpidJMS }) // Do also writes the last outcomes
	if needsClose {
		d.Close(why)
		return
	}
	d.mu.Lock()
	d.conn.Abandon(why)
	d.lose(errEnded)
	d.written.Broadcast()
	if !d.writing { // else the writer wakes the reader when it has finished
		d.wire.setReadDeadline(time.Now())
	}
	d.leave()
}

// Abort drops the connection without a word.
func (d *Driver) Abort() {
	d.mu.Lock()
	d.conn.Abandon(amqp.Errorf(amqp.CondConnectionForced, "aborted"))
	d.failed = true
	d.lose(errEnded)
	d.written.Broadcast()
	d.leave()
	d.wire.abort()
}
