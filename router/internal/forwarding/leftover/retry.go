package leftover

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
)

const (
	minRetry = time.Millisecond
	maxRetry = time.Second
)

// A Retry has a link that is held back ask for credit again. It can wait for several addresses, a broker or memory, so it polls.
type Retry struct {
	timer   transport.Timer
	backoff time.Duration
}

// Start schedules the next attempt, unless there is one.
func (p *Retry) Start(r *links.Receiver) {
	if !p.timer.Running() {
		p.backoff = min(max(p.backoff*5/4, minRetry), maxRetry)
		p.timer.Set(r.Conn(), p.backoff, r.Relieve)
	}
}

// Stop cancels it, and resets the backoff.
func (p *Retry) Stop() {
	p.timer.Stop()
	p.backoff = 0
}
