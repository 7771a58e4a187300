package live

import (
	"slices"

	"sluice/router/control/live/internal/problems"
	"sluice/router/forward/traffic"
	"sluice/router/spool"
)

// An address knows only the window of its stored jobs that is in memory. This file adds the rest to the reports about it.

// waitingInSpool returns the number of waiting jobs that the queue's address does not know: those on the disk, and those that wait for it.
func waitingInSpool(q *spool.QueueStatus) int { return q.Unsent + q.Arriving }

// addStoredJobs adds the jobs on the disk to the rows of their queues.
func (st *State) addStoredJobs(t *trafficTable) {
	for _, q := range st.Spool.Status().Queues {
		row := t.row(q.Key)
		row.StoredJobs += q.Jobs
		row.StoredBytes += q.Bytes
		row.StoredFailed += failedAfterStoring(q.Counts)
		row.Waiting += waitingInSpool(&q)
		row.DeadLetters = max(row.DeadLetters, q.DeadLetters)
		if traffic.WorkQueueOf(row) == nil && q.Jobs > 0 { // the configuration has lost its section
			traffic.SetWorkQueue(row, &traffic.WorkQueue{AcceptStored: true})
		}
		if q.Oldest != 0 && q.Jobs > 0 {
			traffic.WorkQueueOf(row).NoteArrival(q.Oldest)
		}
	}
}

func failedAfterStoring(c spool.Counts) uint64 { return c.GivenUp + c.DeadLetters + c.Damaged }

// storedJobs adds the state of the spool to the snapshot. It leaves a queue that is full to the problem of the spool.
func (v *survey) storedJobs() {
	v.s.Spool = v.Spool.Status()
	if !v.s.Spool.InUse {
		return
	}
	queues := make(map[string]spool.QueueStatus)
	for _, q := range v.s.Spool.Queues {
		queues[q.Key] = q
	}
	v.s.Blocked = slices.DeleteFunc(v.s.Blocked, func(a problems.BlockedAddress) bool { return a.Full && queues[a.Key].Key != "" })
	for i := range v.s.Blocked {
		v.s.Blocked[i].Waiting += queues[v.s.Blocked[i].Key].Unsent
	}
	for i := range v.s.Absences {
		v.s.Absences[i].Waiting += queues[v.s.Absences[i].Key].Unsent
	}
}
