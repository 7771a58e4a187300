package admission

import (
	"sluice/amqp"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/quota"
)

// announcedKeyBytes is the size of an address announcement without the address key.
const announcedKeyBytes = 7

// charge counts a link to a against the router's quotas until the link ends. It returns a refusal if a quota is exhausted.
func (c *Client) charge(r *Request, a *forward.Address) *amqp.Error {
	claim, counts := c.claim(r, a)
	if !counts {
		return nil
	}
	if c.account == nil {
		c.account = c.router.Quota.Open(quota.Owner{Container: r.conn.Container, User: r.conn.User, Tenant: string(r.conn.Tenant), Edge: c.routed.Router})
	}
	release, refusal := c.account.Take(claim)
	switch {
	case refusal != nil:
		return refusal
	case !c.routed.Router:
		r.Endpoint.OnGone(release)
		return nil
	}
	// The links of an edge router must not use up its connection's memory share for messages, or even its clients that hold
	// little memory would wait forever. So the bytes of these links are reserved instead of charged.
	holder, bytes := r.Endpoint.Conn().Holder(), claim.Cost[quota.SubscriptionBytes] // the address charges these
	holder.Charge(-bytes)
	holder.Reserve(bytes)
	r.Endpoint.Reserve(func() {
		release()
		holder.Reserve(-bytes)
		holder.Charge(bytes)
	})
	return nil
}

// claim returns the cost of a link, and reports whether it counts against any quota, here or at the interior router.
func (c *Client) claim(r *Request, a *forward.Address) (claim quota.Claim, counts bool) {
	rt := c.router
	sends := r.Role == amqp.RoleSender
	mobile := address.Class(a.Key[0]) == address.Mobile
	if rt.Quota == nil || c.peer.Private || r.Endpoint == nil { // the link of a commit has no Endpoint
		return claim, false
	}
	claim.Item = quota.Item{Key: a.Key, Sends: sends}
	cost := &claim.Cost
	cost[quota.Memory] = r.Endpoint.Cost()
	if bytes, exists := rt.Table.Topics.Subscription(a); !sends && bytes > 0 {
		cost[quota.Subscriptions], cost[quota.SubscriptionBytes], claim.Subscribed = 1, bytes, exists
		cost[quota.Memory] += bytes
		cost[quota.NamedBytes] = a.NamedBytes()
	}
	if mobile && !sends && len(a.Key) <= quota.MaxKey {
		cost[quota.Addresses], cost[quota.MeshAddresses], cost[quota.AddressBytes] = 1, 1, int64(len(a.Key)+announcedKeyBytes)
	}
	switch {
	case c.routed.Router:
		claim.Client = quota.ParseReport(r.Properties)
		return claim, true
	case rt.Identity.Edge:
		return claim, mobile && !managed(a.Key[2:])
	}
	return claim, cost[quota.Subscriptions] > 0 || (rt.Meshed && cost[quota.Addresses] > 0)
}
