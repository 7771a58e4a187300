package overlay

// Neighbours returns the connected sites, in no particular order.
func (n *Node) Neighbours() (all []Site) {
	for _, l := range n.neighbours() {
		all = append(all, l.Site)
	}
	return all
}

// ReachesCA reports whether there is a route to the CA.
func (n *Node) ReachesCA() bool {
	r, _ := n.towardsCA(nil)
	return r != nil
}
