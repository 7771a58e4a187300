package forward

import (
	"time"

	"sluice/links"
)

// A StuckGroup is a message group whose current job takes unusually long.
type StuckGroup struct {
	ID       string        // the beginning of its group-id
	Age      time.Duration // since the job has arrived at this router
	Failures int           // how often all workers have failed the job
	Waiting  int           // later jobs of the group at this router

	// The job is at one of these, or has come back from there.
	Worker *links.Sender // the link to a client or over an edge connection
	Router string        // the ID of the next router
	Held   bool          // it has not come back
}

// A job that has had its lease for long enough counts as stuck if one of these applies. Other jobs are merely long.
const (
	stuckFactor   = 10  // it takes this many times as long as the recent jobs of its address, if there are any
	stuckFailures = 3   // it has failed this often
	stuckLine     = 100 // this many jobs wait for it, so that their producer may soon run out of credit
)

// StuckGroups returns the groups whose job has had its lease for at least minimum, and is stuck. The router of the job's worker
// reports it even if no job waits there, since the group's producers may be anywhere. It takes the lock of the address.
func (a *Address) StuckGroups(now int64, minimum time.Duration) (list []StuckGroup) {
	la := a.lock()
	defer la.release()
	if !la.groups.isBusy() || len(la.dests.list) == 0 {
		return nil
	}
	for _, g := range la.groups.byHash {
		// A job that has not failed counts from when it was sent, because its worker is not to blame for the wait before.
		took := now - g.sentAt
		if g.failures > 0 {
			took = now - g.since
		}
		if took < int64(minimum) || (!g.isSent && g.failures == 0) {
			continue
		}
		atClient := g.isSent && g.worker.isClient()
		unusual := took >= stuckFactor*la.groups.typicalLease || g.failures >= stuckFailures || g.line.len() >= stuckLine
		if unusual && (atClient || g.line.len() > 0) {
			list = append(list, g.describe(now))
		}
	}
	return list
}

func (g *messageGroup) describe(now int64) StuckGroup {
	s := StuckGroup{ID: string(g.id), Age: time.Duration(now - g.arrived), Failures: int(g.failures), Waiting: g.line.len(), Held: g.isSent}
	switch w := g.worker; {
	case w.partner != nil:
		s.Router = w.partner.ID
	case w.isRemote():
		s.Router = w.Hop().ID
	default:
		s.Worker = w.Link()
	}
	return s
}
