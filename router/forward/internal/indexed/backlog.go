package indexed

// Priorities is the number of message priorities. A higher one counts as the highest.
const Priorities = 10

// A Backlog is the sum of queues, each with a length and a priority.
type Backlog struct {
	Messages int
	queues   [Priorities]int32 // number of non-empty queues, by priority
}

// Count adds a queue (sign = 1), or takes one off that was added (-1).
func (b *Backlog) Count(messages int, priority uint8, sign int) {
	if messages > 0 {
		b.Messages += sign * messages
		b.queues[min(priority, Priorities-1)] += int32(sign)
	}
}

// Add adds the queues of another Backlog.
func (b *Backlog) Add(o *Backlog) {
	b.Messages += o.Messages
	for p, n := range o.queues {
		b.queues[p] += n
	}
}

// Priority is the highest of the queues that are not empty; 0 if all are.
func (b *Backlog) Priority() uint8 {
	p := uint8(Priorities - 1)
	for p > 0 && b.queues[p] == 0 {
		p--
	}
	return p
}
