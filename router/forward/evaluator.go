package forward

import (
	"container/heap"
	"runtime"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/internal/base/lock"
)

// An Evaluator runs the costly filters of a router, in short turns and on at most half of the CPUs.
// Each turn of a backlog is charged to the connection that owns its filters, and the connection with the fewest
// steps goes next (start-time fair queuing). It has goroutines only while there is work. The zero value is ready.
type Evaluator struct {
	mu      lock.Mutex[Evaluator] // guards the fields below
	payers  map[*buffers.Holder]*payer
	ready   payerHeap
	served  int64 // the steps that the last payer had when its turn began
	workers int
	busyTo  int64 // when the turns so far would have ended, at stepTime
}

// A job is a backlog, or a reader. Its turn returns the steps that it has taken, unless it charges them itself.
type job interface{ turn() (steps int) }

// A payer is a connection, and the backlogs that wait for a turn at its expense.
type payer struct {
	holder *buffers.Holder
	steps  int64 // of the holder, when it was last looked at
	jobs   []job
}

const (
	// stepTime is the least time that a step counts for. Most take longer. It makes the rate of the cheapest ones
	// the same on every machine.
	stepTime = 4 * time.Nanosecond
	minPause = time.Millisecond
)

// schedule gives b one turn.
func (x *Evaluator) schedule(b job, h *buffers.Holder) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.payers[h]
	if p == nil {
		h.ChargeSteps(max(x.served-turnSteps-h.Steps(), 0)) // idle time is worth one turn, and no more
		if x.payers == nil {
			x.payers = make(map[*buffers.Holder]*payer)
		}
		p = &payer{holder: h, steps: h.Steps()}
		x.payers[h] = p
		x.ready = append(x.ready, p)
		heap.Fix(&x.ready, len(x.ready)-1)
	}
	p.jobs = append(p.jobs, b)
	if x.workers == 0 || x.workers < runtime.GOMAXPROCS(0)/2 {
		x.workers++
		go x.work()
	}
}

// ChargeCompile counts the steps that a connection's reader has spent on compiling a filter. A client that exceeds the
// budget of its read has to wait for a turn before more is read from it. X may be nil.
func (x *Evaluator) ChargeCompile(c *transport.Conn, steps int) {
	h := c.Holder()
	if spendSteps(c, steps); x == nil || stepsLeft(c) > 0 || h.Router() {
		h.ChargeSteps(int64(steps))
		return
	}
	if x.charge(h, steps, clock.Now()); h.Suspend() {
		x.schedule(suspendedReader{h}, h)
	}
}

// A suspendedReader is the job of a connection that waits to be read from.
type suspendedReader struct{ holder *buffers.Holder }

func (r suspendedReader) turn() (steps int) {
	r.holder.Resume()
	return 0
}

// work takes turns until there are none.
func (x *Evaluator) work() {
	for {
		b, h, pause := x.next()
		if b == nil {
			if pause > 0 {
				time.AfterFunc(pause, x.work)
			}
			return
		}
		began := clock.Now()
		x.charge(h, b.turn(), began)
		runtime.Gosched()
	}
}

// charge counts the steps of a turn that has begun at a time.
func (x *Evaluator) charge(h *buffers.Holder, steps int, began int64) {
	h.ChargeSteps(int64(steps))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.busyTo = max(x.busyTo, began) + int64(steps)*int64(stepTime)
}

// next returns the backlog whose turn it is. Without one the worker pauses, or ends if pause is 0.
func (x *Evaluator) next() (b job, h *buffers.Holder, pause time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.ready) == 0 {
		x.workers--
		x.payers, x.ready = nil, nil // maps do not shrink
		return nil, nil, 0
	}
	if pause = time.Duration(x.busyTo - clock.Now()); pause >= minPause {
		return nil, nil, pause
	}
	p := x.ready[0]
	for ; p.steps != p.holder.Steps(); p = x.ready[0] {
		p.steps = p.holder.Steps()
		heap.Fix(&x.ready, 0)
	}
	x.served = max(x.served, p.steps)
	b, p.jobs[0], p.jobs = p.jobs[0], nil, p.jobs[1:]
	if len(p.jobs) == 0 {
		heap.Pop(&x.ready)
		delete(x.payers, p.holder)
	}
	return b, p.holder, 0
}

// A payerHeap implements heap.Interface.
type payerHeap []*payer

func (h payerHeap) Len() int           { return len(h) }
func (h payerHeap) Less(i, j int) bool { return h[i].steps < h[j].steps }
func (h payerHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *payerHeap) Push(p any)        { *h = append(*h, p.(*payer)) }

func (h *payerHeap) Pop() any {
	list, last := *h, len(*h)-1
	p := list[last]
	list[last], *h = nil, list[:last]
	return p
}
