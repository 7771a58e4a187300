package listen

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"sluice/amqp/driver"
	"sluice/router/listen/websocket"
)

// A Dialer makes outgoing connections. Its layers are optional, and stack in the order of the fields.
type Dialer struct {
	Sockets Sockets // nil for System
	Network string  // empty for tcp

	Proxy     *HTTPProxy
	TLS       *tls.Config
	WebSocket string      // the path; empty for none
	TunnelTLS *tls.Config // inside the WebSocket
}

// Dial connects to host:port. The Peer has the state of the innermost TLS layer.
func (d Dialer) Dial(ctx context.Context, address string) (Peer, error) {
	return d.dial(ctx, address, new(rotation).dialSame, func(string) {})
}

// A connectFunc makes the TCP connection.
type connectFunc func(ctx context.Context, s Sockets, network, address string) (net.Conn, error)

// firstHop returns where the TCP connection for an address goes.
func (d Dialer) firstHop(address string) string {
	if d.Proxy != nil {
		return d.Proxy.Address
	}
	return address
}

func (d Dialer) dial(ctx context.Context, address string, connect connectFunc, progress func(string)) (Peer, error) {
	if d.Sockets == nil {
		d.Sockets = System{}
	}
	began := time.Now() // when the TLS configurations were current
	progress("the peer has not accepted the connection yet")
	socket, err := connect(ctx, d.Sockets, cmp.Or(d.Network, "tcp"), d.firstHop(address))
	if err != nil {
		if d.Proxy != nil {
			err = fmt.Errorf("the proxy %s is unreachable: %w", d.Proxy.Address, err)
		}
		return Peer{}, err
	}
	p := Peer{Conn: socket, Began: began}
	if d.Proxy != nil || d.WebSocket != "" {
		address = numericPort(ctx, address)
	}
	for _, h := range d.handshakes(address) {
		progress(fmt.Sprintf("%s has not answered %s yet", h.party, h.name))
		if err := h.runWithTimeout(ctx, socket, &p); err != nil {
			_ = socket.Close()
			return Peer{}, err
		}
	}
	return p, nil
}

// numericPort replaces a service name, which HTTP does not allow.
func numericPort(ctx context.Context, address string) string {
	host, service, _ := net.SplitHostPort(address)
	if port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service); err == nil {
		return net.JoinHostPort(host, strconv.Itoa(port))
	}
	return address
}

// A handshake adds a layer to a connection.
type handshake struct {
	party, name string
	run         func(*Peer) error
}

func (h handshake) runWithTimeout(ctx context.Context, socket net.Conn, p *Peer) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
	switch err := h.run(p); {
	case stop():
		return err
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	return fmt.Errorf("%s did not finish %s in time", h.party, h.name)
}

func (d Dialer) handshakes(address string) (list []handshake) {
	defaultPort := ":80"
	subprotocol := "amqp"
	if d.TunnelTLS != nil {
		subprotocol = websocket.Tunnel
	}
	if d.Proxy != nil && d.Proxy.TLS != nil {
		list = append(list, handshake{"the proxy " + d.Proxy.Address, "the TLS handshake", d.Proxy.startTLS})
	}
	if d.Proxy != nil {
		list = append(list, handshake{"the proxy " + d.Proxy.Address, "the CONNECT request", func(p *Peer) error { return d.Proxy.connect(p.Conn, address) }})
	}
	if d.TLS != nil {
		defaultPort = ":443"
		list = append(list, handshake{"the peer", "the TLS handshake", func(p *Peer) error { return p.startTLS(d.TLS, ExplainTLS) }})
	}
	if d.WebSocket != "" {
		list = append(list, handshake{"the peer", "the WebSocket handshake", func(p *Peer) (err error) {
			p.Conn, err = websocket.Client(driver.WrapSocket(p.Conn), strings.TrimSuffix(address, defaultPort), d.WebSocket, subprotocol)
			return err
		}})
	}
	if d.TunnelTLS != nil {
		list = append(list, handshake{"the peer", "the TLS handshake inside the WebSocket", func(p *Peer) error { return p.startTLS(d.TunnelTLS, explainTunnelTLS) }})
	}
	return list
}

func (p *Peer) startTLS(cfg *tls.Config, explain func(error) error) error {
	records := &recordConn{prefixed: prefixed{Conn: driver.WrapSocket(p.Conn)}}
	t := tls.Client(records, cfg)
	if err := t.Handshake(); err != nil {
		return explained{explain(err), err}
	}
	records.established = true
	p.Conn, p.TLS = t, new(t.ConnectionState())
	return nil
}

// An explained error has the text of the explanation, and wraps the cause.
type explained struct {
	error
	cause error
}

func (e explained) Unwrap() error { return e.cause }
