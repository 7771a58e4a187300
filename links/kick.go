package links

import "sluice/amqp/transport"

// Kick has c served from a place that may not take its lock.
func Kick(c *transport.Conn) { c.Wake(nil) }
