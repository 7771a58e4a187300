package forward

import (
	"iter"
	"slices"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// The marks of an address bound what waits there, by whichever way it comes.
//
//   - A link with a target gets no credit while an address that it feeds is full.
//   - An anonymous link keeps its credit for other addresses. Its own budget bounds it.
//   - A link that leaves is bounded no more. If it has failed, its unsettled messages above the high mark are given up.
//     The rest is kept, and the user's next anonymous links get little credit (anonymous_credit.go).

// A waiter hears once that a full address has room again, or no destination any more.
type waiter interface{ GateChanged(by *transport.Conn) }

// littleBytes may always wait at an address.
const littleBytes = 1 << 20

// load is what counts towards the marks.
func (a *Address) load() (messages int, bytes int64) {
	messages, bytes = int(a.waits.messages), a.waits.bytes
	if m := a.multicast; m != nil {
		messages, bytes = messages+int(m.streams.messages.Load()), bytes+m.streams.bytes.Load()
	}
	return messages, bytes
}

// byteMarks are the configured marks, or lower ones when memory is short. What senders have
// left behind counts at no connection: without this, one that comes, sends and goes again and
// again could fill the memory.
func (a *Address) byteMarks(waiting int64) (low, high int64) {
	if waiting > littleBytes {
		high = affordable(a.memory(), a.HighBytes)
		return min(a.LowBytes, high/2), high
	}
	return a.LowBytes, a.HighBytes
}

// affordable lowers a high mark while memory is short.
func affordable(memory *buffers.Pool, high int64) int64 {
	return min(high, max(memory.Share(), littleBytes))
}

// memory is that of the address's router.
func (a *Address) memory() *buffers.Pool {
	if a.hooks.Active == nil {
		return nil
	}
	return a.hooks.Active.Memory
}

// watermark opens and closes the gate with hysteresis.
func (a *Address) watermark(by *transport.Conn) {
	count, bytes := a.load()
	low, high := a.byteMarks(bytes)
	switch full := a.full(); {
	case len(a.dests.list) == 0:
	case a.congested(count):
		if !full {
			a.senders.set(links.GateFull, by)
		}
	case full && bytes <= low && count <= a.LowCount:
		if a.senders.reopen(by); a.multicast != nil {
			for s := range a.metering.sources(storing).All {
				s.wake(by) // see multicast.demand
			}
		}
	case !full && (bytes >= high || count >= a.HighCount):
		a.Stats.GateClosed.Add(1)
		a.senders.gate.Store(uint32(links.GateFull)) // they see it when they send
	}
}

// congestedCount is how many messages may always wait at a wildcard.
const congestedCount = 8

// congested reports whether a wildcard at an edge router, with so many messages waiting, must take
// the credit of its link back. Each has such a link, and one sender may fill them all.
func (a *Address) congested(waiting int) bool {
	if waiting < congestedCount || !a.isWildcard() || a.topic.beyond == nil {
		return false
	}
	for r := range a.senders.all {
		if r.Conn().Holder().Held() > a.memory().Share()/2 {
			return true
		}
	}
	return false
}

// GateFor implements links.Forwarder.
func (a *Address) GateFor(r *links.Receiver) links.Gate {
	g := a.Gate()
	for g == links.GateFull && !a.await(r) {
		g = a.Gate()
	}
	switch {
	case g == links.GateFull && a.isWildcard():
		return links.GateClosed // see congested; its messages only come down
	case !r.Peer().Router && a.multicast == nil && a.onlyVacancy():
		return links.GateClosed
	case g == links.GateFull && (!r.Peer().Router || a.multicast.holdsUp(r)):
		return links.GateFull
	case a.discovering() && !r.Peer().Router, a.feedsFull(r), a.resolvers.load().parked.isFull():
		return links.GateFull
	case g != links.GateClosed, a.Welcomes(r.Info()):
		return links.GateOpen
	}
	if f := a.fallsBack(r); f != nil {
		return f.GateFor(r)
	}
	return links.GateClosed
}

// holdsUp reports whether a full address refuses credit to the link of an edge connection. A multicast
// address does so only while messages wait for destinations on other sides. Otherwise both ends might be full
// of messages for each other, and wait for ever. M may be nil.
func (m *multicast) holdsUp(r *links.Receiver) bool {
	if m == nil {
		return true
	}
	m.a.mu.Lock()
	defer m.a.mu.Unlock()
	for s := range m.destinations {
		if s.lane.len() > 0 && s.side != r.Peer().Side {
			m.gatesRouters = true
			return true
		}
	}
	return false
}

// laneEmptied has the links that holdsUp has refused ask again. M may be nil.
func (m *multicast) laneEmptied() {
	if m == nil || !m.gatesRouters {
		return
	}
	m.gatesRouters = false
	for w := range m.a.senders.waiters {
		if r, ok := w.(*links.Receiver); ok && r.Peer().Router {
			r.GateChanged(nil)
		}
	}
}

// feeds returns the other addresses to which messages for a may go. Name is that of a topic without
// links. It is called under no lock.
func (a *Address) feeds(name string) (all []*Address) {
	type node struct {
		*Address
		name string
	}
	seen := map[node]bool{{a, name}: true}
	for todo := []node{{a, name}}; len(todo) > 0; todo = todo[1:] {
		from := todo[0]
		if x := from.resolvers.load().spread; x != nil {
			for _, t := range x.allTargets() {
				to, _ := x.Find([]byte(t.Text), t.Phase)
				if n := (node{to, t.Text}); to != nil && to != a && !seen[n] {
					seen[n], todo, all = true, append(todo, n), append(all, to)
				}
			}
		}
		for _, s := range from.subscriptions(from.name) {
			all = append(all, s.a)
		}
		if from.twin.fallback != nil && from.Gate() == links.GateClosed {
			all = append(all, from.twin.fallback)
		}
	}
	return all
}

func (a *Address) full() bool { return a.senders.full() }

// backedUp reports whether a, or an address that it feeds, is full.
func (a *Address) backedUp(name string) bool {
	return a.full() || (a.resolves() || a.HasFallback()) && slices.ContainsFunc(a.feeds(name), (*Address).full)
}

// fed implements origin.
func (a *Address) fed(r *links.Receiver, full *Address) {
	if full != a {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.senders.suspend(r, true)
		a.activate()
	}
}

// feedsFull reports whether r has to wait for another address. Only new links are looked at, and those that
// have met a full one.
func (a *Address) feedsFull(r *links.Receiver) bool {
	if a.senders.suspended.Load() == 0 {
		return false
	}
	a.mu.Lock()
	suspended := a.senders.all[r]
	a.mu.Unlock()
	if !suspended {
		return false
	}
	full := slices.ContainsFunc(a.feeds(""), func(to *Address) bool { return to.await(r) })
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.senders.suspend(r, full); full {
		a.activate()
	}
	return full
}

// await reports whether the address is full, and then has w told when it is not any more.
func (a *Address) await(w waiter) bool {
	if !a.full() {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	full, _ := a.senders.await(w)
	return full
}

// charge limits the new anonymous links of a user while the address is full.
func (a *Address) charge(user leftover.Account) {
	if user == (leftover.Account{}) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, added := a.senders.await(user); added {
		user.Charge()
	}
}

// senderLeft applies the high mark to what r has left behind. It reports whether the address is still
// above the mark. It is called under the lock of r's connection.
func (a *Address) senderLeft(r *links.Receiver) (over bool) {
	if !a.full() {
		return false
	}
	a.mu.Lock()
	delete(a.senders.waiters, r)
	messages, bytes := a.excess(r)
	if over = messages > 0 || bytes > 0; over {
		expendable := a.expendable(r)
		for l := range a.allLanes {
			messages, bytes = a.excess(r)
			a.dropIf(l, causeSenderLeft, newest(l.deliveries, messages, bytes, expendable))
		}
		a.watermark(r.Conn())
	}
	dropped := a.waits.dropping != nil
	a.unlock(r.Conn()) // which drops streams, and only then do they count no more
	if !dropped {
		return over
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	messages, bytes = a.excess(r)
	return messages > 0 || bytes > 0
}

// expendable returns a test for the messages that r, which leaves, may lose: those that it will send again, and
// all of an anonymous link if memory has run out. Other links meet the gate before that.
func (a *Address) expendable(r *links.Receiver) func(*links.Delivery) bool {
	memory := a.memory()
	outOfMemory := r.Anonymous() && memory.Limit() > 0 && memory.Free() < 0
	return func(d *links.Delivery) bool {
		if d.From() != r {
			return false
		}
		resent := !r.ClosedCleanly() && !d.Presettled() && !d.Settled()
		return resent || outOfMemory
	}
}

// deliveryBytes is about what a message takes besides its bytes.
const deliveryBytes = 1 << 10

// excess is how much of what r has left behind has to go for the address to be below its high mark. A link
// with a target had its credit from the address, so its messages are given up only for their memory.
func (a *Address) excess(r *links.Receiver) (messages int, bytes int64) {
	messages, bytes = a.load()
	_, high := a.byteMarks(bytes)
	most := a.HighCount
	if !r.Anonymous() {
		most = max(most, int(high/deliveryBytes))
	}
	return messages - most + 1, bytes - high + 1
}

// newest returns a test for one pass over a queue. It selects so many messages and bytes from the end, of those that
// are expendable.
func newest(queue iter.Seq[*links.Delivery], messages int, bytes int64, expendable func(*links.Delivery) bool) func(*links.Delivery) bool {
	keepMessages, keepBytes := -messages, -bytes
	for d := range queue {
		if expendable(d) {
			keepMessages, keepBytes = keepMessages+d.Left(), keepBytes+restBytes(d)
		}
	}
	return func(d *links.Delivery) bool {
		if !expendable(d) {
			return false
		}
		keepMessages, keepBytes = keepMessages-d.Left(), keepBytes-restBytes(d)
		return keepMessages < 0 || keepBytes < 0
	}
}

// restBytes is about the size of the messages of d that have not been bound.
func restBytes(d *links.Delivery) int64 { return d.Size() * int64(d.Left()) / int64(d.Len()) }
