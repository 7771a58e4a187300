package shutdown

// A job's tenant travels with it (links/job_tenant.go), but a router of 0.8 ignores it. Such a neighbour can only be asked to refuse
// the jobs of a tenant that it does not know. If no other neighbour can take the jobs, it gets them without that check, because they
// would otherwise be lost. This file can go when routers no longer have to work with 0.8.

// A tenantCheck is the state of one queue's offers to neighbours of 0.8.
type tenantCheck struct {
	answered  bool // an offer with the check has been answered
	passed    bool // a neighbour has taken jobs with the check, so it knows the tenant
	waived    bool // offers no longer ask for the check
	unchecked int  // jobs that such neighbours have taken without it
}

// count notes that the neighbour has answered p, and has taken so many jobs.
func (c *tenantCheck) count(p *offer, taken int) {
	switch {
	case p.checked:
		c.answered = true
		c.passed = c.passed || taken > 0
	case p.to.ignoresTenants:
		c.unchecked += taken
	}
}

// waiveCheckIfStuck ends the checks if no job has passed one, and the other neighbours refuse the jobs or are too slow for them.
func (o *offers) waiveCheckIfStuck(neighbours int) {
	lacksRelief := o.to != nil && o.to.provedSlow && len(o.refusedExtra) > 0
	isStuck := o.refusals >= max(neighbours, 1) || lacksRelief
	if c := &o.check; isStuck && c.answered && !c.passed && !c.waived {
		c.waived = true
		o.refusals = 0
		o.refusedExtra = nil
	}
}
