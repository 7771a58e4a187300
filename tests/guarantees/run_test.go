package guarantees

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const (
	timeout     = 30 * time.Second       // for waits whose duration is not under test
	propagation = 700 * time.Millisecond // for news of a receiver to reach every router
	tick        = 20 * time.Millisecond  // between checks of a condition
)

// A run is one execution of a cell.
type run struct {
	*testing.T
	cell
	near, far site
	routers   []*bubble.Router
	line      []*bubble.Cable // between them, from the near end
	start     time.Time

	sendsHeartbeats bool

	sources, targets map[string]string // addresses that replace those of the scenario

	// mu guards the fields below and all clients. The scenario holds it except while it
	// waits, so it reads and changes clients freely.
	mu         sync.Mutex
	conns      []*conn
	senders    []*sender
	workers    []*worker
	messages   []*message
	violations map[string]*violation
	multicast  bool // each worker may receive each message
	requeued   int  // deliveries that the broker has got back
	lossy      bool // messages may go undelivered, provided that they are accounted for
	quiet      bool // logf writes to history
	history    []string
}

// execute runs a scenario in a bubble of its own and checks the ledger.
func execute(t *testing.T, c cell, scenario func(*run)) {
	executeWithoutLedger(t, c, func(r *run) {
		scenario(r)
		r.windDown()
		r.checkLedger()
	})
}

// executeWithoutLedger is for scenarios that account for each receiver's copies themselves.
func executeWithoutLedger(t *testing.T, c cell, scenario func(*run)) {
	slow.Cell(t)
	skipKnownFailure(t)
	synctest.Test(t, func(t *testing.T) {
		r := &run{T: t, cell: c, violations: map[string]*violation{}}
		r.startRouters()
		r.mu.Lock()
		defer r.mu.Unlock()
		defer r.disconnect()
		defer r.reportViolations()
		r.start = time.Now()
		scenario(r)
		r.audit()
	})
}

func (r *run) audit() { r.unlocked(r.routers[0].Mesh().Audit) }

// windDown stops the senders, lets the workers take what is left and has them leave.
func (r *run) windDown() {
	for _, s := range r.senders {
		s.backlog = nil
	}
	for _, w := range r.workers {
		w.prefetch, w.jobTime = 500, 0
		w.become(working)
	}
	r.eventually(timeout, r.balanced) // checkLedger reports what is missing
	r.audit()
	for _, s := range r.senders {
		if !s.waiting() {
			s.close()
		}
	}
	r.sleep(r.rtt)
	for _, w := range r.workers {
		w.leave()
	}
	r.sleep(propagation) // for late duplicates and drops
}

func (r *run) disconnect() {
	for _, c := range r.conns {
		c.abort()
	}
	r.sleep(propagation)
}

func (r *run) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *run) unlocked(f func()) {
	r.mu.Unlock()
	defer r.mu.Lock()
	f()
}

func (r *run) after(d time.Duration, f func()) { time.AfterFunc(d, func() { r.locked(f) }) }

func (r *run) sleep(d time.Duration) {
	r.unlocked(func() {
		time.Sleep(d)
		synctest.Wait()
	})
}

// eventually reports whether a condition becomes true in time.
func (r *run) eventually(limit time.Duration, done func() bool) bool {
	for deadline := time.Now().Add(limit); !done(); r.sleep(tick) {
		if !time.Now().Before(deadline) {
			return false
		}
	}
	return true
}

// await ends the run unless a condition becomes true in time.
func (r *run) await(limit time.Duration, what string, done func() bool) {
	r.Helper()
	if !r.eventually(limit, done) {
		r.Fatalf("waited %v for %s: %s", limit, what, r.status())
	}
}

// awaitReceived waits until the workers together have received n messages.
func (r *run) awaitReceived(limit time.Duration, n int, workers ...*worker) {
	r.Helper()
	r.await(limit, fmt.Sprint(n, " messages"), func() bool {
		total := 0
		for _, w := range workers {
			total += len(w.received)
		}
		return total >= n
	})
}

// shutDown stops a router as SIGTERM does and waits until its connections are closed.
func (r *run) shutDown(at site) {
	r.Helper()
	r.unlocked(at.router.Stop)
	r.await(timeout, "the shutdown of "+at.router.ID, func() bool { return len(at.router.Inside().All()) == 0 })
}

func (r *run) logf(format string, args ...any) {
	r.Helper()
	line := fmt.Sprintf("[%v] %s", time.Since(r.start), fmt.Sprintf(format, args...))
	if r.quiet {
		r.history = append(r.history, line)
	} else {
		r.Log(line)
	}
}

// status gives the figures of all clients for a failure message.
func (r *run) status() string {
	var b strings.Builder
	for _, s := range r.senders {
		fmt.Fprintf(&b, "%s sent %d (backlog %d, unsettled %d, credit %d); ", s.name, s.sent, len(s.backlog), len(s.unsettled), s.credit())
	}
	for _, w := range r.workers {
		fmt.Fprintf(&b, "%s received %d (credit %d); ", w.conn.name, len(w.received), w.credit())
	}
	return fmt.Sprintf("%s%+v, drops %v", &b, r.tally(), r.drops())
}
