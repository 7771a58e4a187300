package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/broker/containers"
	"sluice/router/broker/pool"
	"sluice/router/listen"
)

// maxClientName is the length in bytes above which a client's name is hashed for the
// container-id of its dedicated connection: an open may be limited to 512 bytes (§2.4.1).
const maxClientName = 100

// announcesClose reports whether a broker's open only precedes the close with which it refuses or
// redirects the connection. No link may be routed there.
func announcesClose(open *frames.Open) bool {
	d := encoding.NewDecoder(open.Properties)
	v, _ := d.Any()
	properties, _ := v.(encoding.Map)
	failed, _ := properties.Get("amqp:connection-establishment-failed")
	return failed == true
}

// brokerUp activates the link routes and auto-links of a broker whose primary connection is open.
func (s *Server) brokerUp(p *pool.Pool, c *containers.Container, dial pool.Dial) {
	s.shared.Routes.Pools.Up(p, c, dial)
	s.Containers.Up(c)
}

// dialPooled returns a function that makes additional connections to the address of the primary connection, whose
// container-id is primaryID. These connections end with the connector's context, life.
func (s *Server) dialPooled(life context.Context, cn *connector, at listen.Place, primaryID string) pool.Dial {
	return func(ctx context.Context, client string, opened func(*containers.Container)) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(life, cancel)()
		id := primaryID // durable subscriptions depend on it
		switch {
		case len(client) > maxClientName:
			id = fmt.Sprintf("%s/%x", s.cfg.ID, sha256.Sum256([]byte(client)))
		case client != "":
			id = s.cfg.ID + "/" + client
		case cn.pool.UniqueIDs.Load():
			id += "/" + rand.Text()
		}
		// Once the pool has been given a connection, its end is returned to the pool and not followed as a redirect.
		// Otherwise the pool would go on placing links on it.
		var ended error
		err := cn.Follow(at, func(at listen.Place) error {
			peer, err := cn.Dial(ctx, at)
			if err != nil {
				return err
			}
			used := false
			c := &connection{pooled: true, onContainer: func(b *containers.Container) {
				used = true
				opened(b)
			}}
			err = s.serveOutgoing(ctx, cn, c, id, at, peer, nil)
			if used {
				ended = err
				err = nil
			}
			return err
		})
		if err = cmp.Or(err, ended); client == "" && idTaken(err) {
			cn.pool.UniqueIDs.Store(true)
		}
		return err
	}
}
