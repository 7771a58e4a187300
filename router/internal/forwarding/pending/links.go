package pending

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// A linkTable has the links of a connection that have pending messages. It is kept in transport.Conn.Unrouted.
type linkTable map[transport.Link]*linkState

// A linkState is what one link has in all queues.
type linkState struct {
	deliveries map[links.WaitReason]int
	after      func() // see AfterLast
}

func tableOf(conn *transport.Conn) linkTable {
	table, _ := conn.Unrouted.(linkTable)
	return table
}

// ReasonOf returns why most pending messages of a link wait. It is empty if the link has none.
func ReasonOf(conn *transport.Conn, l transport.Link) (reason links.WaitReason) {
	state := tableOf(conn)[l]
	if state == nil {
		return ""
	}
	for other, n := range state.deliveries {
		if most := state.deliveries[reason]; n > most || n == most && other < reason {
			reason = other
		}
	}
	return reason
}

// Holds reports whether r has pending messages.
func Holds(r *links.Receiver) bool { return r.Endpoint() != nil && tableOf(r.Conn())[r] != nil }

// Count is the number of pending deliveries of r. Holds(r) must be true.
func Count(r *links.Receiver) (n int) {
	for _, deliveries := range tableOf(r.Conn())[r].deliveries {
		n += deliveries
	}
	return n
}

// AfterLast has f called when the last pending message of r has been routed or dropped. It replaces an earlier
// function. Holds(r) must be true.
func AfterLast(r *links.Receiver, f func()) { tableOf(r.Conn())[r].after = f }

// hold counts one more pending delivery of r.
func hold(r *links.Receiver, reason links.WaitReason) {
	table := tableOf(r.Conn())
	if table == nil {
		table = make(linkTable)
		r.Conn().Unrouted = table
	}
	if table[r] == nil {
		table[r] = &linkState{deliveries: make(map[links.WaitReason]int)}
	}
	table[r].deliveries[reason]++
}

// release undoes n calls of hold. It is called after the deliveries have been passed on, perhaps to another queue.
func release(r *links.Receiver, reason links.WaitReason, n int) {
	table := tableOf(r.Conn())
	state := table[r]
	state.deliveries[reason] -= n
	if state.deliveries[reason] == 0 {
		delete(state.deliveries, reason)
	}
	if len(state.deliveries) > 0 {
		return
	}
	delete(table, r)
	if len(table) == 0 {
		r.Conn().Unrouted = nil
	}
	if state.after != nil {
		state.after()
	}
}
