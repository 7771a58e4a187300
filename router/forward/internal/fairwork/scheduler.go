package fairwork

import (
	"runtime"
	"time"

	"sluice/amqp/clock"
	"sluice/buffers"
	"sluice/router/base/lock"
	"sluice/router/forward/internal/indexed"
)

const (
	// QuantumSteps is about how many steps a quantum should take.
	QuantumSteps = 100_000
	// stepTime is the minimum time that a step counts for. Most steps take longer. It makes the rate of the cheapest steps
	// the same on every machine.
	stepTime = 4 * time.Nanosecond
	minPause = time.Millisecond
)

// A Quantum does some work, under no lock. It returns the steps that it has taken, unless it calls Charge itself.
type Quantum func() (steps int)

// A Scheduler has goroutines only while there is work. The zero value is ready.
type Scheduler struct {
	mu      lock.Mutex[Scheduler] // guards the fields below
	payers  map[*buffers.Holder]*payer
	ready   indexed.Heap[*payer] // the payers, ordered by their step counts as last read
	served  int64                // the steps that the last payer had when its quantum began
	workers int
	busyTo  int64 // when the quanta so far would have ended at stepTime per step, by clock.Now
}

// A payer is a connection, and the quanta that wait to be taken at its expense.
type payer struct {
	holder   *buffers.Holder
	quanta   []Quantum
	position int32
}

// Schedule queues quantum to be called once. Its steps are charged to h, the Holder of a connection.
func (s *Scheduler) Schedule(h *buffers.Holder, quantum Quantum) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.payers[h]
	if p == nil {
		h.ChargeSteps(max(s.served-QuantumSteps-h.Steps(), 0)) // idle time is worth one quantum, and no more
		if s.payers == nil {
			s.payers = make(map[*buffers.Holder]*payer)
		}
		p = &payer{holder: h}
		s.payers[h] = p
		s.ready.Put(p, &p.position, indexed.Key{h.Steps()})
	}
	p.quanta = append(p.quanta, quantum)
	if s.workers == 0 || s.workers < runtime.GOMAXPROCS(0)/2 {
		s.workers++
		go s.work()
	}
}

// Charge charges h with the steps of work that started at began, by clock.Now.
func (s *Scheduler) Charge(h *buffers.Holder, steps int, began int64) {
	h.ChargeSteps(int64(steps))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busyTo = max(s.busyTo, began) + int64(steps)*int64(stepTime)
}

// work takes quanta until there are none.
func (s *Scheduler) work() {
	for {
		quantum, h, pause := s.next()
		if quantum == nil {
			if pause > 0 {
				time.AfterFunc(pause, s.work)
			}
			return
		}
		began := clock.Now()
		s.Charge(h, quantum(), began)
		runtime.Gosched()
	}
}

// next returns the next quantum. Without one the worker pauses, or ends if pause is 0.
func (s *Scheduler) next() (quantum Quantum, h *buffers.Holder, pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ready.Len() == 0 {
		s.workers--
		s.payers, s.ready = nil, indexed.Heap[*payer]{} // they do not shrink
		return nil, nil, 0
	}
	if pause := time.Duration(s.busyTo - clock.Now()); pause >= minPause {
		return nil, nil, pause
	}
	p, key, _ := s.ready.First()
	for key[0] != p.holder.Steps() {
		s.ready.Put(p, &p.position, indexed.Key{p.holder.Steps()})
		p, key, _ = s.ready.First()
	}
	s.served = max(s.served, key[0])
	quantum = p.quanta[0]
	p.quanta[0], p.quanta = nil, p.quanta[1:]
	if len(p.quanta) == 0 {
		s.ready.Remove(&p.position)
		delete(s.payers, p.holder)
	}
	return quantum, p.holder, 0
}
