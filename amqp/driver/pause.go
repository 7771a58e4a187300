package driver

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
)

// A pause is a time in which little is read from a peer, because it has more in memory than it
// may, or waits for CPU time (buffers.Holder). Most of what it sends stays in its socket. It still gets what there is for
// it, heartbeats included, and its silence is not held against it. A pause is guarded by
// Driver.mu.
type pause struct {
	on     bool
	turn   time.Time // of the next small read: what frees memory may be among the rest
	looked time.Time // when check has asked the system last
	gone   bool      // the peer has closed its socket, behind what is still to be read
}

// pauseTurn is the time between two reads from a peer that has too much in memory.
const pauseTurn = 250 * time.Millisecond

// turnSpacing is the average time between the turns of any two peers while no memory is free. What they bring adds up.
const turnSpacing = 25 * time.Millisecond

// maxPauseTurn bounds the time between two reads, however many peers wait.
const maxPauseTurn = 5 * time.Second

// untilTurn is the time until the next small read.
func (d *Driver) untilTurn() time.Duration {
	if pool := d.holder.Pool(); pool.Free() < 0 {
		return min(max(pauseTurn, time.Duration(pool.Waiters())*turnSpacing), maxPauseTurn)
	}
	return pauseTurn
}

// awaitMemory waits until the peer may have more in memory, or has its turn for a small read. It
// is called by the reader with mu held, which it gives up meanwhile.
func (d *Driver) awaitMemory() {
	p := &d.pause
	if d.short() {
		d.in.rest(d.in.need)
		p.on, p.turn = true, time.Now().Add(d.untilTurn())
		d.arm(time.Now())
		for d.short() && time.Now().Before(p.turn) {
			d.written.Wait()
		}
		d.in.size = minRead
	}
	if p.gone && d.holder.Pool().Exhausted() && !d.conn.Ended() {
		d.conn.Lost(amqp.Errorf(amqp.CondResourceLimitExceeded, "the client disconnected before the router had read its last messages, because the router was short of memory"))
	}
	if p.on && !d.short() {
		p.on = false
		d.lastRead.Store(int64(time.Since(d.started)))
		d.arm(time.Now())
	}
}

// mayPause is false if awaitMemory has nothing to do.
func (d *Driver) mayPause() bool {
	return d.pause.on || d.pause.gone || d.holder.Suspended() || d.holder.Exceeded()
}

// short tells whether the peer has too much in memory, or is suspended. One that has gone does not wait: what it
// has left in its socket is read, or lost if there is no memory at all. The end of the connection
// frees what belongs to messages that are not complete.
func (d *Driver) short() bool {
	suspended := d.holder.Suspended()
	if !suspended && d.holder.Room() >= 0 {
		return false
	}
	return d.conn.Opened() && !d.failed && !d.pause.gone && (suspended || d.holder.Wait())
}

// lookEvery is the least time between two looks whether a peer has gone.
const lookEvery = time.Second

// check looks whether the peer has gone.
func (p *pause) check(w wire, now time.Time) {
	if p.on && !p.gone && now.Sub(p.looked) >= lookEvery {
		p.looked, p.gone = now, w.hungUp()
	}
}

// relieve has the connection go on after memory was short.
func (d *Driver) relieve() {
	d.conn.Post(transport.Post{To: d})
	d.Kick()
}

// HandlePost implements transport.PostHandler, for relieve.
func (d *Driver) HandlePost(*transport.Post) {
	d.conn.Relieve()
	d.written.Broadcast()
}

// Paused tells whether little is read from the peer, because it has too much in memory. It
// is called under Do.
func (d *Driver) Paused() bool { return d.pause.on && !d.holder.Suspended() }
