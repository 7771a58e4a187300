package links

import (
	"math/bits"

	"sluice/amqp/encoding"
)

// The dead letter of a tenant's job must stay in the tenant, even if another router has become responsible for the job and does
// not know the tenant. That can happen without notice, when the job's first router crashes. So a tenant's job carries the annotation
// keyTenant whenever it goes to another sluice router. Other messages carry nothing extra.
//
// A tenant's name has no slash, and is the first segment of each of its addresses. Routers therefore exchange only a tenant depth,
// which is the number of leading segments of the queue's name that the dead-letter address must share. It is 0 outside tenants, and
// 2 for a tenant of an edge router that has itself logged in to a tenant. A peer cannot name another tenant in this way, and the
// depth of a job never falls.

const maxTenantDepth = 2

// tenantFlags has one bit for each level, so that setting flags can only raise the depth.
const tenantFlags = inTenant | inInnerTenant

// TenantDepth returns the tenant depth that the job has arrived with, or has been given here. It may be called from anywhere.
func (j Job) TenantDepth() int {
	return max(int(j.d.notes.tenantDepth), bits.OnesCount32(j.d.flags.Load()&tenantFlags))
}

// RaiseTenantDepth makes the job's tenant depth at least depth. It may be called from anywhere.
func (j Job) RaiseTenantDepth(depth int) {
	switch {
	case depth >= maxTenantDepth:
		j.d.flags.Or(tenantFlags)
	case depth > 0:
		j.d.flags.Or(inTenant)
	}
}

// depthFrom translates a tenant depth that the peer has stated to the names of this router.
func (p *Peer) depthFrom(stated uint64) int {
	depth := int(min(stated, maxTenantDepth))
	if p.InTenant {
		depth++
	}
	return min(depth, maxTenantDepth)
}

// appendTenant appends the entry keyTenant if c has a tenant's job for the sluice router p. It returns the number of keys and
// values. The caller must not hold the lock of an address.
func (c *Copy) appendTenant(out []byte, p *Peer) (_ []byte, items int) {
	job := c.d.Job()
	if job.IsJob() && job.TenantDepth() == 0 && c.boundAddress().OfTenant(c.d.from.Conn()) {
		job.RaiseTenantDepth(1)
	}
	depth := job.TenantDepth()
	if p.InTenant { // its names lack the first tenant
		depth--
	}
	if depth <= 0 {
		return out, 0
	}
	return encoding.AppendUlong(append(out, keyTenant...), uint64(depth)), 2
}

// inheritTenant gives a single job that has been handed over the tenant that its annotation keyTenant does not state.
func (d *Delivery) inheritTenant() {
	d.Job().RaiseTenantDepth(d.from.peer.depthFrom(0))
}
