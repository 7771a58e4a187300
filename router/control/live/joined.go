package live

// Joining says why the router has not joined a mesh. Once it has returned "", it always does: a
// router that loses its peers later still serves its own clients.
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
