package links

// A receiver that acknowledges in batches needs more messages before it settles any. So once all messages of a
// link have left the router, they no longer count against its capacity: receivers have taken them within their own
// credit. They count against the unsettled limit instead, and as memory of the sender's connection.

// unsettledBytes is the memory that the router may need to track the unsettled deliveries of one link.
const unsettledBytes = maxCapacity * deliveryBytes

// unsettledLimit is how many deliveries of the link may be without an outcome. A capacity that is configured is
// that limit too.
func (r *Receiver) unsettledLimit() int64 {
	if r.budgets.MostCapacity == 0 {
		return r.most
	}
	each := int64(deliveryBytes)
	if r.tuning != nil {
		each += r.tuning.copyBytes
	}
	return max(r.most, unsettledBytes/each)
}

// reachedUnsettledLimit returns that limit if it alone keeps the peer from sending; otherwise 0.
func (r *Receiver) reachedUnsettledLimit() int64 {
	if r.transit || r.credit.Left() > 0 || r.bytes.Load() > 0 {
		return 0
	}
	if limit := r.unsettledLimit(); r.open.Load() >= limit {
		return limit
	}
	return 0
}
