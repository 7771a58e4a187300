package bubble

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/clock"
	"sluice/buffers"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/forward"
)

// A Mesh is all routers in a test's bubble.
type Mesh struct {
	stateDir string // of the routers with Options.Disk

	*network
	T       testing.TB
	routers []*Router
	cables  []*Cable
	base    int64  // chunks held before
	sites   *sites // nil unless the routers are enrolled
}

// A Cable is a connector of a router, and its connection.
type Cable struct {
	from      *Router
	connector config.Connector
	removed   bool
}

func newMesh(t testing.TB) *Mesh {
	m := &Mesh{T: t, network: NewNetwork().network, base: buffers.Outstanding()}
	t.Cleanup(m.finish)
	return m
}

// NewMesh returns interior routers with these ids, not connected.
func NewMesh(t testing.TB, o Options, ids ...string) *Mesh {
	m := newMesh(t)
	for _, id := range ids {
		m.add(o, id, config.Interior)
	}
	return m
}

// Add returns another interior router, not connected.
func (m *Mesh) Add(o Options, id string) *Router { return m.add(o, id, config.Interior) }

// AddEdge returns an edge router, without an uplink.
func (m *Mesh) AddEdge(o Options, id string) *Router { return m.add(o, id, config.EdgeMode) }

// NewEdge returns an edge router that is alone.
func NewEdge(t testing.TB, o Options, id string) *Router { return newMesh(t).AddEdge(o, id) }

// Line connects the routers one after the other.
func (m *Mesh) Line() *Mesh {
	for i := 1; i < len(m.routers); i++ {
		m.Join(m.routers[i-1].ID, m.routers[i].ID, 1)
	}
	m.Settle()
	return m
}

// Join connects two interior routers; the second one makes the connection.
func (m *Mesh) Join(listens, connects string, cost int) *Cable {
	return m.Router(connects).connect(config.Connector{Host: listens, Role: config.RoleInterRouter, Cost: cost})
}

// Join connects an edge router to an interior one.
func (r *Router) Join(to *Router) *Cable { return r.JoinAt(to, "") }

// JoinAt is Join for a listener that Options.Configure has added. An empty port stands for the usual listener.
func (r *Router) JoinAt(to *Router, port string) *Cable {
	return r.connect(config.Connector{Host: to.ID, Port: port, Role: config.RoleEdge, Cost: 1})
}

func (r *Router) connect(c config.Connector) *Cable {
	r.T.Helper()
	c.Limits, c.Name = r.o.Limits, cmp.Or(c.Name, fmt.Sprint("cable", len(r.mesh.cables)))
	c.Port = fmt.Sprintf("%s#%s", cmp.Or(c.Port, string(c.Role)), c.Name)
	if r.mesh.sites != nil && c.Role.BetweenRouters() {
		c = over(c, r.mesh.sites.connector)
	}
	if err := r.CreateConnector(c); err != nil {
		r.T.Fatal(err)
	}
	cable := &Cable{from: r, connector: c}
	r.mesh.cables = append(r.mesh.cables, cable)
	synctest.Wait()
	return cable
}

// Accept has a router connect to a peer, and returns that.
func (r *Router) Accept(c config.Connector) *amqptest.Peer {
	r.T.Helper()
	accepted := r.Await("peer:" + string(c.Role))
	c.Host, c.Port, c.AllowInsecure = "peer", "", true // the network is in memory
	r.connect(c)
	return accepted()
}

// Await listens for one connection of the router to an address. The function that it returns
// waits for that, and returns the peer.
func (r *Router) Await(address string) func() *amqptest.Peer {
	r.T.Helper()
	l, err := (&host{r.mesh.network, "peer"}).Listen("", address)
	if err != nil {
		r.T.Fatal(err)
	}
	accepted := make(chan *amqptest.End, 1)
	go func() {
		defer l.Close()
		if conn, err := l.Accept(); err == nil {
			accepted <- conn.(*amqptest.End)
		}
	}()
	return func() *amqptest.Peer { return r.peer(<-accepted) }
}

// Cut breaks the connection without a word, and removes the connector.
func (c *Cable) Cut() {
	if c.removed {
		return
	}
	c.removed = true
	c.from.mesh.each(c.connector.Address(), (*wire).cut)
	synctest.Wait()
	if err := c.from.DeleteConnector(c.connector); err != nil {
		c.from.T.Error(err)
	}
	synctest.Wait()
}

// Reset breaks the connection, and the connector makes another.
func (c *Cable) Reset() {
	c.from.mesh.each(c.connector.Address(), (*wire).cut)
	synctest.Wait()
}

// Lose breaks the connection for the router that has made it, which makes another. The
// other router does not notice.
func (c *Cable) Lose() {
	c.from.mesh.each(c.connector.Address(), (*wire).lose)
	synctest.Wait()
}

// Freeze stops what a router says to others for good: what they send it is
// taken, as far as the buffers go, and not answered.
func (m *Mesh) Freeze(id string) {
	synctest.Wait()
	m.freeze(id)
}

// Router is the one with this id; after a restart, the new one.
func (m *Mesh) Router(id string) *Router {
	for _, r := range slices.Backward(m.routers) {
		if r.ID == id {
			return r
		}
	}
	m.T.Fatalf("there is no router %s", id)
	return nil
}

// Routers returns all routers, including those that have stopped.
func (m *Mesh) Routers() []*Router { return m.routers }

// Settle lets the routers agree.
func (m *Mesh) Settle() {
	synctest.Wait()
	time.Sleep(2500 * time.Millisecond)
	synctest.Wait()
}

// Soon lets news of addresses get everywhere: 200 ms, which is what is promised.
func (m *Mesh) Soon() {
	synctest.Wait()
	time.Sleep(200 * time.Millisecond)
	synctest.Wait()
}

// Idle checks that no message is under way in any router.
func (m *Mesh) Idle() {
	m.T.Helper()
	for _, r := range m.routers {
		r.Idle()
	}
}

// waitsForRoute reports whether messages wait for another router, which they do until its route is withdrawn.
func (r *Router) waitsForRoute() (waits bool) {
	r.Inside().Shared.Table.All(func(a *forward.Address) {
		waits = waits || a.Key[0] == byte(address.Router) && a.View().Waiting > 0
	})
	return waits
}

// finish ends peers, connectors and routers, in this order, and checks that nothing is
// left of them.
func (m *Mesh) finish() {
	m.Audit()
	for _, r := range m.routers {
		r.look()
		r.rememberAddresses()
		for _, p := range r.peers {
			p.End.Close()
		}
	}
	synctest.Wait()
	for _, c := range m.cables {
		c.Cut()
	}
	for _, r := range m.routers {
		r.Inside().Shared.Table.EndWaits()
		if n := r.Inside().Network; n != nil && len(r.done) > 0 {
			n.Leave() // a router that has stopped withdraws no routes by itself
		}
		if r.Connections() > 0 || r.waitsForRoute() {
			time.Sleep(time.Minute) // something may wait for a time-out
		}
		if n := r.Connections(); n != 0 {
			m.T.Errorf("router %s: %d connections are still there", r.ID, n)
		}
	}
	if !m.T.Failed() {
		m.Idle()
	}
	for _, r := range m.routers {
		r.stop()
		if err := <-r.done; err != nil {
			m.T.Error(err)
		}
		if m.T.Failed() {
			continue
		}
		if n := r.Inside().Network; n != nil {
			n.Leave()
		}
		if n := r.Inside().Shared.Table.Len(); n != 0 {
			var keys []string
			r.Inside().Shared.Table.All(func(a *forward.Address) { keys = append(keys, a.Key) })
			m.T.Errorf("router %s: %d addresses are left: %q", r.ID, n, keys)
		}
		if !racing {
			for _, fault := range r.audit(stopped) {
				m.T.Error(fault)
			}
		}
	}
	if n := buffers.Outstanding(); n != m.base && !m.T.Failed() {
		m.T.Errorf("%d chunks are left, %d were there before", n, m.base)
	}
}

// WindowPoolsUsed is how many bytes of their window pools all routers use together.
func (m *Mesh) WindowPoolsUsed() (n int64) {
	for _, r := range m.routers {
		used, _ := r.Memory().WindowPool(clock.Now())
		n += used
	}
	return n
}
