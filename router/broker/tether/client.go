package tether

import (
	"context"
	"crypto/rand"
	"net/url"
	"strconv"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/wire"
)

// A Client is the client connection that a routed link comes from. It is immutable.
type Client struct {
	ID   string // empty if a router on the path does not pass it on
	Name string // container-id and user; several clients may have the same
	// Tenant is the prefix of the client's addresses, such as "acme/"; empty if the client is in no tenant.
	Tenant string

	conn    *transport.Conn    // to the client, or to the previous router
	session *transport.Session // the session of the link from the previous router; nil for a local client
	life    context.Context    // done when a local client has gone or is to be disconnected; nil for a remote client
	end     context.CancelFunc
}

// jmsPrefix begins the ID of a JMS client.
const jmsPrefix = "jms-"

// IsJMS reports whether the client follows the AMQP JMS mapping. It is false for nil.
func (c *Client) IsJMS() bool { return c != nil && strings.HasPrefix(c.ID, jmsPrefix) }

// Local returns the Client for a connection to this router. The caller must call Close when the connection has ended.
func Local(conn *transport.Conn, name, tenant string) *Client {
	c := &Client{ID: rand.Text() + ":" + strconv.Itoa(len(name)), Name: name, Tenant: tenant, conn: conn}
	if conn.Quirks().JMS {
		c.ID = jmsPrefix + c.ID
	}
	c.life, c.end = context.WithCancel(context.Background())
	context.AfterFunc(c.life, func() {
		open := false
		conn.Do(func(conn *transport.Conn) { open = conn.Opened() })
		if open {
			conn.Do(links.ExpectReconnect)
			conn.Owner().HangUp(
				amqp.Errorf(amqp.CondConnectionForced, "the client's connection to the broker was lost"))
		}
	})
	return c
}

// Remote returns the Client of a link that another router attaches. Tenant is the tenant of that router's connection. It is
// put in front of any tenant that the attach names, so the router's clients cannot leave it.
func Remote(s *transport.Session, a *frames.Attach, name, tenant string) *Client {
	conn := s.Conn()
	id, _ := get(conn, a.DesiredCapabilities, wire.CapClient)
	_, length, _ := strings.Cut(id, ":")
	if n, err := strconv.Atoi(length); err == nil && n >= 0 && n < len(name) {
		name = name[:n]
	}
	claimed, _ := get(conn, a.DesiredCapabilities, wire.CapTenant)
	if unescaped, err := url.QueryUnescape(claimed); err == nil {
		claimed = unescaped
	}
	return &Client{ID: id, Name: name, Tenant: tenant + claimed, conn: conn, session: s}
}

// Close disconnects a local client and ends the broker connections that are tied to it, without blocking. For a remote
// client and for nil, it does nothing and returns false.
func (c *Client) Close() bool {
	if c == nil || c.life == nil {
		return false
	}
	c.end()
	return true
}

// Closed reports whether a local client has been disconnected.
func (c *Client) Closed() bool { return c.life.Err() != nil }

// Tie couples the client to a dedicated broker connection, whose lifetime is the context life. When the client has gone, end
// is called, which must cancel life. When life is done, the client is disconnected. For a remote client both happen through
// a tether link. Tie is called under the lock of the connection that the client's link came from.
func (c *Client) Tie(life context.Context, end context.CancelFunc) {
	if c.life == nil {
		c.attach(&link{life, end})
		return
	}
	context.AfterFunc(c.life, end)
	context.AfterFunc(life, c.end)
}
