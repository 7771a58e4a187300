package live

import (
	"slices"
	"time"

	"sluice/router/address"
	"sluice/router/control/measure"
	"sluice/router/control/mesh"
	"sluice/router/peer/edges"
)

// mostEdges is how many edge routers are remembered that are lost, and how many that have stopped.
const mostEdges = 1024

// An absentEdge is an edge router that was connected to this router, and is not known to be connected anywhere now.
type absentEdge struct {
	mesh.Lost
	stopped bool // it has shut down cleanly
}

// noteAbsentEdge records the end of a connection, if it was the uplink of an edge router. That router is then lost or stopped,
// until it is connected to any interior router again.
func (st *State) noteAbsentEdge(c *Connection, stopped bool) {
	e, ok := c.Peer().(*edges.Edge)
	if !ok || !e.Missed() {
		return
	}
	id := c.Handler.Container
	st.mu.Lock()
	defer st.mu.Unlock()
	st.edges = slices.DeleteFunc(st.edges, func(e absentEdge) bool { return e.ID == id })
	alike := func(e absentEdge) bool { return e.stopped == stopped }
	if count(st.edges, alike) >= mostEdges {
		oldest := slices.IndexFunc(st.edges, alike)
		st.edges = slices.Delete(st.edges, oldest, oldest+1)
	}
	st.edges = append(st.edges, absentEdge{mesh.Lost{ID: id, Since: time.Now()}, stopped})
}

func count[T any](list []T, matches func(T) bool) (n int) {
	for _, element := range list {
		if matches(element) {
			n++
		}
	}
	return n
}

// absentEdges returns the edge routers that are lost, and those that have stopped. It forgets the ones that are back.
func (st *State) absentEdges() (lost, stopped []mesh.Lost) {
	st.mu.Lock()
	list := slices.Clone(st.edges)
	st.mu.Unlock()
	for _, e := range list {
		a := st.Shared.Table.Find(address.Address{Class: address.Edge, Text: e.ID})
		switch {
		case a != nil && a.View().Destinations > 0:
			st.forgetEdge(e.Lost)
		case e.stopped:
			stopped = append(stopped, e.Lost)
		default:
			lost = append(lost, e.Lost)
		}
	}
	return lost, stopped
}

func (st *State) forgetEdge(absent mesh.Lost) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.edges = slices.DeleteFunc(st.edges, func(e absentEdge) bool { return e.Lost == absent })
}

// Forget takes a router off the lists of lost and stopped routers. It returns false if it was on neither.
func (st *State) Forget(id string) (was bool) {
	for _, l := range slices.Concat(st.absentEdges()) {
		if l.ID == id {
			st.forgetEdge(l)
			was = true
		}
	}
	if st.Network == nil {
		return was
	}
	status := st.Network.Status()
	if !slices.ContainsFunc(slices.Concat(status.Lost, status.Stopped), func(l mesh.Lost) bool { return l.ID == id }) {
		return was
	}
	st.Network.Forget(id)
	return true
}

// StoppedRouters returns the interior routers, and the edge routers of this router, that have shut down cleanly and have not
// returned. It leaves out revoked sites, which cannot return.
func (st *State) StoppedRouters() (list []measure.StoppedRouter) {
	add := func(stopped []mesh.Lost, edge bool) {
		for _, s := range stopped {
			if !st.revoked(s.ID) {
				list = append(list, measure.StoppedRouter{ID: s.ID, Edge: edge, Since: s.Since})
			}
		}
	}
	if st.Network != nil {
		add(st.Network.Status().Stopped, false)
	}
	_, stopped := st.absentEdges()
	add(stopped, true)
	return list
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
	lost, _ := st.absentEdges()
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
