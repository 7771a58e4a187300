package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
)

// A Refusal is an error with which this end answers the peer's attach or messages, or ends a link or session because
// of what the peer has sent. Handler.Closed reports the errors of the connection itself.
type Refusal struct {
	Err      *amqp.Error
	Attach   *frames.Attach // nil unless it is refused
	Link     Link           // nil if there is none
	Messages int            // how many are rejected
	To       string         // their address, if the link has none
	Idle     bool           // the connection is closed as idle while the peer holds messages of Link
}

// ReportRefusal calls Config.OnRefusal, unless r has no error.
func (c *Conn) ReportRefusal(r Refusal) {
	if c.cfg.OnRefusal != nil && r.Err != nil {
		c.cfg.OnRefusal(r)
	}
}
