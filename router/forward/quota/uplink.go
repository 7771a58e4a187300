package quota

import (
	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/router/wire"
)

// This file has the functions with which the ledger of an edge router helps to share the totals of its interior router.

// A Report is the usage, at an edge router, of the client behind one of that router's links. The interior router trusts it,
// because an edge router that lies is still limited by its own tier.
type Report struct{ Connection, User Usage }

// reportedTotals is the number of totals in an encoded Report. It is part of the wire format.
const reportedTotals = Memory + 1

// Report returns the Report for the lightest client of an item. Links that no client has caused, such as auto-links, count
// as light.
func (l *Ledger) Report(of Item) (r Report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.items[of].lightest; a != nil {
		r = Report{a.held, a.groups[0].held}
	}
	return r
}

// Properties encodes the link properties with r.
func (r *Report) Properties() []byte {
	values := make([]any, 0, 2*reportedTotals)
	for t := range reportedTotals {
		values = append(values, r.Connection[t], r.User[t])
	}
	b, _ := encoding.AppendAny(nil, encoding.Map{{Key: wire.PropHeld, Value: values}}) // which knows these types
	return b
}

// maxReported keeps sums from overflowing.
const maxReported = 1 << 50

// ParseReport is the inverse of Properties. It returns nil if they have no valid Report.
func ParseReport(properties []byte) *Report {
	value, found := encoding.Lookup(properties, string(wire.PropHeld))
	if !found {
		return nil
	}
	return parseValues(&value)
}

func parseValues(d *encoding.Decoder) *Report {
	n, list, err := d.List()
	if err != nil || n < 2*int(reportedTotals) {
		return nil
	}
	r := new(Report)
	for t := range reportedTotals {
		for _, u := range []*Usage{&r.Connection, &r.User} {
			if u[t], err = list.Long(); err != nil || u[t] < 0 || u[t] > maxReported {
				return nil
			}
		}
	}
	return r
}

// uplinkState describes the links that the interior router has refused for lack of room.
type uplinkState struct {
	waiting int // links
	reason  string
}

// SetWaiting says how many links wait for room at the interior router, and why it has refused the last one.
func (l *Ledger) SetWaiting(links int, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.uplink = uplinkState{links, reason}
}

// Waiting returns the values of the latest SetWaiting. If links are waiting, it also returns the heaviest user of the total
// Memory.
func (l *Ledger) Waiting() (links int, reason string, c Culprit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.uplink.waiting > 0 {
		c = l.culprit(Memory)
	}
	return l.uplink.waiting, l.uplink.reason, c
}

// fewLinks is how many links a client of an edge router may have in any case.
const fewLinks = 64

// overloadsUplink reports whether the interior router has no room, and a is a heavy user of it. The edge router itself
// refuses further addresses to such a client, since it has already answered the client's attach when the interior router's
// refusal arrives.
func (l *Ledger) overloadsUplink(a *Account) bool {
	return l.uplink.waiting > 0 && a.links >= fewLinks && a.held[Memory] > l.held[Memory]/lightShare
}

func (l *Ledger) uplinkRefusal(a *Account) *amqp.Error {
	return amqp.Errorf(amqp.CondResourceLimitExceeded,
		"this connection already has %d links, and the interior router has no room for more. Its last refusal to this edge router was: %s", a.links, l.uplink.reason)
}
