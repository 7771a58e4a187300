package live

import (
	"slices"
	"time"

	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/peer/edges"
)

// mostEdges is how many edge routers are remembered that are lost.
const mostEdges = 1024

// Vanished notes that a connection has ended without a close of its peer. An edge router that was there is lost then, until it
// is connected to any interior router again.
func (st *State) Vanished(c *Connection) {
	e, ok := c.Peer().(*edges.Edge)
	if !ok || !e.Missed() {
		return
	}
	id := c.Handler.Container
	st.mu.Lock()
	defer st.mu.Unlock()
	st.edges = slices.DeleteFunc(st.edges, func(l mesh.Lost) bool { return l.ID == id })
	if len(st.edges) >= mostEdges {
		st.edges = slices.Delete(st.edges, 0, 1)
	}
	st.edges = append(st.edges, mesh.Lost{ID: id, Since: time.Now()})
}

// lostEdges are the edge routers that have vanished and are not back.
func (st *State) lostEdges() []mesh.Lost {
	st.mu.Lock()
	list := slices.Clone(st.edges)
	st.mu.Unlock()
	there := func(l mesh.Lost) bool {
		a := st.Shared.Table.Find(address.Address{Class: address.Edge, Text: l.ID})
		return a != nil && a.View().Destinations > 0
	}
	if !slices.ContainsFunc(list, there) {
		return list
	}
	list = slices.DeleteFunc(list, func(l mesh.Lost) bool {
		if there(l) {
			st.forgetEdge(l)
			return true
		}
		return false
	})
	return list
}

func (st *State) forgetEdge(lost mesh.Lost) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.edges = slices.DeleteFunc(st.edges, func(l mesh.Lost) bool { return l == lost })
}

// Forget takes a router off the list of those that are lost. It returns false if it was not there.
func (st *State) Forget(id string) (was bool) {
	for _, l := range st.lostEdges() {
		if l.ID == id {
			st.forgetEdge(l)
			was = true
		}
	}
	if st.Network == nil || !slices.ContainsFunc(st.Network.Status().Lost, func(l mesh.Lost) bool { return l.ID == id }) {
		return was
	}
	st.Network.Forget(id)
	return true
}

// UnreachableRouters returns the IDs of the routers that may hold messages, and that this router cannot reach: those that are
// lost, and the sites that it has not seen since it started. Unlike the problems, it allows no time for their return.
func (st *State) UnreachableRouters() (ids []string) {
	// The connection of an edge router lingers for a moment after its links have ended, and only then counts as vanished.
	for _, c := range st.All() {
		if e, ok := c.Peer().(*edges.Edge); ok && e.Missed() && !st.reachesEdge(c.Handler.Container) {
			ids = append(ids, c.Handler.Container)
		}
	}
	lost := st.lostEdges()
	if st.Network != nil {
		lost = append(lost, st.Network.Status().Lost...)
	}
	for _, l := range lost {
		ids = append(ids, l.ID)
	}
	ids = slices.DeleteFunc(append(ids, st.unseenSites()...), st.revoked)
	slices.Sort(ids)
	return slices.Compact(ids)
}
