package transport

import "sluice/amqp"

// A spareCredit says whether a sender may send one delivery beyond its credit.
//
// The Node library amqp10 announces an initial-delivery-count of 1 but counts from 0, so it always sees one credit more than
// it was granted. Only links with that initial count get the spare credit, once for each grant. For all others the limit
// is exact.
type spareCredit uint8

const (
	spareNever     spareCredit = iota // the sender announced another initial-delivery-count
	spareNotYet                       // the link has never had credit
	spareAvailable                    // the next delivery beyond the limit is accepted
	spareUsed                         // that delivery has arrived, and no credit has been granted since
)

// hidden returns the number of deliveries that a flow frame must leave out of its delivery-count. A flow that counted the
// spare delivery would raise the limit that the sender sees, and so invite another one.
func (s spareCredit) hidden() amqp.SequenceNo {
	if s == spareUsed {
		return 1
	}
	return 0
}
