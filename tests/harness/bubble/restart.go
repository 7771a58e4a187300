package bubble

import (
	"math/rand/v2"
	"slices"

	"sluice/router/control/config"
	"sluice/router/spool/spooltest"
)

// Crash cuts the router's connections with other routers and then stops it, so that they receive no close frames from it.
// The caller must cut the connections of the router's clients.
func (r *Router) Crash() {
	n := r.mesh.network
	n.mu.Lock()
	for _, w := range n.wires {
		if w.ends[r.ID] != nil {
			w.cut()
		}
	}
	n.mu.Unlock()
	r.Stop()
}

// Restart waits until a stopped router has ended, and returns a new one with the same
// configuration. It has the same connectors, and their Cables stay valid.
func (r *Router) Restart() *Router {
	r.T.Helper()
	r.Ended()
	r.mesh.thaw(r.ID)
	next := r.mesh.add(r.o, r.ID, r.config.Router.Mode)
	for _, c := range r.mesh.cables {
		if c.from != r || c.removed {
			continue
		}
		c.from = next
		if err := next.CreateConnector(c.connector); err != nil {
			r.T.Fatal(err)
		}
	}
	return next
}

// ReloadWith reloads the router's first configuration with more address rules.
func (r *Router) ReloadWith(rules ...config.Address) {
	r.T.Helper()
	c := *r.config
	c.Addresses = slices.Clone(c.Addresses)
	for _, a := range rules {
		c.Addresses = append(c.Addresses, r.mesh.complete(a))
	}
	r.mesh.applyStreamAll(&c)
	if _, err := r.Reload(&c); err != nil {
		r.T.Fatal(err)
	}
}

// Disk returns the disk of the router's options.
func (r *Router) Disk() *spooltest.Disk { return r.o.Disk }

// PowerCut is like Crash, and then leaves the router's disk as a power cut at this moment would.
func (r *Router) PowerCut(rng *rand.Rand) {
	left := r.o.Disk.PowerCut(rng)
	r.Crash()
	r.Ended()
	r.o.Disk.Restore(left)
}
