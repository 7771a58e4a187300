package spool

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// An intake has the jobs of a queue that wait for the disk. They still count against their senders' links.
type intake struct {
	q *queue

	waiting  []arrival // in their order of arrival
	uploads  []*upload // they join waiting when their last byte has arrived
	exporter links.Exporter

	// err is why the first waiting job could not be written, and retryAt when to try again. It is nil while the disk takes all jobs.
	err        error
	retryAt    int64
	measuredAt int64
}

// An arrival is a delivery that waits for the disk.
type arrival struct {
	d      *links.Delivery
	upload *upload // nil if all of it is in memory
}

const (
	// After a failure the router tries a new file at this interval. Without room it tries at writeInterval.
	retryInterval = int64(time.Second)
	// defaultJobBytes is the largest job of an address with wholeBytes: 0.
	defaultJobBytes = 32 << 20
	// growthBytes is what the router is expected to add to a message at most, such as the annotations of a dead letter.
	growthBytes = 64
)

func refusal(why string) messaging.DeliveryState {
	return messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "the job cannot be stored, because %s", why))
}

var tooLarge = refusal("it is larger than the address's wholeBytes, or than half of the router's spoolLimit")

// maxJobBytes returns the size of the largest job that the queue stores.
func (in *intake) maxJobBytes() int64 {
	return min(cmp.Or(in.q.treatment.WholeBytes, defaultJobBytes), in.q.room.limit/2)
}

// admit puts new deliveries in line. A sender's next job can arrive only after its upload is complete, so it ends up behind that.
func (in *intake) admit(deliveries []*links.Delivery) {
	in.promoteUploads()
	for _, d := range deliveries {
		if d.Job().TenantDepth() > 0 {
			in.q.joinTenant()
		}
		in.promoteUploads()
		switch {
		case d.Aborted():
			d.Drop(nil, d.GivenUp())
		case d.Streamed() && d.Size() > in.maxJobBytes():
			d.Drop(nil, tooLarge)
		case d.Complete():
			in.waiting = append(in.waiting, arrival{d: d})
		default:
			in.beginUpload(d)
		}
	}
}

// jobs returns the number of jobs that wait for the disk.
func (in *intake) jobs() int {
	n := len(in.uploads)
	for _, a := range in.waiting {
		n += a.d.Remaining()
	}
	return n
}

// pastOf returns the past of the nth remaining message of d, as it is stored.
func (in *intake) pastOf(d *links.Delivery, nth int) past {
	job, offset := d.Job(), in.q.offset
	p := past{topic: job.PublishedTo(nth), format: job.Format(), tenantDepth: uint8(job.TenantDepth()), moves: d.Moves(), arrived: d.Arrived + offset}
	if d.Deadline != 0 {
		p.expires = max(d.Deadline+offset, 1)
	}
	return p
}

// store writes one batch, and accepts its jobs. It reports whether more could be written at once.
func (in *intake) store(now int64) (more bool) {
	if len(in.waiting)+len(in.uploads) == 0 {
		in.err = nil
		return false
	}
	if now < in.retryAt {
		return false
	}
	if now-in.measuredAt >= flushInterval || in.err != nil {
		in.measuredAt = now
		in.q.measure()
	}
	err := in.advanceUploads(now)
	switch {
	case len(in.waiting) == 0:
	case in.waiting[0].upload != nil:
		err = in.finishUpload(now)
	default:
		err = in.writeBatch(now)
	}
	switch {
	case errors.Is(err, errNoRoom) && in.shedUpload():
		return true
	case err != nil:
		in.block(err, now)
	case len(in.waiting) == 0: // senders go on only when those that have waited are stored
		in.err = nil
	}
	return err == nil && len(in.waiting) > 0
}

// block makes the senders wait.
func (in *intake) block(err error, now int64) {
	q, isFull := in.q, errors.Is(err, errNoRoom)
	switch {
	case in.err != nil:
	case isFull:
		q.spool.Log.Warn().Str("address", q.name).Int("jobs", q.live).Msg("senders wait, because the queue has used up its share of the spool")
	default:
		q.spool.Log.Error().Err(err).Str("address", q.name).Msg("senders wait, because the spool cannot be written")
	}
	in.err, in.retryAt = err, now+retryInterval
	if isFull {
		in.retryAt = now + writeInterval
	}
	q.seal() // a file can be deleted only when it is sealed
}

// parkAnonymous lets anonymous links go on sending to other addresses while their jobs wait here.
func (in *intake) parkAnonymous() {
	for _, a := range in.waiting[:min(len(in.waiting), int(in.q.treatment.HighCount))] {
		if a.d.From().Anonymous() && a.upload == nil {
			a.d.Park()
		}
	}
}

// expectedBytes returns about how much of a file the records of d take.
func expectedBytes(d *links.Delivery) int64 {
	return d.Size() + int64(d.Remaining()*(recordOverhead+growthBytes+len(d.Job().PublishedTo(0))))
}

// writeBatch stores complete deliveries from the front of the line.
func (in *intake) writeBatch(now int64) error {
	first := in.waiting[0].d
	b, err := in.q.beginBatch(first.Remaining(), expectedBytes(first), now)
	if err != nil {
		return err
	}
	n, write := 0, b.write
	for _, a := range in.waiting {
		if n > 0 && (a.upload != nil || !b.fits(a.d.Remaining(), expectedBytes(a.d))) {
			break
		}
		for i := range a.d.Remaining() {
			p := in.pastOf(a.d, i)
			b.begin(&p, in.exporter.Compose(a.d, i))
			in.exporter.Write(write)
			b.finish()
		}
		n++
	}
	if err := b.commit(); err != nil {
		return err
	}
	in.settle(n, messaging.Accepted)
	return nil
}

// settle gives the first n waiting deliveries their outcome.
func (in *intake) settle(n int, outcome messaging.DeliveryState) {
	if outcome.Kind == messaging.StateAccepted {
		var c Counts
		for _, a := range in.waiting[:n] {
			c.Stored += uint64(a.d.Remaining())
			a.d.Job().NoteStored()
		}
		in.q.tally.add(c)
	}
	in.q.feeder.link.Do(func(c *transport.Conn) {
		for _, a := range in.waiting[:n] {
			a.d.Drop(c, outcome)
		}
	})
	in.waiting = slices.Delete(in.waiting, 0, n)
}

// close stores what it can, and releases the rest. It returns the number of those jobs whose senders will not notice.
func (in *intake) close(now int64) (lost int) {
	for in.retryAt = 0; in.store(now); {
	}
	for _, u := range in.uploads {
		in.waiting = append(in.waiting, arrival{u.d, u})
	}
	for _, a := range in.waiting {
		if a.upload != nil {
			a.upload.discard()
		}
		if a.d.Complete() && !a.d.SenderResends() {
			lost += a.d.Remaining()
		}
	}
	in.uploads = nil
	in.settle(len(in.waiting), messaging.Released)
	return lost
}
