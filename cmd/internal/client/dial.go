package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"

	goamqp "github.com/Azure/go-amqp"
	"github.com/coder/websocket"
)

// Dial connects. Its errors are ready to be shown.
func Dial(ctx context.Context, o Options) (*goamqp.Conn, error) {
	t, err := o.resolve()
	if err != nil {
		return nil, &Error{Err: err, Usage: true}
	}
	opts := &goamqp.ConnOptions{ContainerID: o.ContainerID, MaxFrameSize: o.FrameSize, HostName: cmp.Or(o.Vhost, t.url.Hostname())}
	timeout := o.Timeout
	if timeout <= 0 {
		timeout = DefaultTimeout
	}
	dialCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type result struct {
		conn *goamqp.Conn
		err  error
	}
	// go-amqp heeds deadlines at once, but not each cancellation.
	dialled := make(chan result, 1)
	go func() {
		conn, err := t.open(dialCtx, o.Meter, o.Inbox, opts)
		if ctx.Err() != nil && err == nil {
			conn.Close()
		}
		dialled <- result{conn, err}
	}()
	select {
	case r := <-dialled:
		switch {
		case ctx.Err() != nil:
		case r.err != nil:
			return nil, &Error{Err: t.explain(r.err)}
		default:
			return r.conn, nil
		}
	case <-ctx.Done():
	}
	return nil, &Error{Err: fmt.Errorf("interrupted while connecting to %s", t.url)}
}

type dialerKey struct{}

// WithDialer returns a context in which Dial gets its sockets from dial. It lets tests run commands on a simulated network.
func WithDialer(ctx context.Context, dial func(hostPort string) (net.Conn, error)) context.Context {
	return context.WithValue(ctx, dialerKey{}, dial)
}

// open makes the connection and everything on it.
func (t *target) open(ctx context.Context, meter *Meter, inbox *Inbox, opts *goamqp.ConnOptions) (*goamqp.Conn, error) {
	socket, err := t.socket(ctx)
	if err != nil {
		return nil, err
	}
	if meter == nil {
		meter = new(Meter)
	}
	m := &metered{Conn: socket, meter: meter}
	var conn *goamqp.Conn
	if t.sasl != "none" {
		err = t.login(ctx, m)
	}
	if err == nil {
		conn, err = goamqp.NewConn(ctx, inbox.intercept(guardHandles(m)), opts)
	}
	if err != nil {
		socket.Close()
		if m.http.Load() {
			err = errHTTP
		}
		return nil, err
	}
	return conn, nil
}

// socket connects, and adds TLS and a WebSocket if the URL says so.
func (t *target) socket(ctx context.Context) (net.Conn, error) {
	if dial, ok := ctx.Value(dialerKey{}).(func(string) (net.Conn, error)); ok {
		return dial(t.url.Host)
	}
	switch {
	case strings.HasPrefix(t.url.Scheme, "ws"):
		return t.webSocket(ctx)
	case t.tls != nil:
		return (&tls.Dialer{Config: t.tls}).DialContext(ctx, "tcp", t.url.Host)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", t.url.Host)
}

// webSocket connects to a port for HTTP, and has it carry AMQP (AMQP WebSocket Binding).
func (t *target) webSocket(ctx context.Context) (net.Conn, error) {
	transport := &http.Transport{TLSClientConfig: t.tls, Proxy: http.ProxyFromEnvironment}
	ws, answer, err := websocket.Dial(ctx, t.url.String(), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: transport}, Subprotocols: []string{"amqp"},
	})
	switch {
	case err == nil:
		ws.SetReadLimit(-1) // the frames of AMQP have their own
		return websocket.NetConn(context.Background(), ws, websocket.MessageBinary), nil
	case answer != nil && answer.StatusCode != http.StatusSwitchingProtocols:
		return nil, &noWebSocket{answer.Status, t.url.Scheme == "ws" && answer.StatusCode == http.StatusBadRequest}
	}
	return nil, err
}

// noWebSocket is the answer of a server that speaks HTTP, and has no WebSocket for us.
type noWebSocket struct {
	status     string
	mayNeedTLS bool // HTTPS servers give this answer to a request in clear text
}

func (e *noWebSocket) Error() string { return "the answer is " + e.status }
