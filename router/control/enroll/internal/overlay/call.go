package overlay

import (
	"context"

	"sluice/router/base/lock"
)

// calls holds the calls on one link that wait for the peer's answers.
type calls struct {
	mu      lock.Mutex[calls]
	last    uint64
	waiting map[uint64]*call
}

// A call queues its answers, so that the link's reader never waits for the caller.
type call struct {
	limit   int // the maximum size of an answer, in bytes
	allowed int // how many more answers are accepted
	queue   []frame
	arrived chan struct{}
}

func (cs *calls) open(c *call) uint64 {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.waiting == nil {
		cs.waiting = map[uint64]*call{}
	}
	cs.last++
	cs.waiting[cs.last] = c
	return cs.last
}

func (cs *calls) close(id uint64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.waiting, id)
}

// deliver queues an answer for its call. It drops answers that arrive after the call has ended, or exceed the allowed
// number.
func (cs *calls) deliver(f frame) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.waiting[f.Call]
	if c == nil || (f.Op == opReply && c.allowed == 0) {
		return
	}
	c.allowed--
	if f.Op == opDone {
		delete(cs.waiting, f.Call)
	}
	answer := frame{Op: f.Op, Name: f.Name, Code: f.Code, Error: truncate(f.Error), body: f.body}
	if len(f.body) > c.limit {
		answer = replyFrame(f.Name, nil, tooLarge(len(f.body), c.limit))
	}
	c.queue = append(c.queue, answer)
	wake(c.arrived)
}

func (cs *calls) take(c *call) (answers []frame) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	answers = c.queue
	c.queue = nil
	return answers
}

// call sends f, and passes up to count answers of up to limit bytes to the function each, until the peer ends the call.
func (l *link) call(ctx context.Context, f frame, count, limit int, each func(frame)) error {
	c := &call{limit: limit, allowed: count, arrived: make(chan struct{}, 1)}
	f.Call = l.calls.open(c)
	defer l.calls.close(f.Call)
	for open := l.send(ctx, f); open; {
		select {
		case <-c.arrived:
		case <-ctx.Done():
			open = false
		case <-l.done:
			open = false
		}
		for _, answer := range l.calls.take(c) {
			if answer.Op == opDone {
				return answer.err()
			}
			each(answer)
		}
	}
	return ErrNoAnswer
}

// callOnce is a call with one answer.
func (l *link) callOnce(ctx context.Context, f frame, limit int) (answer frame, err error) {
	answered := false
	err = l.call(ctx, f, 1, limit, func(a frame) { answer, answered = a, true })
	switch {
	case answered:
		return answer, nil
	case err == nil:
		err = ErrNoAnswer
	}
	return answer, err
}
