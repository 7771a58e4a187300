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
	visit := func(_ int, u transport.Unsettled) {
		sent, ok := u.(*links.Copy)
		if !ok {
			return
		}
		d := sent.Delivery()
		if arrived, known := oldest[d.At()]; !known || d.Arrived < arrived {
			oldest[d.At()] = d.Arrived
		}
	}
	for _, c := range st.All() {
		c.Driver.Do(func(tc *transport.Conn) {
			tc.Sessions(func(s *transport.Session) { s.Unsettled(visit) })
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
