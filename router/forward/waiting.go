package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/credit"
)

// waiting is what waits at an address.
type waiting struct {
	plain  lane           // what entered the network here and may go to all destinations
	others []*lane        // what else waits
	count  int            // deliveries in all lanes
	bytes  int64          // that they hold
	pinned *buffers.Chunk // what deliveries that wait may be in without a copy
}

// fewLanes is how many lanes are kept for the next deliveries.
const fewLanes = 2

// lanes goes through all lanes.
func (w *waiting) lanes(yield func(*lane) bool) {
	if !yield(&w.plain) {
		return
	}
	for _, l := range w.others {
		if !yield(l) {
			return
		}
	}
}

// sweep forgets lanes in which nothing waits, if there are more than a few.
func (w *waiting) sweep(few int) {
	if len(w.others) > few {
		w.others = slices.DeleteFunc(w.others, func(l *lane) bool { return l.count == 0 })
	}
}

// unstick has each lane tried again.
func (w *waiting) unstick(m *metering) {
	w.plain.stuck = false
	for _, l := range w.others {
		l.stuck = false
	}
	for _, l := range m.pending() {
		l.stuck = false
	}
}

// first returns the lane whose turn it is, of those that are not stuck: that with
// the most urgent delivery, and among equals that of the router which has had least,
// or else that with the oldest.
func (w *waiting) first(x *sharing, m *metering) (first *lane) {
	if w.count == 0 && len(m.pending()) == 0 {
		return nil
	}
	if w.plain.count > 0 && !w.plain.stuck {
		first = &w.plain
	}
	for _, l := range w.others {
		if l.count > 0 && !l.stuck && (first == nil || before(l, first, x, m)) {
			first = l
		}
	}
	for _, l := range m.pending() {
		if !l.stuck && (first == nil || before(l, first, x, m)) {
			first = l
		}
	}
	return first
}

func before(l, o *lane, x *sharing, m *metering) bool {
	if p, q := l.urgency(), o.urgency(); p != q {
		return p > q
	}
	if x.supplies() && l.router != o.router {
		return x.supply.Turn(l.router) < x.supply.Turn(o.router)
	}
	if l.source != o.source || l.isRequest() || o.isRequest() {
		return *m.turn(l) < *m.turn(o)
	}
	return l.head().Before(o.head())
}

// turn counts the messages that whoever feeds l has had taken.
func (m *metering) turn(l *lane) *int64 {
	if l.source != nil {
		return &l.source.served
	}
	return &m.served
}

// resume has a lane that competes again, after a pause, begin level with the others.
func (a *Address) resume(l *lane) {
	if m := a.metering; m != nil {
		turn := m.turn(l)
		*turn = max(*turn, m.clock)
	}
	if a.share.supplies() {
		a.share.supply.Resume()
	}
}

// took notes that s takes n messages of l.
func (a *Address) took(s *Destination, l *lane, n int, by *transport.Conn) {
	a.share.took(s, l, n, by)
	if a.metering == nil || l.router != nil {
		return
	}
	turn := a.metering.turn(l)
	a.metering.clock = max(a.metering.clock, *turn)
	*turn += int64(n)
	if l.source != nil {
		l.source.took(n, by)
	}
}

// all is how many messages wait, and copies of those in m, and how many bytes they hold.
func (w *waiting) all(m *multicast) (n int, bytes int64) {
	if m == nil {
		return w.count, w.bytes
	}
	return w.count + m.backlog, w.bytes + m.bytes.Load()
}

// pin notes that d is about to wait. Most deliveries wait for a moment only. So they stay in
// the memory that they were read into until one from another read waits, too.
func (w *waiting) pin(d *links.Delivery) {
	if pin := d.Content.Pin(); pin != w.pinned || buffers.Short() {
		w.park()
		w.pinned = pin
	}
}

// park copies what waits out of the memory that it was read into. What has been
// copied is at the front of each queue.
func (w *waiting) park() {
	w.pinned = nil
	if w.count == 0 {
		return
	}
	for l := range w.lanes {
		l.park()
	}
}

// counts counts n deliveries more, or fewer, that wait in l.
func (w *waiting) counts(l *lane, n int, x *sharing) {
	w.count += n
	if l.source != nil {
		l.source.waiting += n
	}
	if l.router != nil && x.supplies() {
		x.supply.Waits(l.router, n)
	}
}

// taken counts a delivery of l that waits no longer.
func (w *waiting) taken(l *lane, d *links.Delivery, x *sharing) {
	w.counts(l, -d.Left(), x)
	w.bytes -= d.Resume()
}

// gave counts n messages with so many bytes that have been taken from d, the first in l.
func (w *waiting) gave(l *lane, d *links.Delivery, n int, bytes int64, x *sharing) {
	w.counts(l, -n, x)
	w.bytes -= bytes
	d.Shrink(bytes)
	if d.Left() == 0 {
		l.shift()
		w.bytes -= d.Resume()
		d.Release()
	}
	l.counts(-n)
}

// next takes the next message of l.
func (w *waiting) next(l *lane, by *transport.Conn, x *sharing) *links.Delivery {
	d := l.head()
	if d.Len() == 1 {
		d = l.next()
		w.taken(l, d, x)
		return d
	}
	one := d.Next(by)
	w.gave(l, d, 1, one.Size(), x)
	return one
}

// dropped counts a delivery of l that waits no longer, and that nobody gets.
func (w *waiting) dropped(l *lane, d *links.Delivery, x *sharing) {
	n := d.Left()
	w.taken(l, d, x)
	x.gaveBack(l, n)
}

// takeOut takes out what waits in l and is meant.
func (w *waiting) takeOut(l *lane, x *sharing, meant func(*links.Delivery) bool) []*links.Delivery {
	out := l.takeOut(meant)
	for _, d := range out {
		w.dropped(l, d, x)
	}
	return out
}

// stranded takes out what can go to none of the destinations any more.
func (w *waiting) stranded(p *destinations, x *sharing) (lost []*links.Delivery) {
	for l := range w.lanes {
		if l.count > 0 && p.nowhere(l) {
			lost = w.empty(l, x, lost)
		}
	}
	w.sweep(fewLanes)
	return lost
}

// empty appends all that waits in l to out, and takes it out.
func (w *waiting) empty(l *lane, x *sharing, out []*links.Delivery) []*links.Delivery {
	for l.count > 0 {
		d := l.next()
		w.dropped(l, d, x)
		out = append(out, d)
	}
	return out
}

// expired takes out the deliveries whose time has run out.
func (w *waiting) expired(now int64, x *sharing) (out []*links.Delivery) {
	if w.count == 0 {
		return nil
	}
	w.park()
	for l := range w.lanes {
		out = append(out, w.takeOut(l, x, func(d *links.Delivery) bool { return d.Expires(now) })...)
	}
	return out
}

// impatience is when the first message of another router has waited for too long, of which
// receivers here have taken one last at taken; 0 for never. One that cannot go back at any time is
// looked at again later.
func (w *waiting) impatience(taken, now int64) (at int64) {
	for _, l := range w.others {
		if l.router == nil || l.count == 0 {
			continue
		}
		since := max(l.head().Arrived, taken)
		if d := l.head(); d.Streamed() || !d.Returnable() {
			since = now
		}
		at = credit.Sooner(at, since+credit.Patience(l.router))
	}
	return at
}

// laneOf returns the lane of d, which is made for the first. A router that is back after it
// was lost is another one, and its messages have another lane.
func (a *Address) laneOf(d *links.Delivery) *lane {
	if d.Provenance == (links.Provenance{}) {
		return &a.waits.plain
	}
	var entry *credit.Router
	if x := a.hooks.Exchange; x != nil && d.Origin != 0 {
		entry = x.Router(d.Origin)
	}
	var from *source
	if p := a.metering.peer(d.Side); p != nil && d.Metered {
		from = p.source
	}
	for _, l := range a.waits.others {
		if l.Provenance == d.Provenance && l.entry == entry && l.source == from {
			return l
		}
	}
	l := &lane{Provenance: d.Provenance, entry: entry, source: from}
	if l.Here {
		l.router = entry
	}
	a.waits.others = append(a.waits.others, l)
	return l
}

// wait puts d at the end of those of its priority.
func (a *Address) wait(l *lane, d *links.Delivery) {
	a.waits.pin(d)
	if l.count == 0 && l.router == nil {
		a.resume(l)
	}
	l.putLast(d)
	a.waits.counts(l, d.Left(), a.share)
	a.waits.bytes += d.Wait()
	a.watermark(nil)
}

// requeue puts deliveries that were bound back among those that wait, by their priority and
// age. One that has been aborted meanwhile is dropped: Withdraw was not called for it, since
// it did not wait then.
func (a *Address) requeue(back []*links.Delivery, by *transport.Conn) {
	back = slices.DeleteFunc(back, func(d *links.Delivery) bool { return a.useless(d, by) })
	for _, d := range back {
		a.activate()
		a.senders.streamed = a.senders.streamed || !d.Complete()
		d.AssignTo(a, a.came, a.Priority)
		d.Compact()
		a.waits.bytes += d.Wait()
	}
	for len(back) > 0 { // from the end, in runs of one lane and priority
		i := len(back) - 1
		l, p := a.laneOf(back[i]), back[i].Priority
		for i > 0 && back[i-1].Priority == p && a.laneOf(back[i-1]) == l {
			i--
		}
		if l.router != nil {
			a.shares().lend(by) // it may have been forgotten meanwhile
		}
		l.putBack(p, back[i:])
		a.waits.counts(l, links.Messages(back[i:]), a.share)
		back = back[:i]
	}
}

// useless drops a delivery that was aborted or whose time ran out.
func (a *Address) useless(d *links.Delivery, by *transport.Conn) bool {
	switch {
	case d.Aborted():
		a.dropAborted(d, by)
	case d.Expires(now(by)):
		a.Expired(d, d.Left())
		d.DropBy(by, d.Expired())
	default:
		return false
	}
	return true
}

// dropAborted drops a delivery that was aborted, and counts it unless its sender has done that.
func (a *Address) dropAborted(d *links.Delivery, by *transport.Conn) {
	outcome := d.GivenUp()
	if outcome.IsTerminal() {
		a.Stats.undelivered(d, 1, &a.Stats.DroppedFailed)
	}
	d.DropBy(by, outcome)
}

// Grew implements links.Address: what waits counts as far as it has arrived.
func (a *Address) Grew(d *links.Delivery, n int64, by *transport.Conn) {
	a.mu.Lock()
	if to := d.At(); to != links.Address(a) { // it has moved meanwhile
		a.mu.Unlock()
		to.Grew(d, n, by)
		return
	}
	switch {
	case a.multicast != nil:
		a.multicast.bytes.Add(n)
	case d.Grow(n):
		a.waits.bytes += n
	}
	a.watermark(by)
	a.mu.Unlock()
}

// Withdraw implements links.Address: an aborted delivery does not wait. It is
// among the last, since its sender had not finished it.
func (a *Address) Withdraw(d *links.Delivery, by *transport.Conn) {
	a.mu.Lock()
	if to := d.At(); to != links.Address(a) {
		a.mu.Unlock()
		to.Withdraw(d, by)
		return
	}
	waited := false
	for l := range a.waits.lanes {
		if waited = d.Waits() && l.Origin == d.Origin && l.withdraw(d); waited {
			a.waits.dropped(l, d, a.share)
			a.watermark(by)
			break
		}
	}
	a.mu.Unlock()
	if waited {
		a.dropAborted(d, by)
	}
}

// Retry implements links.Address.
func (a *Address) Retry(d *links.Delivery, by *transport.Conn) {
	a.Stats.Redelivered.Add(1)
	a.again(d, by)
}

// TakeBack implements links.Address. A message goes further back if the router that it came from has
// other receivers: from here it might circle to a stopped one.
func (a *Address) TakeBack(d *links.Delivery, by *transport.Conn) {
	a.Stats.TakenBack.Add(1)
	if d.Returnable() && !d.Aborted() {
		a.mu.Lock()
		from := a.laneOf(d).source
		further := d.Here && a.dests.elsewhereToo() || from != nil && from.Shared
		if further && from != nil {
			from.returned = true
		}
		a.mu.Unlock()
		if further {
			a.giveBack([]*links.Delivery{d}, by)
			return
		}
	}
	a.again(d, by)
}

// again has d, which comes back, wait for another destination.
func (a *Address) again(d *links.Delivery, by *transport.Conn) {
	if a.multicast != nil {
		a.multicast.again(d, by)
		return
	}
	a.mu.Lock()
	a.requeue([]*links.Delivery{d}, by)
	a.rematchUnlock(by)
}

// rematchUnlock gives what has come back to other destinations, or drops it if there are
// none, and unlocks the address.
func (a *Address) rematchUnlock(by *transport.Conn) {
	if len(a.dests.list) > 0 {
		a.match(by)
	} else {
		a.deserted(by)
		a.share.deserted()
	}
	lost := a.waits.stranded(&a.dests, a.share)
	if len(lost) > 0 {
		a.watermark(by) // the others have room
	}
	a.unlock(by)
	for _, d := range lost {
		a.lose(d, by)
	}
}
