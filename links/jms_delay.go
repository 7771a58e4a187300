package links

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// This file detects messages that ask for delayed delivery, as a JMS producer with a delivery delay sends them. It
// delays nothing itself.

// The message annotations that ask a broker to deliver a message later: at a Unix time or after a delay, both in
// milliseconds.
const (
	keyDeliveryPrefix = "x-opt-delivery-"
	keyDeliveryTime   = keyDeliveryPrefix + "time"
	keyDeliveryDelay  = keyDeliveryPrefix + "delay"
)

// maxMillis is far in the future, and fits into an int64.
const maxMillis = 1 << 62

// ErrNoDelay is the reason for rejecting a scheduled message that would be delivered before its time.
var ErrNoDelay = amqp.Errorf(amqp.CondNotImplemented, "a message with a delivery delay can go only to a broker that supports delays, "+
	"through a link route, a waypoint or an out auto-link; to send it at once, remove the annotations x-opt-delivery-delay and x-opt-delivery-time")

// ReserveForBroker has a single message rejected instead of sent if it is bound to a client.
func (d *Delivery) ReserveForBroker() { d.flags.Or(forBroker) }

// FromBroker reports whether the message comes from a broker, or from a client that stands in for one.
func (d *Delivery) FromBroker() bool { return d.from.peer.Broker || d.from.Info().Waypoint }

// Scheduled reports whether the message, or any message of a run (a batch), asks for a delay or for a delivery time in the
// future. It is called before d is forwarded.
func (d *Delivery) Scheduled() bool {
	return !d.notes.inert && (d.notes.items > 0 || d.annotationsVary) && d.format == 0 && d.hasSchedule()
}

func (d *Delivery) hasSchedule() bool {
	if d.n == 1 || !d.annotationsVary {
		return ScheduledIn(d.annotationSection())
	}
	section := d.notes.section
	for _, m := range d.remainingMessages() {
		annotations, _ := annotationsAt(m.Bytes(), section.from)
		if ScheduledIn(m.Bytes()[section.from:annotations.entries.to]) {
			return true
		}
	}
	return false
}

// ScheduledIn is like Delivery.Scheduled, for an encoded message-annotations section, which may be empty.
func ScheduledIn(section []byte) bool {
	if !containsKey(section, keyDeliveryPrefix, len("x-opt-de")) {
		return false
	}
	dec := encoding.NewDecoder(section)
	if _, err := dec.Descriptor(); err != nil {
		return false
	}
	entries := section[dec.Offset():]
	return millisIn(entries, keyDeliveryDelay) > 0 || millisIn(entries, keyDeliveryTime) > time.Now().UnixMilli()
}

// millisIn returns the number or timestamp under key in the encoded map entries, or 0 if there is none.
func millisIn(entries []byte, key string) int64 {
	dec, _ := encoding.Lookup(entries, key)
	v, _ := dec.Any()
	switch v := v.(type) {
	case encoding.Timestamp:
		return int64(v)
	case float32:
		return int64(min(v, maxMillis))
	case float64:
		return int64(min(v, maxMillis))
	}
	n, _ := encoding.Integer(v)
	return n
}
