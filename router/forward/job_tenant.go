package forward

import (
	"strings"

	"sluice/amqp/transport"
)

// A job belongs to a tenant if this router knows the tenant of its queue or sender, or if the job has a tenant depth from another
// router or an earlier queue (links/job_tenant.go).

// A tenancy caches whether the configuration puts a whole queue into a tenant. Its other bits have the FailedJobs.ConfigVersion
// for which that is known.
type tenancy uint16

const (
	tenancyKnown tenancy = 1 << iota
	tenancyOfTenant
	tenancyVersionUnit
)

// OfTenant implements links.Address. The sender may be nil. It may take the lock of the address.
func (a *Address) OfTenant(sender *transport.Conn) bool {
	router := a.hooks().Active.failedJobs()
	s := a.subscriber()
	switch {
	case router == nil, s != nil && s.spec.Tenant == "", s == nil && !strings.Contains(a.Key, "/"):
		return false
	case router.FromTenant(sender) && router.SentByTenant(a.queueName(), sender):
		return true
	}
	return a.belongsToTenant(router)
}

// belongsToTenant reports whether the configuration puts the whole queue into a tenant. It is on the path of jobs to other routers,
// so it consults the configuration only once after each change.
func (a *Address) belongsToTenant(router FailedJobs) bool {
	current := tenancy(router.ConfigVersion())*tenancyVersionUnit | tenancyKnown
	la := a.lock()
	cached, setting := la.tenancy, la.DeadLetter
	la.release()
	if cached&^tenancyOfTenant == current {
		return cached != current
	}
	if router.OfTenant(a.queueName(), setting, nil) {
		current |= tenancyOfTenant
	}
	la = a.lock()
	if la.DeadLetter == setting {
		la.tenancy = current
	}
	la.release()
	return current&tenancyOfTenant != 0
}

// tenantPrefix returns the first depth segments of a queue's name, with their slashes. It never includes the last segment.
func tenantPrefix(queue string, depth int) string {
	end := 0
	for range depth {
		end += strings.IndexByte(queue[end:], '/') + 1
	}
	return queue[:end]
}
