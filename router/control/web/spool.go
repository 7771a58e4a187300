package web

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/clock"
	"sluice/router/spool"
)

var (
	descSpoolBytes    = gauge("spool_bytes", "Disk space that stored jobs take.")
	descSpoolCapacity = gauge("spool_capacity_bytes", "Disk space that stored jobs may take, by spoolLimit and the free space.")
	descSpoolStored   = gauge("spool_stored_total", "Jobs that were stored, or found on the disk at the start.")
	descSpoolEnded    = gauge("spool_ended_total", "Stored jobs that have left the disk: done, dead-letter, given-up or damaged.", "result")
	descStoredJobs    = gauge("stored_jobs", "Unfinished jobs on the disk.", "address")
	descStoredBytes   = gauge("stored_bytes", "Disk space that the files of a queue take.", "address")
	descStoredOldest  = gauge("stored_oldest_seconds", "Age of the oldest job on the disk.", "address")
)

// maxStoredSeries is how many queues have series of their own.
const maxStoredSeries = 100

// spool reports the stored jobs, in total and for the largest queues. It reports nothing for a router without a spool.
func (c *collection) spool(s *spool.Status) {
	if !s.InUse {
		return
	}
	c.gauge(descSpoolBytes, float64(s.Bytes))
	c.gauge(descSpoolCapacity, float64(s.Capacity))
	c.count(descSpoolStored, s.Stored)
	c.count(descSpoolEnded, s.Done, "done")
	c.count(descSpoolEnded, s.DeadLetters, "dead-letter")
	c.count(descSpoolEnded, s.GivenUp, "given-up")
	c.count(descSpoolEnded, s.Damaged, "damaged")

	type row struct{ jobs, bytes, seconds float64 }
	rows := make(map[string]row)
	slices.SortStableFunc(s.Queues, func(a, b spool.QueueStatus) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for i, q := range s.Queues {
		name := other
		if i < maxStoredSeries {
			name = label(q.Name)
		}
		r := rows[name]
		if q.Jobs > 0 {
			r.seconds = max(r.seconds, time.Since(clock.Time(q.Oldest)).Seconds())
		}
		rows[name] = row{r.jobs + float64(q.Jobs), r.bytes + float64(q.Bytes), r.seconds}
	}
	for name, r := range rows {
		c.gauge(descStoredJobs, r.jobs, name)
		c.gauge(descStoredBytes, r.bytes, name)
		c.gauge(descStoredOldest, r.seconds, name)
	}
}
