package edges

import (
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
)

// Close is the former name of Edge.Closed.
//
// Deprecated: Use [Edge.Closed].
func (e *Edge) Close() { e.Closed() }

// Start is the former name of Edge.Opened.
//
// Deprecated: Use [Edge.Opened].
func (e *Edge) Start(c *transport.Conn, peer *frames.Open) {
	if err := e.Opened(c, peer); err != nil {
		c.Close(err)
	}
}

// Way returns the links to the edge router.
//
// Deprecated: Use [Edge.Carried] for their counters.
func (e *Edge) Way() *links.Way { return e.way }
