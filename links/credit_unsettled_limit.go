package links

// This file defines the unsettled limit of an incoming link (Receiver). Normally the link gets no credit while its
// unsettled deliveries fill its capacity (r.most). But a receiver that acknowledges in batches may need more messages than
// that before it settles any. So once all messages of the link have left the router, they do not count against its
// capacity, since receivers have taken them within their own credit. They count against the unsettled limit instead, and as
// memory of the sender's connection.
//
// Both functions are called under the lock of the link's connection.

// unsettledBytes is the memory that the router may use to track the unsettled deliveries of one link.
const unsettledBytes = maxCapacity * deliveryBytes

// unsettledLimit returns how many deliveries of the link may be without an outcome. If the capacity is fixed by the
// configuration, it is also the unsettled limit.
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

// reachedUnsettledLimit returns the unsettled limit if that alone keeps the peer from sending, and otherwise 0.
func (r *Receiver) reachedUnsettledLimit() int64 {
	if r.transit || r.credit.Left() > 0 || r.usedBytes() > 0 {
		return 0
	}
	if limit := r.unsettledLimit(); r.usedSlots() >= limit {
		return limit
	}
	return 0
}
