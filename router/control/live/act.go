package live

import (
	"context"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/control/logging"
	"sluice/router/control/management"
)

// lastWords is how long a connection that management closes has to say so. A peer
// that does not answer for longer is not waited for.
const lastWords = 100 * time.Millisecond

// DetachLink detaches a link, which its peer may attach again.
func (st *State) DetachLink(id uint64) error {
	k, ok := st.link(id)
	if !ok {
		return management.ErrNotFound
	}
	if k.conn.Role.BetweenRouters() {
		return management.Forbidden("Nobody can close a link between routers. " + k.conn.ending())
	}
	k.conn.Log.Info().Uint64("link", id).Msg("a management request detached the link")
	k.conn.Driver.Do(func(*transport.Conn) {
		if l, ok := k.link.(interface{ Endpoint() *transport.Endpoint }); ok && l.Endpoint().Attached() {
			l.Endpoint().Detach(true, amqp.Errorf(amqp.CondDetachForced, "a management request detached the link"))
		}
	})
	return nil
}

// CloseConnection closes a connection; one that has ended is closed already.
func (st *State) CloseConnection(id uint64) error {
	c := st.Find(id)
	if c == nil {
		st.mu.Lock()
		defer st.mu.Unlock()
		if id <= st.NumberBase || id > st.lastID {
			return fmt.Errorf("there is no connection %d", id)
		}
		return nil
	}
	if c.Role.BetweenRouters() {
		return management.Forbidden("No request can close a connection between routers. " + c.ending())
	}
	c.Log.Info().Msg("Connection force-closed by management")
	st.Expel(c, amqp.Errorf(amqp.CondConnectionForced, "a management request closed the connection"))
	return nil
}

// Expel closes a connection, and says why.
func (st *State) Expel(c *Connection, why *amqp.Error) {
	c.Driver.Close(why)
	st.Start(func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-time.After(lastWords):
			c.Driver.Abort()
		}
	})
}

// ending says how a connection to another router can be ended.
func (c *Connection) ending() string {
	id := ""
	c.Driver.Do(func(*transport.Conn) { id = c.Handler.Container })
	if c.Connector != nil {
		return fmt.Sprintf("To close the connection to router %s, delete the connector %q.", id, c.Connector.Name)
	}
	return fmt.Sprintf("To close the connection to router %[1]s, delete its connector at router %[1]s.", id)
}

// TraceConnection has every frame of a connection logged, whatever the levels are,
// or no more.
func (st *State) TraceConnection(id uint64, on bool) error {
	c := st.Find(id)
	if c == nil {
		return fmt.Errorf("there is no connection %d", id)
	}
	c.Driver.Do(func(tc *transport.Conn) {
		c.Traced = on
		tc.Config().Trace = st.Tracer(c)
	})
	return nil
}

// Retrace begins or ends to log frames where levels say so.
func (st *State) Retrace() {
	for _, c := range st.All() {
		c.Driver.Do(func(tc *transport.Conn) { tc.Config().Trace = st.Tracer(c) })
	}
}

// Tracer returns what logs the frames of a connection, and its messages; nil if nothing does.
func (st *State) Tracer(c *Connection) func(bool, uint16, []byte) {
	var all, messages func(bool, uint16, []byte)
	if c.Traced || st.Logs.Enabled(logging.Protocol, logging.Trace) {
		all = tracer(c.ID, st.Logs.Logger(logging.Protocol), c.Traced)
	}
	if c.LogMessages != 0 && st.Logs.Enabled(logging.Message, logging.Trace) {
		messages = messageTracer(c.ID, st.Logs.Logger(logging.Message), c.LogMessages)
	}
	if all == nil || messages == nil {
		if all == nil {
			return messages
		}
		return all
	}
	return func(out bool, channel uint16, body []byte) {
		all(out, channel, body)
		messages(out, channel, body)
	}
}

// tracer returns a function that logs every frame. With always it does so
// whatever the module's level is.
func tracer(id uint64, log zerolog.Logger, always bool) func(bool, uint16, []byte) {
	return func(out bool, channel uint16, body []byte) {
		arrow := "<-"
		if out {
			arrow = "->"
		}
		e := log.Trace()
		if always {
			e = log.Info()
		}
		e.Msgf("[C%d]:FRAME: %d %s %s", id, channel, arrow, frames.Format(channel, body))
	}
}
