package forward

import (
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address/subscription"
)

// A tenant's edge router makes the jobs of an upstream subscription (package subscription) as it does for any named one. At its
// interior router, the hidden address of that subscription has no receivers and keeps nothing. It publishes each job to the named
// subscriptions that the upstream subscription represents, and their combined outcome is that of the job.

// An upstreamFeed is the resolver of such an address. It is constant.
type upstreamFeed struct {
	*Topics
	spec subscription.Spec
}

// adoptUpstream makes a new address of an interior router the hidden address of an upstream subscription.
func (t *Topics) adoptUpstream(a *Address, spec subscription.Spec) {
	la := a.lock()
	defer la.release()
	a.resolvers.edit(func(r *resolverSet) { r.upstream = &upstreamFeed{t, spec} })
	la.receiversGone(nil)
}

// IsUpstreamFeed reports whether the address publishes the jobs of an upstream subscription. It needs no lock.
func (a *Address) IsUpstreamFeed() bool { return a.resolvers.load().upstream != nil }

// publishUpstream publishes the jobs that an edge router has sent to a. The connection's guard has checked their topics.
func (p *batchRouter) publishUpstream(a *Address, x *upstreamFeed, batch []*links.Delivery) {
	p.unmeterAt(a, batch)
	for _, d := range links.SplitRuns(batch) {
		topic := x.spec.Address
		if subscription.IsPattern(topic) {
			topic = d.Topic()
		}
		p.matchSharedIf(x.Topics, x.spec.Tenant+topic, x.represents)
		p.noteOmissions(x.Topics)
		d.MarkKeptByEdge()
		if d.Upload().Active() {
			x.setStallTimeout(d.Upload(), p.name)
		}
		p.measureFanOut()
		reason := p.backlogAhead(x.Topics, p.name, d).reason()
		if reason == "" {
			reason = p.reasonToWait(a, d)
		}
		switch {
		case reason != "":
			p.newBacklog(a, reason).add(p, a, []*links.Delivery{d})
		case d.Job().IsHandedOver():
			p.publishHandedOver(d)
		default:
			p.publishOne(a, d, d.ClaimsTopic(), len(p.filtered) > 0)
		}
	}
}

// represents reports whether the upstream subscription stands for the named subscriptions of g.
func (x *upstreamFeed) represents(g *group) bool {
	up, ok := g.spec.Upstream(x.spec.Tenant)
	return (ok && up == x.spec) || x.spec.IsOverflow()
}

// publishHandedOver publishes a job that the edge router hands over. That router takes every outcome but accepted for a refusal.
// Each subscription gets a branch at once, because it cannot accept a share.
func (p *batchRouter) publishHandedOver(d *links.Delivery) {
	if len(p.plain)+len(p.filtered) == 0 || p.omitting != nil {
		p.r.Drop(d, messaging.Released)
		return
	}
	to, _ := p.choose(d)
	if len(to) == 0 {
		p.r.Drop(d, messaging.Accepted)
		return
	}
	d.DropTopicClaim()
	p.countFanOut(len(to) - len(p.plain))
	fork(d, len(to), mayWait)
	p.redirect(d, to[0])
	p.flushPublishedBatch()
	for _, s := range to {
		p.addMatched(s, s.own(d.BranchShare(p.r.Conn())))
	}
}
