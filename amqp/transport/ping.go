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
	// A connection that carries less than quietBytes between two answers has no queue to speak of.
	quietBytes = 16 << 10
)

// A pinger measures the RTT with flows that ask for an echo, so that it is known while the peer sends
// no messages. It has no timer: heartbeats arrive often enough.
type pinger struct {
	link     *Endpoint
	due      int64 // when to send the next
	sent     int64 // 0 while none is under way
	bytes    int64 // read and written since the last answer
	answered int64 // when the last one with an answer was sent; the peer has all that went before
	count    int   // of those sent, up to maxInitialPings
}

// Ping has the connection measure its RTT on this attached link. The peer must answer an echo at
// once, and send no other flows on the link. It must also accept a lower incoming-window, with which
// idle sessions take back their growth.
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

// start tells whether the flow that e is sending is a ping.
func (p *pinger) start(e *Endpoint, now int64) bool {
	if e != p.link || p.sent != 0 || now < p.due {
		return false
	}
	p.sent, p.count = now, min(p.count+1, maxInitialPings)
	if p.count == maxInitialPings || p.count >= minInitialPings && e.Conn().RTT() < buffers.LongRTT {
		p.due = now + pingInterval
	}
	return true
}

// finish takes a flow that has arrived on e.
func (p *pinger) finish(e *Endpoint) {
	if c := e.Conn(); e == p.link && p.sent != 0 {
		initial := p.due == 0 // these come too close together to show that the path has become longer
		c.rtt.add(c.Now-p.sent, true, !initial && p.bytes < quietBytes)
		p.sent, p.bytes, p.answered = 0, 0, p.sent
		c.Sessions((*Session).reviewGrant)
		p.read(c.Now, 0)
	}
}
