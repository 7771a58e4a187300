package links

import (
	"math/bits"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/internal/settle"
)

// The dead letter of a tenant's job must stay in the tenant, even if another router has become responsible for the job and does
// not know the tenant. So a router that shuts down states the tenant of each job that it leaves elsewhere: in the annotation
// keyTenant for a handover (job_handover.go), and in an unsettled disposition for a job that has been sent before. Messages carry
// nothing extra at other times.
//
// A tenant's name has no slash, and is the first segment of each of its addresses. Routers therefore exchange only a tenant depth,
// which is the number of leading segments of the queue's name that the dead-letter address must share. It is 0 outside tenants, and
// 2 for a tenant of an edge router that has itself logged in to a tenant. A peer cannot name another tenant in this way, and the
// depth of a job never falls.

const maxTenantDepth = 2

// tenantFlags has one bit for each level, so that setting flags can only raise the depth.
const tenantFlags = inTenant | inInnerTenant

// TenantDepth returns the tenant depth that the job has been given. It may be called from anywhere.
func (j Job) TenantDepth() int { return bits.OnesCount32(j.d.flags.Load() & tenantFlags) }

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
	return depth
}

// depthFor returns the tenant depth of d for the names that the peer uses.
func (p *Peer) depthFor(d *Delivery) uint64 {
	depth := d.Job().TenantDepth()
	if p.InTenant && depth > 0 {
		depth--
	}
	return uint64(depth)
}

// appendTenant appends the entry keyTenant for a job that is offered to p, if it has a tenant. It returns the number of keys and
// values.
func (d *Delivery) appendTenant(out []byte, p *Peer) (_ []byte, items int) {
	depth := p.depthFor(d)
	if depth == 0 {
		return out, 0
	}
	return encoding.AppendUlong(append(out, keyTenant...), depth), 2
}

// inheritTenant gives a single job that has been handed over the tenant that it had at its previous router.
func (d *Delivery) inheritTenant() {
	stated := d.routerNumber(keyTenant)
	if d.notes.handover.kind() == handoverTenantJob {
		stated = max(stated, 1)
	}
	d.Job().RaiseTenantDepth(d.from.peer.depthFrom(stated))
}

// noteTenant gives the jobs of c the tenant that this router knows for them. The caller must not hold the lock of an address.
func (c *Copy) noteTenant() {
	if job := c.d.Job(); job.TenantDepth() == 0 && c.home().OfTenant(c.d.from.Conn()) {
		job.RaiseTenantDepth(1)
	}
}

// sendRequest sends an unsettled disposition for n messages of c to the next sluice router. It adds their tenant to request.
func (c *Copy) sendRequest(id amqp.DeliveryNumber, n int, request messaging.DeliveryState) {
	c.to.Session().Dispose(amqp.RoleSender, id, n, false, settle.WithTenantDepth(request, c.to.peer.depthFor(c.d)))
}

// stateTenant tells the next router the tenant of n jobs of c that it has received. That router may keep the jobs after this one
// has settled them or has gone.
func (c *Copy) stateTenant(id amqp.DeliveryNumber, n int) {
	if !c.to.peer.Sluice || c.state != copySent || c.heir() != nil || !c.d.Job().IsJob() {
		return
	}
	c.noteTenant()
	if c.to.peer.depthFor(c.d) > 0 {
		c.sendRequest(id, n, messaging.Modified(false, false, nil))
	}
}

// StateTenants tells the router at the other end of the link the tenants of its unsettled jobs. It is called at the end of a
// shutdown, under the lock of the link's connection.
func (s *Sender) StateTenants() {
	if s.gone || s.ep == nil || !s.peer.Sluice {
		return
	}
	s.Session().SentOn(s, func(id amqp.DeliveryNumber, n int, u transport.Unsettled) bool {
		u.(*Copy).stateTenant(id, n)
		return false
	})
}

// handleRequest handles an unsettled disposition from the previous router. It may state a tenant, ask this router to inherit
// jobs, or both. It may instead recall a fetched message. It is called under the lock of the sender's connection.
func (d *Delivery) handleRequest(p *transport.Disposition) {
	if settle.Has(&p.State, settle.KeyRecall) {
		d.recall()
		return
	}
	inherits := settle.Has(&p.State, settle.KeyInherit)
	stated := settle.TenantDepth(p.State)
	if !inherits && stated == 0 {
		return
	}
	d.Job().RaiseTenantDepth(d.from.peer.depthFrom(stated))
	if inherits {
		d.handleInheritRequest(p)
	} else {
		d.postToCopies(p.ID, p.N, p.State.Clone())
	}
}
