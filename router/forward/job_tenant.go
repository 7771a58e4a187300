package forward

import (
	"strings"

	"sluice/amqp/transport"
	"sluice/links"
)

// A job belongs to a tenant if this router knows the tenant of its queue or sender, or if the job has a tenant depth from another
// router or an earlier queue (links/job_tenant.go).

// OfTenant implements links.Address. The sender may be nil. It takes the lock of the address.
func (a *Address) OfTenant(sender *transport.Conn) bool {
	router := a.hooks().Active.failedJobs()
	return router != nil && router.OfTenant(a.queueName(), a.Control().Treatment().DeadLetter, sender)
}

// noteTenant gives d, a job of this queue, the tenant that this router knows for it. The argument wholeQueue is the result of
// OfTenant without a sender.
func (a lockedAddress) noteTenant(d *links.Delivery, wholeQueue bool) {
	router := a.hooks().Active.failedJobs()
	if wholeQueue || (router != nil && router.SentByTenant(a.queueName(), d.From().Conn())) {
		d.Job().RaiseTenantDepth(1)
	}
}

// tenantPrefix returns the first depth segments of a queue's name, with their slashes. It never includes the last segment.
func tenantPrefix(queue string, depth int) string {
	end := 0
	for range depth {
		end += strings.IndexByte(queue[end:], '/') + 1
	}
	return queue[:end]
}
