package edges

import (
	"math"
	"time"

	"sluice/router/wire"
)

// reportLifetime is how long an edge router's report is valid. The next one is due within seven seconds.
const reportLifetime = 15 * time.Second

// A Report is the latest one of an edge router.
type Report struct {
	ID        string // with which this router has admitted it; the report itself names no router
	Transient bool
	wire.Report
}

// A timedReport is a report with the time of its arrival.
type timedReport struct {
	wire.Report
	at time.Time
}

// noteReport keeps the report that a heartbeat may carry.
func (e *Edge) noteReport(heartbeat []byte) {
	if r, ok := wire.DecodeReport(heartbeat); ok {
		e.report.Store(&timedReport{r, time.Now()})
	}
}

// StoredJobs returns the number of jobs that the edge router has on its disk for all addresses, or 0 if it has no valid report.
func (e *Edge) StoredJobs(now time.Time) int {
	if r := e.report.Load(); r != nil && now.Sub(r.at) < reportLifetime {
		return int(min(r.StoredJobs, math.MaxInt32))
	}
	return 0
}

// Reports returns the valid reports of the edge routers that use their connections. It takes no connection's lock.
func (es *Edges) Reports(now time.Time) []Report {
	es.mu.Lock()
	defer es.mu.Unlock()
	list := make([]Report, 0, len(es.byID))
	for id, e := range es.byID {
		if r := e.report.Load(); r != nil && now.Sub(r.at) < reportLifetime {
			list = append(list, Report{id, e.transient, r.Report})
		}
	}
	return list
}
