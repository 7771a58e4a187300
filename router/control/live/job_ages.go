package live

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
	"sluice/router/forward/traffic"
)

// addSentJobs includes the jobs that have been sent to a worker or to another router in the age of each queue's oldest job.
// It visits the connections only if a queue has unfinished jobs from this router's senders or at its workers.
func (st *State) addSentJobs(t *trafficTable) {
	hasJobs := func(row traffic.Address) bool {
		return traffic.WorkQueueOf(&row) != nil && (row.Balance.UnderWay() > 0 || row.Unsettled > 0)
	}
	if !slices.ContainsFunc(t.rows, hasJobs) {
		return
	}
	oldest := make(map[links.Address]int64)
	note := func(d *links.Delivery) {
		if arrived, known := oldest[d.At()]; !known || d.Arrived < arrived {
			oldest[d.At()] = d.Arrived
		}
	}
	visit := func(_ int, u transport.Unsettled) {
		if sent, ok := u.(*links.Copy); ok {
			note(sent.Delivery())
		}
	}
	for _, c := range st.All() {
		c.Driver.Do(func(tc *transport.Conn) {
			tc.Sessions(func(s *transport.Session) { s.Unsettled(visit) })
			c.uncommitted(func(held links.HeldCopy, _ int64) { note(held.Delivery()) })
		})
	}
	for place, arrived := range oldest {
		a, ok := place.(*forward.Address)
		if !ok {
			continue
		}
		if queue := traffic.WorkQueueOf(t.row(a.Key)); queue != nil {
			queue.NoteArrival(arrived)
		}
	}
}
