package containers

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/base/lock"
)

// A Container is a peer that link routes and auto-links may lead to.
type Container struct {
	Connection uint64          // its number
	ID         string          // container-id, as its open says it
	Name       string          // of the listener or connector; may be empty
	Dialled    bool            // a connector has made the connection
	Conn       *transport.Conn // to post to
	// Do calls f under the lock of the connection. Nobody who has another lock may call it.
	Do func(f func(*transport.Conn))
	Terms
	// Access limits the addresses that the container serves; nil for no limit.
	Access Authorizer
}

// An Authorizer decides about links that the router opens to a peer. It is safe for concurrent use.
type Authorizer interface {
	// Authorize returns an error unless the peer may send to, or else receive from, an address of the router.
	Authorize(peerSends bool, address string) *amqp.Error
	// MayServe reports whether Authorize may allow some address of a link route.
	MayServe(peerSends bool, route address.Pattern) bool
}

// Authorize asks Access, if the container has a limit.
func (c *Container) Authorize(peerSends bool, address string) *amqp.Error {
	if c.Access == nil {
		return nil
	}
	return c.Access.Authorize(peerSends, address)
}

// Terms are what links of a connection have in common.
type Terms struct {
	Budgets links.Budgets
	Peer    *links.Peer
	In, Out *links.Totals // what links have carried that have gone
}

// A Selector says which containers are meant. The zero Selector means none.
type Selector struct {
	ID   string // container-id; empty if Name says it
	Name string // of a listener or connector
}

// Selects tells whether the container is meant.
func (s Selector) Selects(c *Container) bool {
	return s.ID != "" && s.ID == c.ID || s.Name != "" && s.Name == c.Name
}

// A Follower hears of containers. Its methods are called under the lock of the container's connection, or under that of
// Containers alone. They note what has happened, and do not block.
type Follower interface {
	ContainerUp(*Container)
	ContainerDown(*Container)
}

// Containers are those that are connected. It is safe for concurrent use.
type Containers struct {
	mu        lock.Mutex[Containers] // guards the fields below
	connected []*Container
	followers []Follower
}

// Follow has f told of the containers that are there, and of all that come and go.
func (cs *Containers) Follow(f Follower) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.followers = append(cs.followers, f)
	for _, c := range cs.connected {
		f.ContainerUp(c)
	}
}

// Up notes that a container has connected.
func (cs *Containers) Up(c *Container) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.connected = append(cs.connected, c)
	for _, f := range cs.followers {
		f.ContainerUp(c)
	}
}

// Down notes that the connection with this number has ended. One that was not up is ignored.
func (cs *Containers) Down(connection uint64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	i := slices.IndexFunc(cs.connected, func(c *Container) bool { return c.Connection == connection })
	if i < 0 {
		return
	}
	gone := cs.connected[i]
	cs.connected = slices.Delete(cs.connected, i, i+1)
	for _, f := range cs.followers {
		f.ContainerDown(gone)
	}
}
