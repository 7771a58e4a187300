package pending

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// A linkTable has the links of a connection that have pending messages. It is kept in transport.Conn.Unrouted.
type linkTable map[transport.Link]*linkState

// A linkState counts the pending messages of one link in all queues.
type linkState struct {
	messages map[*Queue]int
	after    func() // called when the link has no pending messages left (AfterLast)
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
	byReason := make(map[links.WaitReason]int)
	for q, n := range state.messages {
		byReason[q.Reason] += n
	}
	for other, n := range byReason {
		if most := byReason[reason]; n > most || (n == most && other < reason) {
			reason = other
		}
	}
	return reason
}

// Holds reports whether r has pending messages.
func Holds(r *links.Receiver) bool { return r.Endpoint() != nil && tableOf(r.Conn())[r] != nil }

// Count is the number of pending messages of r. Holds(r) must be true.
func Count(r *links.Receiver) (n int) {
	for _, count := range tableOf(r.Conn())[r].messages {
		n += count
	}
	return n
}

// AfterLast registers f to be called when the last pending message of r has been routed or dropped. It replaces an earlier
// function. Holds(r) must be true.
func AfterLast(r *links.Receiver, f func()) { tableOf(r.Conn())[r].after = f }

// Search offers the pending messages of a connection to s.
func Search(conn *transport.Conn, s *links.Search) {
	queues := make(map[*Queue]bool)
	for _, state := range tableOf(conn) {
		for q := range state.messages {
			queues[q] = true
		}
	}
	for q := range queues {
		place := links.Sighting{Stage: links.StageWaiting, To: q.Address}
		for entries := range q.entries.Levels() {
			for _, e := range entries {
				s.Remaining(e.d, place)
				place.Ahead += e.d.Remaining()
			}
		}
	}
}

// hold counts n more pending messages of r.
func hold(r *links.Receiver, q *Queue, n int) {
	table := tableOf(r.Conn())
	if table == nil {
		table = make(linkTable)
		r.Conn().Unrouted = table
	}
	if table[r] == nil {
		table[r] = &linkState{messages: make(map[*Queue]int)}
	}
	table[r].messages[q] += n
}

// release undoes hold. It is called after the messages have been passed on, perhaps to another queue.
func release(r *links.Receiver, q *Queue, n int) {
	table := tableOf(r.Conn())
	state := table[r]
	state.messages[q] -= n
	if state.messages[q] == 0 {
		delete(state.messages, q)
	}
	if len(state.messages) > 0 {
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
