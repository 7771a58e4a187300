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
	d.job = plainJob
	if ordered {
		d.job = orderedJob
	}
}

func (d *Delivery) rejectsFailures() bool { return d.job != notJob && !d.from.peer.Router && !d.isCopy }

// rejection returns the disposition that a client gets in place of a failure.
func (d *Delivery) rejection(p transport.Disposition) *transport.Disposition {
	condition, reason := condJobFailed, "no worker has processed the message, and the router cannot try again"
	switch final := settle.RefusesForGood(p.State); {
	case final && d.result().Expired:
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
