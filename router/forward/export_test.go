package forward

// Shares tells whether the address knows anything of other sluice routers.
func (a *Address) Shares() bool { return a.share != nil }

// Steps is how many receivers have been looked at or moved to choose among them.
func (a *Address) Steps() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.dests.ready.steps
}

// Credit is what the receivers here have left: as it is counted, and as it adds up.
func (a *Address) Credit() (counted, sum int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.dests.list {
		if !s.far() {
			sum += int(s.left())
		}
	}
	return a.dests.credit, sum
}

// Visits is how many edge peers and lanes have been looked at.
func (a *Address) Visits() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waits.edges != nil {
		n = a.waits.edges.visits
	}
	if a.metering != nil && a.metering.watch != nil {
		n += a.metering.watch.visits
	}
	return n
}

// FirstDestination is the only one, if there is one.
func (a *Address) FirstDestination() *Destination { return a.destinations()[0] }
