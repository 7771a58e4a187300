package guards

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/listen/websocket"
)

// A client describes how a go-amqp client connects to the first listener of a router, and what it sends.
type client struct {
	at        *router.Router
	from      string // IP address
	id        string
	tls       bool
	cert      *tls.Certificate
	webSocket bool
	login     goamqp.SASLType // nil to skip SASL

	address string
	subject string
	sizes   []int // of its messages
}

// connect returns a session of a new connection, which ends with the trial.
func (t *trial) connect(ctx context.Context, c client) (*goamqp.Session, error) {
	addrs := c.at.Addrs()
	// A reload can move the listener for clients behind one for routers.
	if i := slices.IndexFunc(addrs, func(a net.Addr) bool { return strings.HasSuffix(c.at.URL(), "//"+a.String()) }); i > 0 {
		addrs = addrs[i:]
	}
	addrs = append(c.at.HTTPAddrs(), addrs...)
	if len(addrs) == 0 {
		return nil, errors.New("the router has no listener")
	}
	socket, err := t.network.DialFrom(c.from, addrs[0].String())
	t.sockets = append(t.sockets, socket)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	_ = socket.SetDeadline(deadline)
	if socket, err = c.layers(socket); err != nil {
		return nil, err
	}
	conn, err := goamqp.NewConn(ctx, socket, &goamqp.ConnOptions{ContainerID: c.id, SASLType: c.login, HostName: "localhost"})
	if err != nil {
		return nil, err
	}
	return conn.NewSession(ctx, nil)
}

// layers adds TLS and a WebSocket to a socket, if the client uses them.
func (c client) layers(socket net.Conn) (net.Conn, error) {
	if c.tls {
		settings := &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
		if c.cert != nil {
			settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.cert, nil }
		}
		socket = tls.Client(socket, settings)
	}
	if c.webSocket {
		return websocket.Client(socket, "localhost", "/", "amqp")
	}
	return socket, nil
}

// carry returns an error unless all messages of the sender reach the receiver, and are accepted.
func (t *trial) carry(sender, receiver client) error {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	session, err := t.connect(ctx, receiver)
	if err != nil {
		return fmt.Errorf("the receiver cannot connect: %w", err)
	}
	in, err := session.NewReceiver(ctx, receiver.address, &goamqp.ReceiverOptions{Credit: 10})
	if err != nil {
		return fmt.Errorf("the receiver cannot attach: %w", err)
	}
	defer in.Close(ctx)     //nolint:errcheck // it only makes room for the next receiver
	time.Sleep(time.Second) // until other routers know the receiver
	sent := make(chan error, 1)
	go func() {
		err := t.send(ctx, sender)
		if err != nil {
			cancel()
		}
		sent <- err
	}()
	for range sender.sizes {
		var m *goamqp.Message
		if m, err = in.Receive(ctx, nil); err == nil {
			err = in.AcceptMessage(ctx, m)
		}
		if err != nil {
			cancel()
			break
		}
	}
	return errors.Join(<-sent, err)
}

func (t *trial) send(ctx context.Context, c client) error {
	session, err := t.connect(ctx, c)
	if err != nil {
		return fmt.Errorf("the sender cannot connect: %w", err)
	}
	out, err := session.NewSender(ctx, c.address, nil)
	if err != nil {
		return fmt.Errorf("the sender cannot attach: %w", err)
	}
	for i, size := range c.sizes {
		m := goamqp.NewMessage(make([]byte, size))
		m.Properties = &goamqp.MessageProperties{Subject: &c.subject}
		if err := out.Send(ctx, m, nil); err != nil {
			return fmt.Errorf("message %d was not accepted: %w", i, err)
		}
	}
	return nil
}
