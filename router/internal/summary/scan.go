package summary

import (
	"math"

	"sluice/amqp/encoding"
)

// A Tracker knows which parts a peer has. The zero Tracker is that of a peer without any.
type Tracker struct {
	parts    map[ID]trackedPart
	bytes    int
	scans    uint64
	complete bool
}

type trackedPart struct {
	bytes int    // 0 if the peer needs none of its filters, and was not told of it
	seen  uint64 // by the last scan that found it
}

// Bytes is the length of the parts that the peer has.
func (t *Tracker) Bytes() int { return t.bytes }

// A Scan collects what is wanted now. It ends with Whole or Finish.
type Scan struct {
	tracker    *Tracker
	bytes      int
	maxBytes   int
	everything bool
	unportable bool
	missing    []selectedPart // at the peer
}

type selectedPart struct {
	id   ID
	keys []string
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

// Include adds the filters of l that the peer needs; nil needs all. The caller holds the lock of l. Where
// the answer for a key changes, its part has been touched.
func (s *Scan) Include(l *Layout, needs func(key string) bool) {
	if s.bytes += l.bytes; s.tooLong() {
		return
	}
	t := s.tracker
	for _, p := range l.parts {
		if had, ok := t.parts[p.id]; ok {
			t.parts[p.id] = trackedPart{had.bytes, t.scans}
		} else if p.bytes > 0 && s.sendable() {
			selected := selectedPart{p.id, make([]string, 0, len(p.keys))}
			for _, key := range p.keys {
				if needs == nil || needs(key) {
					selected.keys = append(selected.keys, key)
				}
			}
			s.missing = append(s.missing, selected)
		}
	}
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

// Upper bounds of what the encoding adds to the parts.
const (
	updateOverhead = 10
	changeOverhead = 14
)

// Finish returns an update without a limit on its length, and whether the peer has to hear of it. A part
// of more than maxPart bytes keeps the summary incomplete.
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
	for id, p := range t.parts {
		if gone := p.seen != t.scans || s.tooLong(); gone && (p.bytes == 0 || fits(Change{ID: id})) {
			t.bytes -= p.bytes
			delete(t.parts, id)
		}
	}
	u.Complete = s.sendable()
	if t.parts == nil && u.Complete {
		t.parts = map[ID]trackedPart{}
	}
	for i := 0; i < len(s.missing) && u.Complete; i++ {
		c := Change{ID: s.missing[i].id}
		if keys := s.missing[i].keys; len(keys) > 0 {
			c.Part = encode(keys)
			u.Complete = len(c.Part) <= maxPart && fits(c)
		}
		if u.Complete {
			t.parts[c.ID] = trackedPart{len(c.Part), t.scans}
			t.bytes += len(c.Part)
		}
	}
	u.More, u.Complete = room < 0, u.Complete && t.bytes > 0
	changed = len(u.Changes) > 0 || u.Complete != t.complete
	t.complete = u.Complete
	return u, changed
}
