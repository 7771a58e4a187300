package transport

import "sluice/amqp"

// SessionOptions are what a session that this end begins has of its own.
type SessionOptions struct {
	// Bytes is the budget of stage one, instead of Config.SessionBytes where
	// it is smaller; 0 means that one. The window never falls below a few
	// frames, however small this is.
	Bytes int
}

// peerSession is the budget of the next session that the peer begins, 0 for
// Config.SessionBytes.
func (c *Conn) peerSession() int {
	c.peerBegun++
	if c.PeerSession == nil {
		return 0
	}
	return c.PeerSession(c.peerBegun)
}

// Channels is the number of channels in use, including those of sessions whose end the peer has
// not answered. It may be called from any goroutine.
func (c *Conn) Channels() int { return int(c.channels.Load()) }

// Begin starts a session from this end. Links may be attached to it at once
// (Session.Attach), before the peer has answered.
//
// It fails, without harm to the connection, when that is not open and when the
// channel-max of either side leaves no channel (§2.7.1).
func (c *Conn) Begin() (*Session, error) { return c.BeginWith(SessionOptions{}) }

// BeginWith is Begin for a session with options.
func (c *Conn) BeginWith(o SessionOptions) (*Session, error) {
	if c.state != stateOpened {
		return nil, sessionErrorf(amqp.CondIllegalState, "the connection is not open")
	}
	c.ensureOpen()
	s := c.newSession(o.Bytes)
	if s == nil {
		return nil, sessionErrorf(amqp.CondResourceLimitExceeded,
			"the connection has reached its limit of sessions, which is %d", int(min(c.cfg.ChannelMax, c.remote.ChannelMax))+1)
	}
	s.sendBegin(false)
	s.probe.sent = c.Now
	c.beginning++
	return s, nil
}

// Ping calls answered, under the connection's lock, when a frame has reached the peer and the peer has responded. AMQP has no
// ping, but every peer answers a begin. Ping fails as Begin does.
func (c *Conn) Ping(answered func()) error {
	s, err := c.Begin()
	if err != nil {
		return err
	}
	s.pinged = answered
	s.End(nil)
	return nil
}
