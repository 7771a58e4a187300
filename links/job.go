package links

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/internal/settle"
)

// A job is a message at a work queue. Its first router keeps it until a worker accepts or rejects it, and tries again as
// attempts.go says. Many libraries take released and modified for success, so a job that is given up comes back rejected.

// A jobKind says which rules of a work queue apply to a message.
type jobKind uint8

const (
	notJob     jobKind = iota
	plainJob           // its rounds are counted at its first router
	orderedJob         // they are counted at the router of its only worker, where later jobs wait behind it
)

// Conditions of a job that the router rejects.
const (
	condJobExpired amqp.Condition = "sluice:job-expired"
	condJobFailed  amqp.Condition = "sluice:job-failed"
)

// MarkJob is called when a message enters a work queue. Ordered says that the queue has a single active receiver.
func (d *Delivery) MarkJob(ordered bool) {
	switch {
	case d.job != notJob:
	case ordered:
		d.job = orderedJob
	default:
		d.job = plainJob
	}
	d.countJobs()
}

func (d *Delivery) rejectsFailures() bool { return d.job != notJob && !d.from.peer.Router && !d.isCopy }

// rejection returns the disposition that a client gets in place of a failure.
func (d *Delivery) rejection(p transport.Disposition) *transport.Disposition {
	condition, reason := condJobFailed, "no worker has processed the message, and the router cannot try again"
	switch final := settle.RefusesForGood(p.State); {
	case final && d.ttlEnded():
		condition, reason = condJobExpired, "the ttl of the message ended before a worker had processed it"
	case final:
		reason = "a worker marked the message as undeliverable"
	case d.Round() == RoundFinal && d.attempts.Crashes >= maxCrashes:
		reason = "the message has used up its attempts: workers were lost repeatedly while they had it"
	case d.Round() == RoundFinal:
		reason = "the message has used up its attempts: workers released it, modified it or did not settle it in time"
	case d.wasStream() && !d.Aborted():
		reason = "the delivery failed, and the message was too large to keep for another attempt"
	}
	p.State = messaging.Rejected(amqp.Errorf(condition, "%s", reason))
	return &p
}

// retriesTimeout reports whether the messages are tried again if their receiver takes too long.
func (c *Copy) retriesTimeout() bool {
	return c.d.job != notJob && c.retries().Any(settle.AfterRefusal)
}

// A jobClock times the oldest job of a worker, since the others may only wait in its prefetch buffer. If those timed out,
// they would be sent again behind their own copies, and time out again. It is guarded by the lock of the connection.
type jobClock struct {
	since    int64 // when it was first seen as the oldest
	oldest   amqp.DeliveryNumber
	timedOut bool   // the one before it has, and the worker has settled nothing since
	done     uint32 // Outlet.Done after that
}

// A dueSet says which deliveries of a link may time out.
type dueSet uint8

const (
	noneDue dueSet = iota
	oldestDue
	allDue
)

// dueJobs is called once a sweep. All jobs are due when two in a row have taken too long, so that the worker probably hangs.
func (s *Sender) dueJobs(limit int64) (oldest amqp.DeliveryNumber, due dueSet) {
	var first *Copy
	s.Session().SentOn(s, func(id amqp.DeliveryNumber, _ int, u transport.Unsettled) bool {
		if c := u.(*Copy); c.retriesTimeout() && (first == nil || id.Less(oldest)) {
			first, oldest = c, id
		}
		return false
	})
	if first == nil {
		return 0, allDue // it has no jobs
	}
	o := first.outlet
	if o.jobClock == nil {
		o.jobClock = new(jobClock)
	}
	clock := o.jobClock
	clock.timedOut = clock.timedOut && clock.done == o.Done()
	switch {
	case clock.since == 0, clock.oldest != oldest, first.state != copySent:
		clock.oldest, clock.since = oldest, s.conn.Now
	case clock.since > limit:
	case clock.timedOut:
		return oldest, allDue
	default:
		clock.timedOut, clock.done = true, o.Done()+1
		return oldest, oldestDue
	}
	return oldest, noneDue
}
