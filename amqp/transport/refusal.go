package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
)

// A Refusal is an error with which this end answers the peer's attach or messages, or ends a link or session because of the
// peer's input. Handler.Closed reports the errors of the connection itself.
type Refusal struct {
	Err      *amqp.Error
	Attach   *frames.Attach // the refused attach; nil for other refusals
	Link     Link           // nil if there is none
	Messages int            // number of rejected messages
	To       string         // the address of those messages, if the link has none
	Idle     bool           // the connection is closed as idle while the peer holds messages of Link
}

// ReportRefusal calls Config.OnRefusal, unless r has no error.
func (c *Conn) ReportRefusal(r Refusal) {
	if c.cfg.OnRefusal != nil && r.Err != nil {
		c.cfg.OnRefusal(r)
	}
}
