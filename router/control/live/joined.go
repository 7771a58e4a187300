package live

import "sluice/router/control/config"

// Joining returns the reason why the router has not joined a mesh, or "" if it has or does not need to. Once it has returned
// "", it keeps doing so, because a router that loses its peers later still serves its own clients.
func (st *State) Joining() string {
	switch {
	case st.joined.Load():
	case st.Agent != nil && !st.Agent.Status().Usable:
		return "the edge router has no connection to an interior router"
	case st.Network == nil || st.Network.Status().Joined:
	case len(st.Network.Status().Neighbors) > 0:
		return "the router has not joined the mesh: it does not know the addresses at other routers yet"
	default:
		return "the router has not joined the mesh: no other router has answered"
	}
	st.joined.Store(true)
	return ""
}

// CheckRollout returns the reason why a rollout must not proceed past this router, or "". The router must have joined the
// mesh. If self is not empty, it names a connector that must also have reached the router's own listener. That tests the
// listener, which other routers might not try until the old routers are gone.
//
// Reaching the listener also shows that DNS works. So if none of the other inter-router connectors' host names exists, there
// is no mesh to join, and the router counts as having started one.
func (st *State) CheckRollout(self string) string {
	if self == "" {
		return st.Joining()
	}
	found := false
	alone := true
	for _, c := range st.Connectors() {
		switch {
		case c.Name == self && !c.ReachedSelf:
			return `the router has not reached its own listener; see "sluice stat connectors"`
		case c.Name == self:
			found = true
		case c.Role == config.RoleInterRouter && !c.NoSuchHost:
			alone = false
		}
	}
	if !found {
		return "the query parameter self does not name a connector"
	}
	if alone {
		st.joined.Store(true)
	}
	return st.Joining()
}
