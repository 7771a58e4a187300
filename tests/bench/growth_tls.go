package main

import (
	"context"
	"crypto/tls"
	"time"

	goamqp "github.com/Azure/go-amqp"
)

// tlsConnections measures the memory that an idle TLS connection keeps after a message has filled its record buffers.
func (g *growth) tlsConnections() error {
	const address, size = "uploads", 120_000
	n := g.connectionCount(4000, 2)
	d := &deployment{server: g.server}
	defer d.stop()
	if err := d.start(g.ctx, g.dir, singleTLS, wan{}); err != nil {
		return err
	}
	t := newTraffic(g.ctx, workload{}, d)
	receiver, err := t.dial(d.egress, clientOptions{readBuffer: readSize, onMessage: func(client, []byte, string) {}})
	if err != nil {
		return err
	}
	receiver.subscribe([]string{address})
	g.pause(time.Second)
	before, _ := memoryOf(d.pids[0])
	body := make([]byte, size)
	err = each(n, func(int) error {
		session, err := openSession(g.ctx, "amqps://"+d.ingress, d.tls)
		if err != nil {
			return err
		}
		sender, err := session.NewSender(g.ctx, address, nil)
		if err != nil {
			return err
		}
		return sender.Send(g.ctx, goamqp.NewMessage(body), nil)
	})
	if err != nil {
		return err
	}
	g.pause(3 * time.Second)
	g.add(kibEach(d.pids[0], before, n), "an idle TLS connection after a message of 120 kB, of %s: KiB RSS", n)
	return t.err()
}

// openSession connects with an ordinary client library. The connection lasts as long as ctx.
func openSession(ctx context.Context, url string, config *tls.Config) (*goamqp.Session, error) {
	conn, err := goamqp.Dial(ctx, url, &goamqp.ConnOptions{TLSConfig: config})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return conn.NewSession(ctx, nil)
}
