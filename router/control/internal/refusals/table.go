package refusals

import (
	"cmp"
	"slices"
	"time"

	"sluice/router/control/measure"
)

const (
	// maxRows is the most rows of one kind. Beyond it, a quarter goes at once, so that sorting them is rare.
	maxRows = 256
	// maxUsers is how many rows a host has for refused connections and logins, besides its sums.
	maxUsers = 8
	// maxAddresses is how many rows a user at a host has for refused links or messages, besides its sums.
	maxAddresses = 32
	// repeatAfter tells a peer that tries again from a burst.
	repeatAfter = time.Second
)

// A source is the part of a row's identity that a peer cannot vary at will.
type source struct{ host, user string }

// source also returns how many rows the source may have.
func (r *Row) source() (_ source, limit int) {
	if r.Kind == measure.LinkRefusal || r.Kind == measure.MessageRefusal {
		return source{r.Host, r.User}, maxAddresses
	}
	return source{host: r.Host}, maxUsers
}

// A rowKey tells the rows of one source apart.
type rowKey struct {
	address, user, vhost, rule string
	atLogin, others            bool
}

func (r *Row) key() rowKey { return rowKey{r.Address, r.User, r.Vhost, r.Rule, r.AtLogin, r.Others} }

// sumsRule reports whether the row is the sum for all sources.
func (r *Row) sumsRule() bool { return r.Others && r.Host == "" }

// rank is higher for the rows that are kept longer.
func (r *Row) rank() int {
	switch {
	case r.sumsRule():
		return 2
	case r.Last.Sub(r.Since) >= repeatAfter:
		return 1
	}
	return 0
}

func evictionOrder(a, b *Row) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), a.Last.Compare(b.Last), cmp.Compare(a.Count, b.Count))
}

// absorb adds the refusals of another row.
func (r *Row) absorb(other *Row) {
	if r.Unresolved == 0 {
		r.UnresolvedSince = other.UnresolvedSince
	}
	r.Count += other.Count
	r.Unresolved += other.Unresolved
	if other.Since.Before(r.Since) {
		r.Since = other.Since
	}
	if !other.Last.Before(r.Last) {
		r.Last, r.Reason, r.Container, r.Receiver = other.Last, other.Reason, other.Container, other.Receiver
	}
}

// A table has the rows of one kind. It is not safe for concurrent use.
type table struct {
	bySource map[source][]*Row
	len      int
}

// add counts a refusal, and keeps the table within its bounds.
func (t *table) add(r Row) {
	if !t.merge(r) {
		return
	}
	t.limitSource(r.source())
	if t.len <= maxRows {
		return
	}
	rows := t.rows()
	slices.SortFunc(rows, evictionOrder)
	for _, evicted := range rows {
		if t.len <= maxRows*3/4 {
			break
		}
		t.evict(evicted, source{})
	}
}

// limitSource makes room for the row that a source has just got.
func (t *table) limitSource(from source, limit int) {
	rows := t.bySource[from]
	var first *Row
	named := 1
	for _, r := range rows[:len(rows)-1] {
		if r.Others {
			continue
		}
		named++
		if first == nil || evictionOrder(r, first) < 0 {
			first = r
		}
	}
	if named > limit {
		t.evict(first, from)
	}
}

// evict moves the refusals of a row to the sum for a source. The sum of a whole rule is forgotten instead, which takes
// hundreds of rules or tenants.
func (t *table) evict(r *Row, to source) {
	t.remove(r)
	if r.sumsRule() {
		return
	}
	sum := *r
	sum.Others, sum.Host, sum.User, sum.Address, sum.Container = true, to.host, to.user, "", ""
	t.merge(sum)
}

// merge adds r to the row with its identity, and reports whether that is new.
func (t *table) merge(r Row) (isNew bool) {
	from, _ := r.source()
	key := r.key()
	for _, known := range t.bySource[from] {
		if known.key() == key {
			known.absorb(&r)
			return false
		}
	}
	if t.bySource == nil {
		t.bySource = make(map[source][]*Row)
	}
	t.bySource[from] = append(t.bySource[from], new(r))
	t.len++
	return true
}

func (t *table) remove(r *Row) {
	from, _ := r.source()
	t.bySource[from] = slices.DeleteFunc(t.bySource[from], func(known *Row) bool { return known == r })
	if len(t.bySource[from]) == 0 {
		delete(t.bySource, from)
	}
	t.len--
}

func (t *table) rows() []*Row {
	all := make([]*Row, 0, t.len)
	for _, rows := range t.bySource {
		all = append(all, rows...)
	}
	return all
}
