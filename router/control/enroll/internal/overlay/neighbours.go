package overlay

import "slices"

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

// Has reports whether a neighbour has announced at least this number of an item. It also returns true for a secret item that
// does not pass between the two sites.
func (n *Node) Has(site, name string, number uint64) bool {
	named := func(i *item) bool { return i.Name == name }
	for _, l := range n.neighbours() {
		if l.Name == site {
			_, remote := l.status()
			return remote.Items[name] >= number || !slices.ContainsFunc(n.itemsFor(l.Site), named) || !slices.ContainsFunc(n.itemsFor(n.opts.Self), named)
		}
	}
	return false
}

// Lacks reports whether an interior neighbour has announced a newer version of an item, which is still to be fetched.
func (n *Node) Lacks(name string) bool {
	own := n.numbersFor(n.opts.Self)[name]
	return slices.ContainsFunc(n.neighbours(), func(l *link) bool {
		_, remote := l.status()
		return !l.Edge && remote.Items[name] > max(own, n.Rejected(l.Name, name))
	})
}

// Offered reports whether a neighbour has announced at least this number of an item, and has not been asked for it in vain.
func (n *Node) Offered(name string, number uint64) bool {
	return slices.ContainsFunc(n.neighbours(), func(l *link) bool {
		_, remote := l.status()
		return remote.Items[name] >= number && remote.Items[name] > n.Rejected(l.Name, name)
	})
}

// A rejection is a version of an item that has been fetched, and has not come into force.
type rejection struct {
	number uint64
	crl    uint64 // the number of the CRL at that time; with a newer one, the item's signature may be valid
}

// Rejected returns the number of the last version of an item that was fetched from a neighbour in vain, or zero.
func (n *Node) Rejected(site, name string) (number uint64) {
	crl, _ := n.opts.CRL.Current()
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.links {
		if r := l.rejected[name]; l.Name == site && r.crl == crl {
			number = max(number, r.number)
		}
	}
	return number
}

func (l *link) reject(name string, r rejection) {
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	l.rejected[name] = r
}
