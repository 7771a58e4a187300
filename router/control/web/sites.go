package web

import "sluice/router/peer/edges"

var (
	descSiteExpected = gauge("site_expected", "1 for an edge router that reports, or 0 if it is transient and may leave for good.", "site")
	descSiteWaiting  = gauge("site_waiting", "Messages awaiting a receiver, in memory or on the disk.", "site")
	descSiteOldest   = gauge("site_oldest_seconds", "Age of the oldest message that waits or is stored.", "site")
	descSiteProblems = gauge("site_problems", "Current problems: critical or warning.", "site", "level")
	descSiteLost     = gauge("site_lost_total",
		"Messages dropped, lost by a subscription, or given up or damaged in the spool. One message may count for several causes.", "site", "cause")
	descSiteRecentLoss = gauge("site_recent_loss", "1 if messages were lost in the last 10 minutes. Time without an uplink does not count.", "site")
	descSiteStored     = gauge("site_stored_jobs", "Unfinished jobs on the disk.", "site")
	descSiteBytes      = gauge("site_spool_bytes", "Disk space that stored jobs take.", "site")
	descSiteCapacity   = gauge("site_spool_capacity_bytes", "Disk space that stored jobs may take.", "site")
	descSiteBlocked    = gauge("site_spool_blocked_queues", "Stored queues whose senders wait, because the disk is failing or the queue is full.", "site", "cause")
)

// sites reports the figures of an interior router's edge routers. It leaves out an ID that is not a valid label as it is, because the
// shortened label could be that of another edge router.
func (c *collection) sites(reports []edges.Report) {
	for i := range reports {
		r := &reports[i]
		if label(r.ID) != r.ID {
			continue
		}
		expected := 1.0
		if r.Transient {
			expected = 0
		}
		c.gauge(descSiteExpected, expected, r.ID)
		c.gauge(descSiteWaiting, float64(r.Waiting), r.ID)
		c.gauge(descSiteOldest, float64(r.OldestSeconds), r.ID)
		c.gauge(descSiteProblems, float64(r.CriticalProblems), r.ID, "critical")
		c.gauge(descSiteProblems, float64(r.OtherProblems), r.ID, "warning")
		c.counter(descSiteLost, r.Dropped, r.ID, "dropped")
		c.counter(descSiteLost, r.SubscriptionLost, r.ID, "subscription")
		c.gauge(descSiteRecentLoss, float64(r.RecentLoss), r.ID)
		if r.HasSpool == 0 {
			continue
		}
		c.counter(descSiteLost, r.SpoolLost, r.ID, "spool")
		c.gauge(descSiteStored, float64(r.StoredJobs), r.ID)
		c.gauge(descSiteBytes, float64(r.SpoolBytes), r.ID)
		c.gauge(descSiteCapacity, float64(r.SpoolCapacity), r.ID)
		c.gauge(descSiteBlocked, float64(r.FailingQueues), r.ID, "failing")
		c.gauge(descSiteBlocked, float64(r.FullQueues), r.ID, "full")
	}
}
