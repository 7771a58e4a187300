package messaging

import (
	"encoding/binary"

	"sluice/amqp/encoding"
)

// ExpiryField is the position of absolute-expiry-time among the fields of the properties. The creation-time follows it (§3.2.4).
const ExpiryField = 8

// An Expiry holds the absolute-expiry-time of a message and its creation-time, in milliseconds since the Unix epoch. Libraries
// write 0 for a time that is not set. The zero value is that of a message that never expires.
type Expiry struct{ At, Created int64 }

// Lifetime returns for how many milliseconds a message with an expiry time is of use if it arrives at now. That is the time from
// its creation to its expiry if both are known, because their difference is right even if the sender's clock is wrong.
func (e Expiry) Lifetime(now int64) int64 {
	from := now
	if e.Created > 0 {
		from = e.Created
	}
	return max(e.At, 0) - from
}

// ScanExpiry returns the Expiry of the bare message that begins with b. A field that is malformed or no timestamp counts as absent.
// The result complete is false if b ends within the properties, unless the message is known to have no expiry time by then.
// Since a router asks this of every message, it reads only the sizes of the other fields.
func ScanExpiry(b []byte) (e Expiry, complete bool) {
	s, list, err := sectionAt(b, 0)
	if err != nil || s != SectionProperties {
		return e, err != ErrIncomplete //nolint:errorlint // sectionAt does not wrap it
	}
	fields, count, complete := listAt(b[list:])
	if fields == nil || count <= ExpiryField {
		return e, complete || fields != nil
	}
	at := 0
	for range ExpiryField {
		if at >= 0 && at < len(fields) && fields[at] == 0x40 { // null, as most fields are
			at++
		} else {
			at = encoding.ValueEnd(fields, at, len(fields))
		}
	}
	next := encoding.ValueEnd(fields, at, len(fields))
	if next < 0 {
		return e, complete
	}
	e.At = timestampIn(fields[at:])
	if e.At == 0 {
		return e, true
	}
	if count > ExpiryField+1 {
		e.Created = timestampIn(fields[next:])
	}
	return e, complete
}

// listAt returns the items of the list that b begins with, as far as they are in b, and their number. The items are nil if b
// begins with no list that has a size, or ends before its items.
func listAt(b []byte) (items []byte, count uint32, complete bool) {
	var start, end int64
	switch {
	case len(b) >= 3 && b[0] == 0xc0: // list8
		start, end, count = 3, 2+int64(b[1]), uint32(b[2])
	case len(b) >= 9 && b[0] == 0xd0: // list32
		start, end, count = 9, 5+int64(binary.BigEndian.Uint32(b[1:])), binary.BigEndian.Uint32(b[5:])
	default:
		return nil, 0, len(b) > 0 && b[0] != 0xc0 && b[0] != 0xd0
	}
	return b[start:max(start, min(end, int64(len(b))))], count, end <= int64(len(b))
}

// timestampIn returns the timestamp that b begins with, or 0 if there is none.
func timestampIn(b []byte) int64 {
	if len(b) < 9 || b[0] != 0x83 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(b[1:]))
}
