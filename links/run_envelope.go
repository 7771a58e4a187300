package links

import (
	"bytes"
	"encoding/binary"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// The messages of a run share one envelope, that of the first. They have the same header,
// delivery-annotations and router annotations. The sender's own annotations may differ:
//
//	header, delivery-annotations | map size, count | routers | sender | routers | bare message
//	          equal                    differs        equal    differs   equal      differs
//
// Nothing is stored per message: its offsets follow from the size of its map.

// An annotationMap locates the message-annotations of a message.
type annotationMap struct {
	entries span
	items   int // keys and values
}

// annotationsAt finds the section at offset at of b. A missing section is an empty map. It returns
// false for rare encodings and for errors, which are left to Delivery.open.
func annotationsAt(b []byte, at int) (m annotationMap, ok bool) {
	switch s := b[at:]; {
	case sectionOf(s) != messaging.SectionMessageAnnotations:
		return annotationMap{entries: span{at, at}}, beginsBare(s)
	case len(s) >= 6 && s[3] == 0xc1:
		m = annotationMap{span{at + 6, at + 5 + int(s[4])}, int(s[5])}
	case len(s) >= 12 && s[3] == 0xd1:
		size, items := binary.BigEndian.Uint32(s[4:]), binary.BigEndian.Uint32(s[8:])
		if size >= runBelow || items >= runBelow {
			return m, false
		}
		m = annotationMap{span{at + 12, at + 8 + int(size)}, int(items)}
	default:
		return m, false
	}
	size := m.entries.to - m.entries.from
	return m, m.entries.to <= len(b) && m.items%2 == 0 && m.items <= size && (m.items > 0 || size == 0)
}

// beginsBare reports whether b begins with a section that follows the annotations.
func beginsBare(b []byte) bool {
	s := sectionOf(b)
	return s > messaging.SectionMessageAnnotations && s <= messaging.SectionFooter
}

// senderEntries returns the part of m that is left beside the router annotations of n.
func (n *notes) senderEntries(m annotationMap) annotationMap {
	if n.routers {
		m.entries.from += n.user.from - n.all.entries.from
		m.entries.to -= n.section.to - n.user.to
		m.items -= n.all.items - n.items
	}
	return m
}

// relocate makes the notes of a run those of its message b.
func (n *notes) relocate(b []byte) {
	m, _ := annotationsAt(b, n.section.from)
	move := func(s span) span {
		by := m.entries.to - n.section.to
		if s.to == 0 {
			return s
		} else if s.to <= n.user.from {
			by = m.entries.from - n.all.entries.from
		}
		return span{s.from + by, s.to + by}
	}
	n.ingress, n.passed = move(n.ingress), move(n.passed)
	own := n.senderEntries(m)
	n.all, n.user, n.items, n.section.to = m, own.entries, own.items, m.entries.to
}

// alike reports whether the message b can share the envelope of d, apart from an address in its
// properties. Bare is where its annotations end, and varies says that they differ from those of d.
func (d *Delivery) alike(b []byte) (bare int, varies, ok bool) {
	n := &d.notes
	whole, _ := d.Content.Whole()
	first := whole.Bytes()
	if bytes.HasPrefix(b, first[:n.section.to]) && (d.format != 0 || beginsBare(b[n.section.to:])) {
		return n.section.to, false, true
	}
	if d.format != 0 || n.mixed != nil || !bytes.HasPrefix(b, first[:n.section.from]) {
		return 0, false, false
	}
	if !d.varies {
		if _, ok := annotationsAt(first, n.section.from); !ok {
			return 0, false, false
		}
	}
	m, ok := annotationsAt(b, n.section.from)
	return m.entries.to, true, ok && beginsBare(b[m.entries.to:]) && n.sameRouterEntries(first, b, m, d.from.peer)
}

// sameRouterEntries reports whether notes.read would find in m, the annotations of b, exactly the
// router annotations that it has found in first.
func (n *notes) sameRouterEntries(first, b []byte, m annotationMap, p *Peer) bool {
	own := n.senderEntries(m)
	at, end := own.entries.from, own.entries.to
	if n.routers && (own.items < 0 || at > end ||
		!bytes.Equal(b[m.entries.from:at], first[n.all.entries.from:n.user.from]) ||
		!bytes.Equal(b[end:m.entries.to], first[n.user.to:n.section.to])) {
		return false
	}
	switch {
	case p.Sluice:
		return !isRouterKey(b[at:end])
	case mayHaveRouterKeys(b[at:end]):
		return false
	case !n.routers:
		return true
	}
	for range own.items {
		at = encoding.ValueEnd(b, at, end)
	}
	return at == end
}

// addressIn borrows the address in the properties of a bare message; empty if there is none, or if
// they cannot be read.
func addressIn(bare []byte) []byte {
	if sectionOf(bare) != messaging.SectionProperties || len(bare) < 4 || bare[3]&^0x10 != 0xc0 {
		return nil
	}
	end := encoding.ValueEnd(bare, 3, len(bare))
	if end < 0 {
		return nil
	}
	to, _, err := messaging.PropertiesTo(bare[:end])
	if err != nil {
		return nil
	}
	return to
}

// samePrefix returns how many of n messages, from the one at on, go out on s with the prefix that
// replaces skip bytes of the first.
func (d *Delivery) samePrefix(s *Sender, at, n, skip int) int {
	if d.topics != nil {
		return min(n, 1)
	}
	if !d.varies || !d.annotates(s) {
		return n
	}
	messages := d.Content.Messages(at, n)
	replaced := messages[0].Bytes()[:max(skip, d.notes.section.from+3)] // the descriptor shows whether there is a map
	for i := 1; i < n; i++ {
		if !bytes.HasPrefix(messages[i].Bytes(), replaced) {
			return i
		}
	}
	return n
}
