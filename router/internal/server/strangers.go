package server

import (
	"cmp"
	"errors"
	"fmt"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// Connecting with another protocol is the most frequent mistake in a new setup. Such a program gets no answer that it
// understands, so the log has to say what is wrong.

// strangers says what is wrong with a client that speaks another protocol.
var strangers = map[frames.OtherProtocol]string{
	frames.AMQP091: "the client speaks AMQP 0-9-1, which is another protocol than AMQP 1.0; use a client library for AMQP 1.0",
	frames.OldAMQP: "the client speaks an older version of AMQP; use a client library for AMQP 1.0",
	frames.HTTP:    "the client speaks HTTP, but this port is for AMQP; HTTP needs a listener with http: yes",
	frames.TLS:     "the client began with TLS, but the listener has no sslProfile; set one, or let the client use amqp:// instead of amqps://",
	frames.PROXY:   "the client began with a PROXY protocol header; if it is a load balancer, add its address to proxyProtocolFrom of the listener",
}

// stranger explains the mistake of a client that does not speak AMQP 1.0. It returns "" for other clients, including a
// client that has sent nothing, which is a probe. It is called when the connection has ended.
func stranger(c *transport.Conn, why *transport.CloseCause) string {
	if c.Strange == nil || why == nil || why.Err == nil {
		return ""
	}
	return cmp.Or(strangers[frames.Spoken(c.Strange)], why.Err.Description)
}

// elsewhere has the advice for a connector whose peer speaks another protocol.
var elsewhere = map[frames.OtherProtocol]string{
	frames.AMQP091: "enable AMQP 1.0 there",
	frames.OldAMQP: "enable AMQP 1.0 there",
	frames.TLS:     "set sslProfile",
	frames.HTTP:    "set port to the AMQP port of the peer, or websocket: yes",
}

// A failure is the reason why a connector's connection has ended. Its text leaves out the error condition, because the peer
// has not sent the error.
type failure struct{ err *amqp.Error }

func (f failure) Error() string { return f.err.Description }
func (f failure) Unwrap() error { return f.err }

// explain adds advice to the error of a connector's connection if the peer speaks another protocol.
func explain(c *connection, err error) error {
	var e *amqp.Error
	if first := c.Driver.Conn().Strange; first != nil && errors.As(err, &e) {
		return fmt.Errorf("%w; %s", failure{e}, cmp.Or(elsewhere[frames.Spoken(first)], "set port to the AMQP port of the peer"))
	}
	return err
}
