package live

import (
	"cmp"
	"time"

	"sluice/amqp/clock"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/wire"
)

// recentLossTime is how long a loss counts as recent. Only time with an uplink counts, because most losses happen without one, and
// Prometheus sees no increase across a gap in a series.
const recentLossTime = 10 * time.Minute

// An edgeReporter is what an edge router remembers from one report to the next. Only Watch uses it.
type edgeReporter struct {
	last       wire.Report
	at         time.Time
	recentLeft time.Duration // until the last loss is no longer recent
}

// reportUpstream measures an edge router for the metrics of its interior router.
func (st *State) reportUpstream(problems []measure.Problem, now time.Time) {
	var r wire.Report
	var oldest int64
	noteArrival := func(arrived int64) {
		if arrived != 0 {
			oldest = min(cmp.Or(oldest, arrived), arrived)
		}
	}
	table, x := st.Shared.Table, &st.reporter
	table.Active(func(a *forward.Address) {
		n, arrived := a.Preview().Waiting()
		r.Waiting += uint64(n)
		noteArrival(arrived)
	})
	r.Dropped = table.Past.Dropped() // first, so that an address that ends meanwhile is missed rather than counted twice
	table.All(func(a *forward.Address) { r.Dropped += a.Stats.Dropped() })
	r.Dropped -= min(table.Topics.DroppedOnPurpose(), r.Dropped) // last, so that it covers all that has been added
	r.Dropped, r.SubscriptionLost = max(r.Dropped, x.last.Dropped), table.Topics.TotalUnintended()

	spool := st.Spool.Status()
	r.HasSpool, r.SpoolLost = oneIf(spool.InUse), spool.GivenUp+spool.Damaged
	r.SpoolBytes, r.SpoolCapacity = uint64(max(spool.Bytes, 0)), uint64(max(spool.Capacity, 0))
	for _, q := range spool.Queues {
		r.Waiting += uint64(waitingInSpool(&q))
		r.StoredJobs += uint64(q.Jobs)
		r.FailingQueues += oneIf(q.Err != nil)
		r.FullQueues += oneIf(q.Full)
		if q.Jobs > 0 {
			noteArrival(q.Oldest)
		}
	}
	if oldest != 0 {
		r.OldestSeconds = uint64(max(now.Sub(clock.Time(oldest)), 0) / time.Second)
	}
	for i := range problems {
		if p := &problems[i]; p.Critical {
			r.CriticalProblems += uint64(max(p.Others, 1))
		} else {
			r.OtherProblems += uint64(max(p.Others, 1))
		}
	}

	switch {
	case lossesOf(&r) > lossesOf(&x.last):
		x.recentLeft = recentLossTime
	case x.recentLeft > 0 && st.Agent.Status().Usable:
		x.recentLeft -= now.Sub(x.at)
	}
	r.RecentLoss = oneIf(x.recentLeft > 0)
	x.last, x.at = r, now
	st.Agent.SetReport(r)
}

func lossesOf(r *wire.Report) uint64 { return r.Dropped + r.SubscriptionLost + r.SpoolLost }

func oneIf(condition bool) uint64 {
	if condition {
		return 1
	}
	return 0
}
