package server

import (
	"errors"
	"io"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/control/logging"
	"sluice/router/internal/shutdown"
)

// logEnd logs one line that says what a connection did and why it ended, and returns the error that ended it. A peer that
// never sent a frame is normally a probe or a port scan, and is logged at debug level.
func (s *Server) logEnd(c *connection, cause *transport.CloseCause, err error) error {
	event := func() *zerolog.Event { // a function, because creating an event counts against the throttle
		switch {
		case !c.Opened || c.looks:
			return c.Log.Debug()
		case c.Role.BetweenRouters() && s.Ready() && c.Handler.Container != s.cfg.ID: // the loss of another router deserves a warning
			return c.Log.Warn()
		}
		return c.lines(s, "Connection Closed").Info()
	}
	switch {
	case errors.Is(err, io.EOF) && !c.Opened && c.login.Reason != "": // the client has left after its login was refused
		c.account(c.throttled(s, "authentication failed").Warn()).Str("tried", c.login.Tried()).Str("because", c.login.Reason).Msg("Connection Closed: authentication failed")
		return err
	case errors.Is(err, io.EOF) && c.WebSocket && c.Driver.Conn().Unanswered() != "":
		c.account(c.Log.Debug()).Msg("Connection Closed: a web page asked for the login mechanisms, and did not log in")
		return err
	case errors.Is(err, io.EOF) && c.In && c.Driver.Conn().Unanswered() != "":
		c.account(c.throttled(s, "authentication failed").Warn()).Msg("Connection Closed: " + c.Driver.Conn().Unanswered())
		return err
	case c.In && stranger(c.Driver.Conn(), cause) != "":
		c.throttled(s, "Connection Closed (not AMQP 1.0)").Warn().Str("listener", c.listener).Msg("Connection Closed: " + stranger(c.Driver.Conn(), cause))
		return err
	case errors.Is(err, io.EOF) && !closedFor(cause):
		c.account(event()).Msg("Connection Closed: " + amqp.SocketClosed)
		return err
	case cause != nil && cause.Err != nil:
		kind := "Connection Closed with an error"
		switch {
		case cause.Err.Condition == amqp.CondUnauthorizedAccess:
			kind = "authentication failed"
		case cause.Err.Condition == amqp.CondInternalError && !c.Opened: // the login could not be checked
			kind = loginPutOff
		}
		log := &c.Log
		if c.Connector == nil || c.pooled { // a connector's primary connection is limited by its retry pauses and Connector.Quiet
			log = c.throttled(s, kind)
		}
		switch {
		case cause.Err == errTokenExpired: // no warning, since the client knew when its token would expire
		case cause.Err.Condition == amqp.CondConnectionForced && !cause.Remote && err == nil, c.Role.BetweenRouters() && (isShutdown(cause.Err) || isBehind(cause.Err)):
			// This router has closed the connection of its own accord, or another router has shut down cleanly or is catching up.
			event = c.lines(s, "Connection Closed").Info
		case c.Driver.Conn().FramesIn > 0 || cause.Err.Condition == amqp.CondUnauthorizedAccess:
			event = log.Warn
		}
		e := c.account(event())
		if tried := c.login.Tried(); tried != "" && !c.Opened {
			e.Str("tried", tried)
		}
		if why := c.login.Reason; why != "" && !c.Opened {
			e.Str("because", why)
		}
		switch {
		case cause.Lost: // the connection was lost, so neither end has sent a close
		case cause.Remote:
			e.Str("condition", string(cause.Err.Condition)).Str("by", "peer")
		default:
			e.Str("condition", string(cause.Err.Condition)).Str("by", "router")
		}
		e.Msg("Connection Closed: " + cause.Err.Description)
		if cause.Remote && c.Opened {
			return cause.Err
		}
		return failure{cause.Err}
	case err != nil:
		c.account(event()).Err(err).Msg("Connection Closed")
		return err
	}
	c.account(event()).Msg("Connection Closed")
	return nil
}

// isShutdown reports whether a router has closed a connection because it shuts down cleanly.
func isShutdown(err error) bool {
	e, ok := errors.AsType[*amqp.Error](err)
	return ok && e.Condition == amqp.CondConnectionForced && e.Description == shutdown.Error(e.Condition).Description
}

// closedFor reports whether this router has closed the connection with an error other than amqp:connection:forced, which
// normally means that the peer caused it. Many clients then just close their socket.
func closedFor(cause *transport.CloseCause) bool {
	return cause != nil && !cause.Remote && cause.Err != nil && cause.Err.Condition != amqp.CondConnectionForced
}

// lines returns the logger for a kind of line that every connection has. The lines of accepted clients and pooled
// connections are throttled, because clients can provoke many of them. Routers and the primary connections of connectors are
// few, and each of their lines matters.
func (c *connection) lines(s *Server, kind string) *zerolog.Logger {
	if (!c.In && !c.pooled) || c.Role.BetweenRouters() {
		return &c.Log
	}
	return c.throttled(s, kind)
}

// throttled returns the connection's logger for a kind of line whose rate is limited for all connections together.
func (c *connection) throttled(s *Server, kind string) *zerolog.Logger {
	return new(c.Log.Sample(s.logs.Throttle(logging.Server, kind)))
}

// account adds the totals of a connection that has ended to a log event: its duration, container and user, and the bytes and
// messages that it has carried.
func (c *connection) account(e *zerolog.Event) *zerolog.Event {
	e.Str("for", time.Since(c.Started).Round(time.Millisecond).String())
	if !c.Opened {
		if c.Handler.User != "" { // the user has logged in, but the open was refused
			e.Str("user", c.Handler.User)
		}
		return e
	}
	t := c.Carried()
	return e.Str("container", c.Handler.Container).Str("user", c.Handler.User).
		Uint64("bytesIn", c.Driver.BytesIn.Load()).Uint64("bytesOut", c.Driver.BytesOut.Load()).
		Uint64("messagesIn", t.In.Deliveries).Uint64("messagesOut", t.Out.Deliveries)
}
