package forward

import "sluice/links"

// maxRun is the most messages in a row that go to one destination while others
// could take them: enough that outcomes come in ranges, few enough that none waits
// long for its neighbours.
const maxRun = 16

// partialLoad is more than the load of any receiver.
const partialLoad = 1 << 30

// A run is how many of the messages that are given out under one hold of the lock
// still go to the same destination.
type run struct {
	to    *Destination
	queue *queue
	rest  int32 // messages to be given out in all
	left  int16
	row   int16 // how many each gets in a row, where all get as many
}

// balanced returns the destination with capacity that has the lowest load: deliveries
// without an outcome, plus the cost of the way there. Equals take turns. A destination that
// waits for the rest of a message is the last choice. If many messages are given out at
// once, each destination gets a few in a row: as many as bring it level with the others.
func (p *destinations) balanced(q *queue, d *links.Delivery, c *remoteCredit) *Destination {
	if len(p.list) == 1 {
		if s := p.list[0]; p.may(q, s) && !s.spent(q, d, c) && !s.AwaitRoom() {
			return s
		}
		return nil
	}
	if s := p.again(q, d, c); s != nil {
		return s
	}
	many := p.contest().run.rest > 1
	best, able := p.choose(q, c), 0
	least, second := uint32(mostLoad), uint32(mostLoad)
	if best != nil {
		least, able = best.currentLoad(), len(p.contest().ready.heap)
		if many {
			second = p.contest().ready.next()
		}
	}
	for _, s := range p.candidates(q, d, c) {
		if s.spent(q, d, c) || !p.may(q, s) {
			continue
		}
		load := s.currentLoad()
		better := best == nil || load < least || load == least && s.turn < best.turn
		if !better && !many || s.AwaitRoom() {
			continue
		}
		able++
		if better {
			best, least, load = s, load, least
		}
		second = min(second, load)
	}
	if best == nil {
		return nil
	}
	if rest := int(p.contest().run.rest); many {
		level := min(int(second-least), rest)
		if able == 1 {
			level = rest
		}
		p.begin(q, best, level+(rest-level+able-1)/able)
	}
	return p.chose(best, c)
}

// again returns the destination that got the last message if it gets this one, too.
func (p *destinations) again(q *queue, d *links.Delivery, c *remoteCredit) *Destination {
	r := &p.contest().run
	if r.left > 0 && r.queue == q && !r.to.spent(q, d, c) && !r.to.Partial() && !r.to.AwaitRoom() {
		r.left--
		r.rest--
		return r.to
	}
	r.left = 0
	return nil
}

// begin notes that s gets n messages in a row, of which this is the first.
func (p *destinations) begin(q *queue, s *Destination, n int) {
	r := &p.contest().run
	r.to, r.queue, r.left = s, q, int16(min(n, maxRun)-1)
	r.rest--
}

// inARow is how many of n messages, the first of which goes to s, go there in a row.
func (p *destinations) inARow(s *Destination, n int) int {
	if len(p.list) > 1 {
		n = min(n, int(p.contest().run.left)+1)
	}
	return min(n, int(s.credit()))
}

// gave notes that n messages more have gone to the destination that was chosen last.
func (p *destinations) gave(n int) {
	if len(p.list) > 1 {
		p.contest().run.left -= int16(n)
		p.contest().run.rest -= int32(n)
	}
}
