package router

import (
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

// A memory keeps the process within its memory limit. What peers cause is counted in package
// buffers; what else the process needs is measured here, whenever memory has been collected.
type memory struct {
	limit atomic.Int64  // bytes that the process may use; 0 if not known
	pool  *buffers.Pool // its own for an embedded router, and else nil

	// These belong to sweep.
	collected uint64    // how often, as of the last look
	warned    time.Time // last
	exhausted bool      // a second ago
}

const (
	// memoryInterval is the least time between two looks for memory that has become free, for
	// those who wait for it, and for what the process needs itself.
	memoryInterval = 20 * time.Millisecond
	// fastestFill is about how much memory peers can fill in a second. While much is free and
	// nobody waits, there is less to look for, and a router that does nothing costs nothing.
	fastestFill = 1 << 30 // bytes
	// memoryWarning is the least time between two warnings that memory is short.
	memoryWarning = time.Minute
)

// init gives an embedded router a pool of its own. Others answer for the whole process.
func (m *memory) init(embedded bool) {
	if embedded {
		m.pool = new(buffers.Pool)
	}
}

// embedded is Options.Embedded.
func (m *memory) embedded() bool { return m.pool != nil }

// inUse is the part of the memory limit that may be in use. The rest is for what has not
// been collected yet, for fragments, and for what is in the pools of package buffers.
func inUse(limit int64) int64 { return limit / 8 * 5 }

// setLimit passes the memory limit on: the configured one, or what the runtime was told
// (GOMEMLIMIT, the container).
func (m *memory) setLimit(configured int64) {
	limit := configured
	if limit == 0 && !m.embedded() {
		if limit = debug.SetMemoryLimit(-1); limit == math.MaxInt64 {
			limit = 0
		}
	}
	m.reserve(limit)
}

// inHeap is the same part of the runtime's limit, which is lower where the executable takes much of a small limit.
func inHeap(runtimeLimit int64) int64 { return runtimeLimit / 3 * 2 }

// A budget is the sum of the limits of the routers that are not embedded. There is seldom more than one.
type budget struct {
	mu    sync.Mutex
	bytes int64
}

var processBudget budget

// reserve sets this router's part of the budget.
func (m *memory) reserve(limit int64) {
	if m.embedded() {
		m.limit.Store(limit)
		m.pool.SetLimit(inUse(limit))
		return
	}
	processBudget.mu.Lock()
	defer processBudget.mu.Unlock()
	processBudget.bytes += limit - m.limit.Swap(limit)
	buffers.SetLimit(min(inUse(processBudget.bytes), inHeap(debug.SetMemoryLimit(-1))))
}

// watch measures what is in use, and wakes those for whom there is memory again.
func (m *memory) watch() {
	if heap, collected := measure.Live(); collected != m.collected && !m.embedded() {
		m.collected = collected
		messages := buffers.InUse() + buffers.Pooled()
		buffers.SetRest(max(heap-messages-buffers.Charged(), 0))
	}
	m.pool.Relieve()
}

// poll is watch, and sets the timer if the next sweep would be too late for another look.
func (m *memory) poll(timer *time.Timer) {
	m.watch()
	if pause := m.pause(); pause < sweepInterval {
		timer.Reset(pause)
	}
}

// pause is for how long memory need not be looked at: half of what is free cannot be filled
// meanwhile. A reload may set a limit.
func (m *memory) pause() time.Duration {
	switch {
	case m.pool.Limit() == 0:
		return sweepInterval
	case m.pool.Waiting():
		return memoryInterval
	}
	return min(max(time.Duration(float64(m.pool.Free())/(2*fastestFill)*float64(time.Second)), memoryInterval), sweepInterval)
}

const closedForMemory = "the router has no memory left, so it closes the connections that use the most of it or for which the most messages wait, and the newest ones"

// relieve looks who has the memory, if somebody waits for some, and says so. If nothing is left
// at all, it closes connections: the process would die otherwise.
func (r *Router) relieve(now time.Time) {
	r.state.LookForShortage()
	why := r.state.Shortage()
	if why != "" && r.memory.pool.Short() && now.Sub(r.memory.warned) >= memoryWarning {
		r.memory.warned = now
		r.log.Warn().Int64("freeBytes", max(r.memory.pool.Free(), 0)).Msg(why)
	}
	rationed := r.state.Rationed()
	exhausted := r.memory.pool.Exhausted()
	switch {
	case r.memory.limit.Load() == 0:
	case exhausted && r.memory.exhausted:
		closeForMemory(r.state, r.state.Surplus())
	case len(rationed) > 0:
		closeForMemory(r.state, r.state.Blockers())
	}
	for _, c := range rationed {
		c.Driver.Do((*transport.Conn).Relieve)
	}
	r.memory.exhausted = exhausted
}

func closeForMemory(st *live.State, clients []*live.Connection) {
	st.ClosingForMemory(clients)
	for _, c := range clients {
		log := c.Log.Sample(st.Logs.Throttle(logging.Server, "connection closed: memory"))
		log.Warn().Int64("heldBytes", c.Driver.Conn().Holder().Held()).Int("connections", len(st.All())).Msg(closedForMemory)
		c.Driver.Close(amqp.Errorf(amqp.CondResourceLimitExceeded, closedForMemory))
	}
}
