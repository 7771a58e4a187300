package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/router/base/platform"
	"sluice/router/listen/websocket"
)

// A Peer is an established socket and what is known of the other side.
type Peer struct {
	Conn  net.Conn
	First []byte               // bytes read while telling TLS from plain
	TLS   *tls.ConnectionState // nil when not encrypted
	Began time.Time            // the TLS handshake

	Proxied bool   // an HTTP proxy has forwarded the connection
	Origin  string // of the web page that has opened a WebSocket; see websocket.ForeignOrigin

	running *sync.WaitGroup // of the Listener that has accepted it
}

// Keep lets the connection outlast the call of Listener.Serve: Run waits until done is called. For other peers it does nothing.
func (p *Peer) Keep() (done func()) {
	if p.running == nil {
		return func() {}
	}
	p.running.Add(1)
	return p.running.Done
}

// Socket is the connection, with the bytes that have been read in front of the others.
func (p *Peer) Socket() net.Conn {
	if len(p.First) == 0 {
		return p.Conn
	}
	return &prefixed{Conn: driver.WrapSocket(p.Conn), first: p.First}
}

// A Listener accepts connections.
type Listener struct {
	Name string // for logs
	// TLS returns the configuration for the next connection; nil for none.
	TLS func() *tls.Config
	// RequireTLS refuses peers that do not start with TLS.
	RequireTLS bool
	ClientCert string // for logs: what TLS asks of clients
	// Tunnel also accepts TLS inside a WebSocket.
	Tunnel bool
	// Handshake is how long a peer may take for TLS.
	Handshake time.Duration
	// Balancer tells whether a host is a load balancer, which begins each connection with the PROXY
	// protocol; nil for none.
	Balancer func(netip.Addr) bool
	// Serve runs a connection until it has ended or ctx is done.
	Serve func(ctx context.Context, p Peer)
	Log   zerolog.Logger
	// Throttle bounds the log lines of one kind that clients can provoke; nil for no
	// bound.
	Throttle func(kind string) zerolog.Sampler
	// Faults records a panic during a handshake, which then costs only that connection. It may be nil.
	Faults *transport.FaultRecorder
	// OnRefusal, if not nil, hears of the peers that are refused before Serve.
	OnRefusal func(host, rule, reason string)
	// Delegate, if not nil, returns the Listener whose settings apply to the next connection.
	Delegate func() *Listener

	l  net.Listener
	wg sync.WaitGroup
}

// Listen opens the port.
func (l *Listener) Listen(s Sockets, network, address string) error {
	ln, err := s.Listen(network, address)
	if err != nil {
		return err
	}
	l.l = ln
	return nil
}

// Addr is the address that is listened on, with the real port.
func (l *Listener) Addr() net.Addr { return l.l.Addr() }

// Close stops accepting.
func (l *Listener) Close() error { return l.l.Close() }

// Run accepts until ctx is done, and returns when all its connections have
// ended.
func (l *Listener) Run(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() { l.l.Close() })
	defer stop()
	defer l.wg.Wait()
	var pause time.Duration
	var said time.Time // when the log was told last that nothing can be accepted
	for {
		c, err := l.l.Accept()
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			// Out of file descriptors, most likely: going on at once would only
			// fill the log.
			pause = min(max(2*pause, 10*time.Millisecond), time.Second)
			if now := time.Now(); now.Sub(said) >= sayAgain {
				said = now
				l.Log.Error().Str("listener", l.Name).Err(err).Msg("the router cannot accept connections" + remedy(err))
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			continue
		}
		pause = 0
		l.wg.Go(func() { l.serve(ctx, c) })
	}
}

// sayAgain is how often the log is told that a listener cannot accept connections.
const sayAgain = 30 * time.Second

// remedy says what helps against an error of accept.
func remedy(err error) string {
	switch {
	case errors.Is(err, syscall.EMFILE):
		return ": it has too many open files; raise LimitNOFILE in the systemd unit, or ulimit -n"
	case errors.Is(err, syscall.ENFILE):
		return ": the system has too many open files; raise sysctl fs.file-max"
	}
	return ""
}

func (l *Listener) serve(ctx context.Context, c net.Conn) {
	running := &l.wg
	if l.Delegate != nil {
		l = l.Delegate()
	}
	var p Peer
	var err error
	if !l.Faults.Guard(transport.FaultScopes.Handshake, func() {
		if c, err = l.client(ctx, c); err == nil {
			p, err = l.negotiate(ctx, c)
		}
	}) {
		err = errors.New("internal error")
	}
	if err != nil {
		c.Close()
		at := func(e *zerolog.Event) *zerolog.Event {
			return e.Str("listener", l.Name).Str("peer", c.RemoteAddr().String())
		}
		var wrong proxyError
		if errors.As(err, &wrong) {
			l.refused(c, "proxyProtocolFrom", err.Error())
			log := l.throttled("the router refused a connection (PROXY protocol)")
			at(log.Warn()).Msg("the router refused a connection: " + err.Error())
			return
		}
		at(l.Log.Debug()).Err(err).Msg("connection attempt failed")
		return
	}
	p.running = running
	l.Serve(ctx, p)
}

// throttled is the log for lines of one kind that clients can provoke.
func (l *Listener) throttled(kind string) zerolog.Logger {
	if l.Throttle == nil {
		return l.Log
	}
	return l.Log.Sample(l.Throttle(kind))
}

// client returns the connection with the address of the client, if that is behind a load balancer.
func (l *Listener) client(ctx context.Context, c net.Conn) (net.Conn, error) {
	if l.Balancer == nil {
		return c, nil
	}
	if at, _ := netip.ParseAddrPort(c.RemoteAddr().String()); !l.Balancer(at.Addr().Unmap()) {
		return c, nil
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	c.SetReadDeadline(time.Now().Add(l.Handshake))
	from, err := readProxy(c)
	c.SetReadDeadline(time.Time{})
	if err != nil {
		return c, err
	}
	if from == nil { // UNKNOWN or LOCAL, which may still carry a remote client
		from = c.RemoteAddr()
	}
	return &forwarded{c, from}, nil
}

// tlsRecordHandshake is the first byte of a TLS connection.
const tlsRecordHandshake = 0x16

var errPlain = errors.New("the client did not use TLS, which this listener requires")

// negotiate finds out whether the peer speaks TLS, and does the handshake.
func (l *Listener) negotiate(ctx context.Context, c net.Conn) (Peer, error) {
	if l.TLS == nil {
		return Peer{Conn: c}, nil
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	c.SetReadDeadline(time.Now().Add(l.Handshake))
	first := make([]byte, 8)
	n, err := c.Read(first)
	if err != nil {
		return Peer{}, err
	}
	first = first[:n]
	inner, tunneled := driver.WrapSocket(c), l.Tunnel && first[0] == http.MethodGet[0]
	if tunneled {
		if inner, err = websocket.AcceptTunnel(&prefixed{Conn: inner, first: first}); err != nil {
			l.refused(c, "WebSocket", err.Error())
			log := l.throttled("WebSocket refused")
			log.Warn().Str("listener", l.Name).Str("peer", c.RemoteAddr().String()).Msg("WebSocket refused: " + err.Error())
			return Peer{}, err
		}
		first = nil
	} else if first[0] != tlsRecordHandshake {
		if l.RequireTLS {
			l.handshakeFailed(c, errPlain)
			return Peer{}, errPlain
		}
		c.SetReadDeadline(time.Time{})
		return Peer{Conn: c, First: first}, nil
	}
	began := time.Now()
	records := &recordConn{prefixed: prefixed{Conn: inner, first: first, began: began}}
	t := tls.Server(records, l.TLS())
	hctx, cancel := context.WithTimeout(ctx, l.Handshake)
	defer cancel()
	if err := t.HandshakeContext(hctx); err != nil {
		l.handshakeFailed(c, err)
		return Peer{}, err
	}
	c.SetReadDeadline(time.Time{})
	records.established = true
	state := t.ConnectionState()
	return Peer{Conn: t, TLS: &state, Began: began, Proxied: tunneled}, nil
}

func (l *Listener) handshakeFailed(c net.Conn, err error) {
	log := l.throttled("TLS handshake failed")
	text, line := "TLS handshake failed", log.Warn()
	// Browsers disconnect while they ask whether to trust the certificate. A peer that closes with unread data causes a reset.
	if errors.Is(err, io.EOF) || errors.Is(err, platform.ErrConnReset) {
		text, line = "the client disconnected during the TLS handshake", log.Info()
	} else if why := err.Error(); strings.HasPrefix(why, "remote error") && strings.Contains(why, "certificate") {
		text += ": the client does not trust this router's certificate"
	}
	if !interrupted(err) {
		l.refused(c, "TLS", text+": "+err.Error())
	}
	line.Str("listener", l.Name).Str("peer", c.RemoteAddr().String()).
		Str("clientCertificate", l.ClientCert).Err(err).Msg(text)
}

// interrupted reports whether a handshake has failed because the peer left or stalled, or the listener closed.
func interrupted(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write" // the others are TLS alerts
	}
	causes := []error{io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded, context.Canceled}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

func (l *Listener) refused(c net.Conn, rule, reason string) {
	if l.OnRefusal != nil {
		l.OnRefusal(c.RemoteAddr().String(), rule, reason)
	}
}

// prefixed gives back bytes that were read too early.
type prefixed struct {
	net.Conn
	first []byte
	began time.Time
}

// HandshakeStart returns when the TLS handshake on this socket began.
func (p *prefixed) HandshakeStart() time.Time { return p.began }

// NetConn returns the socket.
func (p *prefixed) NetConn() net.Conn { return p.Conn }

func (p *prefixed) Read(b []byte) (int, error) {
	if len(p.first) > 0 {
		n := copy(b, p.first)
		p.first = p.first[n:]
		return n, nil
	}
	return p.Conn.Read(b)
}

// CloseWrite lets the driver say that nothing more comes.
func (p *prefixed) CloseWrite() error {
	if c, ok := p.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return nil
}
