package transport

import (
	"time"

	"sluice/buffers"
)

const (
	pingInterval = int64(3 * time.Second)
	// The first pings may wait for a peer that is still setting up, so they follow each other at once:
	// minInitialPings of them, and up to maxInitialPings while the path looks long.
	minInitialPings, maxInitialPings = 2, 6
	// A connection that carries less than quietBytes between two answers has no significant queue.
	quietBytes = 16 << 10
)

// A pinger measures the RTT with flows that ask for an echo, so that it is known while the peer sends
// no messages. It has no timer: heartbeats arrive often enough. It is guarded by the connection's lock.
type pinger struct {
	link     *Endpoint
	due      int64 // when to send the next ping, by clock.Now
	sent     int64 // when the unanswered ping was sent; 0 if there is none
	bytes    int64 // read and written since the last answer
	answered int64 // when the last answered ping was sent; the peer has received everything sent before it
	count    int   // number of pings sent, capped at maxInitialPings
}

// Ping makes the connection measure its RTT on this attached link. The peer must answer an echo at once, and send no other
// flows on the link. It must also accept a lower incoming-window, with which idle sessions take back their growth.
func (e *Endpoint) Ping() {
	e.Conn().ping = pinger{link: e}
	e.WantFlow()
}

func (p *pinger) active() bool { return p.link != nil }

// read counts input, and starts a ping if one is due.
func (p *pinger) read(now int64, bytes int) {
	p.bytes += int64(bytes)
	if p.link != nil && p.sent == 0 && now >= p.due {
		p.link.WantFlow()
	}
}

// start reports whether the flow that e is sending is a ping, and if so records it as sent.
func (p *pinger) start(e *Endpoint, now int64) bool {
	if e != p.link || p.sent != 0 || now < p.due {
		return false
	}
	p.sent = now
	p.count = min(p.count+1, maxInitialPings)
	if p.count == maxInitialPings || (p.count >= minInitialPings && e.Conn().RTT() < buffers.LongRTT) {
		p.due = now + pingInterval
	}
	return true
}

// finish handles a flow that has arrived on e. If the flow answers a ping, it yields an RTT sample.
func (p *pinger) finish(e *Endpoint) {
	if c := e.Conn(); e == p.link && p.sent != 0 {
		initial := p.due == 0 // initial pings are too close together to show that the path has become longer
		c.rtt.add(c.Now-p.sent, true, !initial && p.bytes < quietBytes)
		p.sent, p.bytes, p.answered = 0, 0, p.sent
		c.Sessions((*Session).reviewGrant)
		p.read(c.Now, 0)
	}
}
