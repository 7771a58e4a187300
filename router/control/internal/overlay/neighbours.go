package overlay

// A Neighbour is a site with a connection to this one.
type Neighbour struct {
	Site
	Legacy bool
}

// Neighbours returns the connected sites, in no particular order.
func (n *Node) Neighbours() (all []Neighbour) {
	for _, l := range n.neighbours() {
		all = append(all, Neighbour{l.Site, l.isLegacy()})
	}
	return all
}

// ReachesCA reports whether there is a route to the CA, or to a legacy site that may have one.
func (n *Node) ReachesCA() bool {
	r, _ := n.towardsCA(nil)
	return r != nil
}
