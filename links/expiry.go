package links

import (
	"math"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/buffers"
)

// This file applies the absolute-expiry-time of a message that has no ttl. The first router turns it into a Deadline, as
// messaging.Expiry.Lifetime says. It sends the remaining time to the next router as a ttl in the header, which is no part of the bare
// message. So the time does not start anew at each hop, no two routers' clocks have to agree, and routers that know only the ttl
// obey it too.

const (
	// maxLifetime, in milliseconds, is the lifetime from which a message counts as never expiring. It keeps a Deadline from overflowing.
	maxLifetime = 100 * 365 * 24 * 3600 * 1000
	// longExpired is the Deadline of a message that has expired before its arrival.
	longExpired = 1
)

// heedExpiry sets the Deadline of a message whose envelope has been opened. The argument more says that the message is incomplete.
// The result ready is false if more of a client's properties has to arrive first. It is an error if they are too large to read.
func (d *Delivery) heedExpiry(more bool) (ready bool, refusal *amqp.Error) {
	if d.header.TTL > 0 || d.format != 0 {
		return true, nil
	}
	expiry, complete := d.scanExpiry()
	if !complete && !d.from.peer.Router {
		switch limit := int64(d.propertiesLimit()); {
		case more && d.Size() < limit:
			return false, nil
		case more, d.Size() > limit:
			return true, amqp.Errorf(amqp.CondDecodeError, "the properties of the message exceed %d bytes, so the router cannot tell when it "+
				"expires (absolute-expiry-time); move large values into the body or the application properties, or set a ttl", maxEnvelope)
		}
	}
	if expiry.At == 0 {
		return true, nil
	}
	switch lifetime := expiry.Lifetime(clock.Time(d.Arrived).UnixMilli()); {
	case lifetime <= 0:
		d.Deadline = longExpired
	case lifetime < maxLifetime:
		d.Deadline = d.Arrived + lifetime*int64(time.Millisecond)
	}
	return true, nil
}

// LimitLifetime gives messages without a time to live one of ttl nanoseconds from now on. It is called by the sole owner of the delivery.
func (d *Delivery) LimitLifetime(ttl, now int64) {
	if d.Deadline == 0 && d.format == 0 {
		d.Deadline = now + ttl
	}
}

// propertiesLimit returns the offset up to which the expiry time is looked for. The properties have room of their own, because the
// header and the annotations may use all of theirs.
func (d *Delivery) propertiesLimit() int { return d.notes.section.to + d.from.peer.envelope() }

// throughProperties borrows the beginning of a single message, up to propertiesLimit.
func (d *Delivery) throughProperties() []byte {
	return d.beginning(int(min(d.Size(), int64(d.propertiesLimit()))))
}

// scanExpiry is messaging.ScanExpiry for a single message. It copies the envelope only if that spans several frames.
func (d *Delivery) scanExpiry() (expiry messaging.Expiry, complete bool) {
	bare := d.notes.section.to
	first, whole := d.Content.Whole()
	if !whole {
		first, _ = d.Content.Next(new(buffers.Cursor), d.from.peer.envelope())
	}
	expiry, complete = messaging.ScanExpiry(first.Bytes()[min(bare, first.Len()):])
	if complete || whole {
		return expiry, complete
	}
	head := d.throughProperties()
	return messaging.ScanExpiry(head[min(bare, len(head)):])
}

// neitherExpires is the common case of sharesDeadline, and small enough to be inlined. It reports false if the run d has a Deadline, or
// if the bare message, which begins with a short descriptor, has enough properties to have an absolute-expiry-time.
func (d *Delivery) neitherExpires(bare []byte) bool {
	const list8 = 0xc0
	mayExpire := len(bare) > 5 && messaging.Section(bare[2]) == messaging.SectionProperties && (bare[3] != list8 || bare[5] > messaging.ExpiryField)
	return d.Deadline == 0 && !mayExpire
}

// sharesDeadline reports whether a message can join the run d as far as its expiry is concerned. The arguments are the run's first
// message, and the bare part of the new one. Both messages have the same header.
func (d *Delivery) sharesDeadline(first, bare []byte) bool {
	if d.header.TTL > 0 || d.format != 0 {
		return true
	}
	b, _ := messaging.ScanExpiry(bare)
	if b.At == 0 {
		return d.Deadline == 0
	}
	a, _ := messaging.ScanExpiry(first[d.notes.section.to:])
	return a.At != 0 && (a.Created > 0) == (b.Created > 0) && a.Lifetime(0) == b.Lifetime(0)
}

// ttlFor returns the ttl that the message has when it is sent on s now, or 0 for none. Routers and inspecting receivers need the
// remaining time whatever the Deadline comes from.
func (d *Delivery) ttlFor(s *Sender, now int64) uint32 {
	const ms = int64(time.Millisecond)
	var left int64
	switch {
	case d.Deadline == 0:
		return d.header.TTL
	case d.header.TTL > 0:
		left = min((d.Deadline-now+ms-1)/ms, int64(d.header.TTL))
	case s.peer.Router, s.inspects:
		left = (d.Deadline - now + ms - 1) / ms
	default:
		return 0
	}
	if left > math.MaxUint32 { // the next router reads the expiry time itself
		return 0
	}
	return uint32(max(left, 1)) // 0 would mean for ever
}
