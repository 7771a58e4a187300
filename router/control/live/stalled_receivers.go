package live

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
)

// A stalledReceiver is a connection for which messages wait in memory, with the size of these messages from all senders.
type stalledReceiver struct {
	*Connection
	bytes int64
}

// stalledAfter is how long a message must have waited for its receiver to count as stalled.
const stalledAfter = time.Second

// stalledReceivers lists the stalled receivers, ordered by decreasing number of waiting bytes. The argument senders has the
// connections that wait for memory; the bytes that wait in their sessions count too.
func (st *State) stalledReceivers(senders []*Connection) []stalledReceiver {
	inSessions := map[string]int64{}
	for _, c := range senders {
		c.look(nil, func(*transport.Conn) {}, func(link transport.Link) {
			if l, ok := link.(links.Link); ok {
				s := l.Status()
				inSessions[s.Key] += s.SessionBytes
			}
		})
	}
	waiting, before := map[*transport.Conn]int64{}, clock.Now()-int64(stalledAfter)
	blame := func(c *transport.Conn, bytes int64) { waiting[c] += bytes }
	st.activateBlocked()
	st.Shared.Table.Active(func(a *forward.Address) { a.StalledReceivers(before, inSessions[a.Key], blame) })
	st.Shared.Table.Topics.StalledByFilters(before, blame)
	return st.rankStalled(waiting)
}

// activateBlocked activates the addresses that have bytes waiting for a full socket. An address with only a few such
// messages may not be active before the next scan.
func (st *State) activateBlocked() {
	for _, c := range st.All() {
		if !c.Driver.Conn().Blocked.Load() {
			continue
		}
		c.look(nil, func(*transport.Conn) {}, func(link transport.Link) {
			if l, ok := link.(links.Link); ok {
				if s := l.Status(); s.OutgoingBytes > 0 {
					activateSource(&s)
				}
			}
		})
	}
}

// stalledReceiversOf lists the stalled receivers that get the messages of one address.
func (st *State) stalledReceiversOf(a *forward.Address) []stalledReceiver {
	waiting, before := map[*transport.Conn]int64{}, clock.Now()-int64(stalledAfter)
	for _, to := range append([]*forward.Address{a}, a.FanOut()...) {
		to.StalledReceivers(before, 0, func(c *transport.Conn, bytes int64) { waiting[c] += bytes })
	}
	return st.rankStalled(waiting)
}

func (st *State) rankStalled(waiting map[*transport.Conn]int64) (list []stalledReceiver) {
	for _, c := range st.All() {
		if bytes := waiting[c.Driver.Conn()]; bytes > 0 {
			list = append(list, stalledReceiver{c, bytes})
		}
	}
	slices.SortStableFunc(list, func(a, b stalledReceiver) int { return cmp.Compare(b.bytes, a.bytes) })
	return list
}

// slowestOf names the first few stalled receivers of a sorted list, leaving out receivers for which far fewer bytes wait
// than for the first.
func slowestOf(list []stalledReceiver) (names []string) {
	for _, r := range list[:min(len(list), maxPeers)] {
		if r.bytes >= list[0].bytes/minorPart {
			names = append(names, r.label())
		}
	}
	return names
}

// A connection counts as a further cause of a shortage if it has at least 1/minorPart of the bytes of the heaviest
// connection.
const minorPart = 4

// culprit returns the client whose closing would free the most memory, and that amount in bytes. A receiver for which
// messages wait is preferred to the senders of these messages. It does not return a router: routers are throttled instead,
// because they carry the traffic of other clients.
func (st *State) culprit(waiting []*Connection) (c *Connection, bytes int64) {
	var heaviest int64
	for _, each := range waiting {
		held := each.Driver.Conn().Holder().Held()
		if heaviest = max(heaviest, held); c == nil && !each.Role.BetweenRouters() && held >= heaviest/minorPart {
			c = each
			bytes = held
		}
	}
	if r, found := st.stalledClient(waiting, max(bytes/minorPart, st.Memory().Limit()/much)); found {
		return r.Connection, r.bytes
	}
	return c, bytes
}

// stalledClient returns the stalled receiver for which the most bytes wait, leaving out routers. It returns false if fewer
// than least bytes wait for it.
func (st *State) stalledClient(senders []*Connection, least int64) (stalledReceiver, bool) {
	for _, r := range st.stalledReceivers(senders) {
		if !r.Role.BetweenRouters() && r.bytes >= least {
			return r, true
		}
	}
	return stalledReceiver{}, false
}

// stalledCrowd returns stalled clients that together are more to blame than the culprit c, which may be nil, although each of
// them is less so. Either their connections use more than the bytes of c, or their copies of the messages of c wait for them.
// The clients with the largest part in that come first. The result is empty if c is the cause after all.
func (st *State) stalledCrowd(senders []*Connection, c *Connection, bytes int64) []*Connection {
	stalled := st.stalledReceivers(senders)
	if first, _ := rankClients(stalled); len(first) > 0 && first[0] == c {
		return nil
	}
	for i, r := range stalled {
		stalled[i].bytes = r.Driver.Conn().Holder().Held()
	}
	if all, used := rankClients(stalled); used > max(bytes, st.Memory().Limit()/much) {
		return all
	}
	if c == nil || bytes <= little {
		return nil
	}
	k := st.fullest(c)
	if k == nil {
		return nil
	}
	to := st.addressOf(k.key())
	if to == nil || !copiesMessages(to) { // closing one of several competing receivers frees none of their backlog
		return nil
	}
	if downstream, waiting := rankClients(st.stalledReceiversOf(to)); waiting >= bytes/minorPart {
		return downstream
	}
	return nil
}

// copiesMessages reports whether a message to the address may go to several receivers.
func copiesMessages(a *forward.Address) bool {
	return a.Distribution == forward.Multicast || a.Publishes() || a.Spreads()
}

// rankClients returns the clients in the list, ordered by decreasing bytes, and the sum of their bytes. It reorders the list.
func rankClients(list []stalledReceiver) (clients []*Connection, total int64) {
	slices.SortStableFunc(list, func(a, b stalledReceiver) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, r := range list {
		if !r.Role.BetweenRouters() {
			clients = append(clients, r.Connection)
			total += r.bytes
		}
	}
	return clients, total
}
