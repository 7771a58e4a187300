package summary

import (
	"math"
	"slices"

	"sluice/amqp/encoding"
)

// A Tracker knows which parts a peer has. The zero Tracker is that of a peer without any.
type Tracker struct {
	layouts  map[*Layout]*trackedLayout
	bytes    int
	scans    uint64
	complete bool
}

// A trackedLayout records which parts of one Layout the peer has. A scan looks only at the parts that have changed since.
type trackedLayout struct {
	parts   map[*Part]trackedPart
	seen    uint64 // number of the last scan that included the Layout
	removed ID     // the peer has no outdated version of the parts with IDs up to this
	added   ID     // the peer also has the present versions of the parts with IDs up to this
}

type trackedPart struct {
	id    ID
	bytes int // 0 if the peer needs none of its filters, and was not sent the part
}

// Bytes is the length of the parts that the peer has.
func (t *Tracker) Bytes() int { return t.bytes }

// A Scan collects the filters that the receivers currently have, and compares them with the parts that the peer has. It
// ends with Whole or Finish.
type Scan struct {
	tracker    *Tracker
	bytes      int
	maxBytes   int
	everything bool
	unportable bool
	included   []includedLayout
	outdated   []selectedPart // parts of which the peer has an old version; their keys are not set
	missing    []selectedPart // parts that the peer lacks
	visits     int            // number of parts examined, as a measure of the scan's cost
}

type includedLayout struct {
	tracked *trackedLayout
	newest  ID
}

type selectedPart struct {
	layout *trackedLayout
	part   *Part // only as a key: the lock of its Layout is not held at the end of the scan
	id     ID
	keys   []string
}

// Scan begins a scan. If the filters take more than maxBytes, the peer is left without any.
func (t *Tracker) Scan(maxBytes int) *Scan {
	t.scans++
	return &Scan{tracker: t, maxBytes: maxBytes}
}

// Everything notes a receiver without a filter. The peer keeps the parts that have not changed, so that
// this receiver's coming and going costs no more than another's.
func (s *Scan) Everything() { s.everything = true }

// Unportable notes a filter that only the receiver's router can evaluate.
func (s *Scan) Unportable() { s.unportable = true }

// Filtered reports whether there are receivers, and all have filters.
func (s *Scan) Filtered() bool { return !s.everything && (s.bytes > 0 || s.unportable) }

// Needs returns the limit that a summary needs, and 0 if there is none to send whatever the limit.
func (s *Scan) Needs() int {
	if s.everything || s.unportable {
		return 0
	}
	return s.bytes
}

func (s *Scan) tooLong() bool { return s.bytes > s.maxBytes }

func (s *Scan) sendable() bool { return s.Needs() > 0 && !s.tooLong() }

// Include adds the filters of l for which needs returns true, or all of them if needs is nil. The caller holds the lock
// that guards l. If the result of needs for a key has changed, the caller must have called Touch on that key's part.
func (s *Scan) Include(l *Layout, needs func(key string) bool) {
	s.bytes += l.bytes
	if s.tooLong() || l.newest == nil {
		return
	}
	t := s.tracker.track(l)
	s.included = append(s.included, includedLayout{t, l.newest.id})
	since := t.removed
	first := len(s.missing)
	if s.sendable() {
		since = t.added
	}
	for p := l.newest; p != nil && p.id > since; p = p.older {
		s.visits++
		had, has := t.parts[p]
		if had.id == p.id {
			continue
		}
		if has {
			s.outdated = append(s.outdated, selectedPart{layout: t, part: p})
		}
		if p.bytes > 0 && s.sendable() {
			selected := selectedPart{t, p, p.id, make([]string, 0, len(p.keys))}
			for _, key := range p.keys {
				if needs == nil || needs(key) {
					selected.keys = append(selected.keys, key)
				}
			}
			s.missing = append(s.missing, selected)
		}
	}
	slices.Reverse(s.missing[first:]) // parts that rarely change go first
}

// track returns the record of the peer's parts of l, and marks l as included in the present scan.
func (t *Tracker) track(l *Layout) *trackedLayout {
	tracked := t.layouts[l]
	if tracked == nil {
		tracked = (&trackedLayout{parts: map[*Part]trackedPart{}})
		if t.layouts == nil {
			t.layouts = map[*Layout]*trackedLayout{}
		}
		t.layouts[l] = tracked
	}
	tracked.seen = t.scans
	return tracked
}

// Whole returns the summary in one piece of at most maxBytes, or nil. The tracker must be a new one.
func (s *Scan) Whole(maxBytes int) []byte {
	var keys []string
	for _, p := range s.missing {
		keys = append(keys, p.keys...)
	}
	if whole := encode(keys); s.sendable() && len(keys) > 0 && len(whole) <= maxBytes {
		return whole
	}
	return nil
}

// An Update changes the parts that a peer has.
type Update struct {
	Changes  []Change
	Complete bool // the peer may filter by its parts
	More     bool // changes were left out for the next update
}

// A Change adds a part, or removes it if Part is empty.
type Change struct {
	ID   ID
	Part []byte
}

// Upper bounds of the bytes that the encoding adds to an update, and to each change.
const (
	updateOverhead = 10
	changeOverhead = 14
)

// Finish returns an update without a limit on its length, and whether it has to be sent to the peer. A part of more than
// maxPart bytes keeps the summary incomplete.
func (s *Scan) Finish(maxPart int) (Update, bool) { return s.finish(maxPart, math.MaxInt) }

// FinishEncoded is Finish for a Replica. It returns at most maxBytes, or nil if nothing has changed.
func (s *Scan) FinishEncoded(maxBytes int) (encoded []byte, more bool) {
	u, changed := s.finish(maxBytes-updateOverhead-changeOverhead, maxBytes-updateOverhead)
	if !changed {
		return nil, false
	}
	b, mark := encoding.BeginList(nil)
	b = encoding.AppendBool(b, u.Complete)
	for _, c := range u.Changes {
		b = encoding.AppendBinary(encoding.AppendUlong(b, uint64(c.ID)), c.Part)
	}
	return encoding.EndList(b, mark, 1+2*len(u.Changes)), u.More
}

func (s *Scan) finish(maxPart, room int) (u Update, changed bool) {
	t := s.tracker
	fits := func(c Change) bool {
		if room -= changeOverhead + len(c.Part); room >= 0 {
			u.Changes = append(u.Changes, c)
		}
		return room >= 0
	}
	remove := func(l *trackedLayout, part *Part) {
		if p, has := l.parts[part]; has && (p.bytes == 0 || fits(Change{ID: p.id})) {
			t.bytes -= p.bytes
			delete(l.parts, part)
		}
	}
	for _, p := range s.outdated {
		remove(p.layout, p.part)
	}
	for key, l := range t.layouts {
		if l.seen == t.scans && !s.tooLong() {
			continue
		}
		l.removed = 0
		l.added = 0
		for part := range l.parts {
			remove(l, part)
		}
		if len(l.parts) == 0 {
			delete(t.layouts, key)
		}
	}
	removed := room >= 0 && !s.tooLong()
	u.Complete = s.sendable() && removed
	for i := 0; i < len(s.missing) && u.Complete; i++ {
		c := Change{ID: s.missing[i].id}
		if keys := s.missing[i].keys; len(keys) > 0 {
			c.Part = encode(keys)
			u.Complete = len(c.Part) <= maxPart && fits(c)
		}
		if u.Complete {
			s.missing[i].layout.parts[s.missing[i].part] = trackedPart{c.ID, len(c.Part)}
			t.bytes += len(c.Part)
		}
	}
	for _, l := range s.included {
		if removed {
			l.tracked.removed = l.newest
		}
		if u.Complete {
			l.tracked.added = l.newest
		}
	}
	u.More = room < 0
	u.Complete = u.Complete && t.bytes > 0
	changed = len(u.Changes) > 0 || u.Complete != t.complete
	t.complete = u.Complete
	return u, changed
}
