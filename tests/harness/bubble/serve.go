package bubble

import (
	"net"

	"sluice/router/control/config"
)

// Serve gives the router a connector, and runs serve in a goroutine for each connection that it makes.
func (r *Router) Serve(c config.Connector, serve func(net.Conn)) *Cable {
	r.T.Helper()
	c.Host, c.AllowInsecure = "server", true
	l, err := (&host{r.mesh.network, c.Host}).Listen("", c.Host+":"+string(c.Role))
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn)
		}
	}()
	return r.connect(c)
}
