package management

import (
	"crypto/sha256"
	"fmt"
	"time"

	"sluice/amqp/encoding"
)

const (
	// cursorIdle is how long a cursor waits for the request for its next page.
	cursorIdle = 10 * time.Second
	// cursorLifetime bounds the age of the list that a page comes from.
	cursorLifetime = 2 * time.Minute
)

// A cursor is a client's position in a selection of a list. It lets the next page continue without listing again.
type cursor struct {
	list    *list
	indexes []int32 // nil: all entries, in order
	at, end int
	summary []encoding.MapEntry // for each reply
	opened  time.Time
}

// openCursor applies a selection, and skips to an offset.
func openCursor(l *list, s *selection, offset int, now time.Time) *cursor {
	c := &cursor{list: l, end: s.limited(l.len), opened: now}
	matched := l.len
	if s.filters() || (l.sparse && (offset > 0 || s.encoded != "")) {
		c.indexes, matched = s.apply(l)
		c.end = len(c.indexes)
	}
	c.at = offset
	if s.encoded != "" {
		c.summary = encoding.Map{{Key: "listed", Value: int64(l.len)}, {Key: "matched", Value: int64(matched)}}
	}
	if s.unlisted {
		c.summary = c.summary[1:]
	}
	if s.totals && l.totals != nil {
		c.summary = append(c.summary, encoding.MapEntry{Key: "totals", Value: l.totals()})
	}
	return c
}

// write adds the next count rows to a listing, or all if count is 0. Entities that have gone do not count, since
// clients take a short page for the last.
func (c *cursor) write(t *listing, columns []string, count int) error {
	if c.list == nil {
		return nil
	}
	read := c.list.reader(columns)
	for ; (count == 0 || t.rows < count) && c.hasEntry(); c.at++ {
		i := c.at
		if c.indexes != nil {
			i = int(c.indexes[i])
		}
		if row, ok := read(i); ok {
			if err := t.add(row); err != nil {
				return err
			}
		}
	}
	if c.done() {
		c.list = nil
		c.indexes = nil
	}
	return nil
}

// hasEntry reports whether there is an entry at the cursor. It extends the list as far as that takes.
func (c *cursor) hasEntry() bool {
	for c.at >= c.end && c.list.extend != nil {
		c.list.extend()
		c.end = c.list.len
	}
	return c.at < c.end
}

func (c *cursor) done() bool { return c.list == nil || (c.at >= c.end && c.list.extend == nil) }

func (c *cursor) bytes() int64 {
	if c.done() {
		return 0
	}
	return c.list.bytes + 4*int64(len(c.indexes))
}

// page answers a QUERY from the cursor that the same client's previous page has left, or else from a new list, which open
// returns. The argument what identifies the list in the cursor's key.
func (d *Desk) page(q *request, s *selection, what string, columns []string, open func() *list) (*reply, error) {
	key := func(offset int) retainedKey {
		return sha256.Sum256(fmt.Appendf(nil, "%q %q %d %s", q.replyTo, what, offset, s.encoded))
	}
	now := d.now()
	c, _ := d.retained.take(key(q.offset), now).(*cursor)
	if c == nil || now.Sub(c.opened) > cursorLifetime {
		c = openCursor(open(), s, q.offset, now)
	}
	t := newListing(columns)
	if err := c.write(t, columns, q.count); err != nil {
		return nil, err
	}
	// A client may ask for the page after the last, which must not cost another list.
	if lastOfMany := q.offset > 0 && t.rows > 0; q.count > 0 && (!c.done() || lastOfMany) {
		d.retained.put(key(q.offset+q.count), c, c.bytes(), now.Add(cursorIdle))
	}
	return t.reply(c.summary...), nil
}
