package summary

import (
	"slices"
	"sync/atomic"

	"sluice/amqp/encoding"
)

// partBytes is the maximum total size of the filters of a part. A longer filter has a part to itself.
const partBytes = 1 << 10

// An ID names a part with its present content.
type ID uint64

var lastID atomic.Uint64

// A Layout divides distinct filters, given by their keys, into parts. The zero Layout is empty. It must not be copied.
type Layout struct {
	newest *Part   // head of the list of parts, ordered by their last change; empty parts stay, and are reused
	open   []*Part // the parts that may have room
	bytes  int
}

// A Part is some filters of a Layout.
type Part struct {
	id    ID
	keys  []string
	bytes int
	open  bool

	layout       *Layout
	older, newer *Part
}

// Add adds a key, and returns the part that has it until Remove.
func (l *Layout) Add(key string) *Part {
	p := l.partFor(len(key))
	p.keys = append(p.keys, key)
	l.resize(p, len(key))
	return p
}

func (l *Layout) partFor(bytes int) *Part {
	for len(l.open) > 0 {
		p := l.open[len(l.open)-1]
		if p.bytes == 0 || p.bytes+bytes <= partBytes {
			return p
		}
		p.open, l.open = false, l.open[:len(l.open)-1]
	}
	p := &Part{open: true, layout: l}
	l.open = append(l.open, p)
	return p
}

// Remove undoes the Add that returned p.
func (l *Layout) Remove(p *Part, key string) {
	i := slices.Index(p.keys, key)
	p.keys = slices.Delete(p.keys, i, i+1)
	l.resize(p, -len(key))
	if !p.open {
		p.open, l.open = true, append(l.open, p)
	}
}

func (l *Layout) resize(p *Part, by int) {
	p.bytes += by
	l.bytes += by
	p.Touch()
}

// Touch gives the part a new ID, so that it is sent again. It is needed whenever a Scan may select other keys of the part
// than before.
func (p *Part) Touch() {
	p.id = ID(lastID.Add(1))
	l := p.layout
	if l.newest == p {
		return
	}
	if p.newer != nil {
		p.newer.older = p.older
	}
	if p.older != nil {
		p.older.newer = p.newer
	}
	p.older = l.newest
	p.newer = nil
	if p.older != nil {
		p.older.newer = p
	}
	l.newest = p
}

// encode returns a part, which is a list of filter keys. It sorts keys.
func encode(keys []string) []byte {
	slices.Sort(keys)
	b, mark := encoding.BeginList(nil)
	for _, key := range keys {
		b = append(b, key...)
	}
	return encoding.EndList(b, mark, len(keys))
}
