package forward

import "sluice/router/base/lock"

// A reviewQueue runs the timed work of all named subscriptions on one goroutine at a time. Thousands of them may end together, and
// each needs memory while it drops or accepts its jobs. The zero value is ready for use.
type reviewQueue struct {
	mu            lock.Mutex[reviewQueue] // guards the fields below
	urgent, other []func()
	running       bool
}

// run calls review, and then those that have been queued meanwhile. If another goroutine is doing that, it only queues review. An
// urgent review frees memory, and goes first.
func (q *reviewQueue) run(review func(), urgent bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if urgent {
		q.urgent = append(q.urgent, review)
	} else {
		q.other = append(q.other, review)
	}
	if q.running {
		return
	}
	q.running = true
	for len(q.urgent)+len(q.other) > 0 {
		list := &q.urgent
		if len(q.urgent) == 0 {
			list = &q.other
		}
		review, (*list)[0], *list = (*list)[0], nil, (*list)[1:]
		q.mu.Unlock()
		review()
		q.mu.Lock()
	}
	q.urgent, q.other, q.running = nil, nil, false
}
