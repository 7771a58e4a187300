package refusals

import (
	"cmp"
	"slices"
	"time"

	"sluice/router/control/measure"
)

const (
	// maxRows is the maximum number of rows of one kind. When it is exceeded, a quarter of the rows are evicted at once, so
	// that they rarely have to be sorted.
	maxRows = 256
	// maxUsers is the maximum number of rows that a host has for refused connections or logins, besides its summary rows.
	maxUsers = 8
	// maxAddresses is the maximum number of rows that a user at a host has for refused links or messages, besides its
	// summary rows.
	maxAddresses = 32
	// repeatAfter is the time over which a row's refusals must be spread to count as retries rather than as one burst.
	repeatAfter = time.Second
)

// A source is the part of a row's identity that a peer cannot vary at will.
type source struct{ host, user string }

// source returns the source of the row, and the number of rows that this source may have.
func (r *Row) source() (_ source, limit int) {
	if r.Kind == measure.LinkRefusal || r.Kind == measure.MessageRefusal {
		return source{r.Host, r.User}, maxAddresses
	}
	return source{host: r.Host}, maxUsers
}

// A rowKey distinguishes the rows of one source.
type rowKey struct {
	address, user, vhost, rule string
	atLogin, others            bool
}

func (r *Row) key() rowKey { return rowKey{r.Address, r.User, r.Vhost, r.Rule, r.AtLogin, r.Others} }

// sumsRule reports whether the row is the summary of a rule's evicted rows from all sources.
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
		r.Last = other.Last
		r.Reason = other.Reason
		r.Container = other.Container
		r.Receiver = other.Receiver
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

// limitSource evicts an older row of a source if the row that was just added puts the source over its limit.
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

// evict removes a row, and adds its refusals to the given source's summary row for the same rule. The zero source stands for
// all sources. If the row is itself the summary for all sources, its refusals are forgotten, which happens only with
// hundreds of rules or tenants.
func (t *table) evict(r *Row, to source) {
	t.remove(r)
	if r.sumsRule() {
		return
	}
	sum := *r
	sum.Others = true
	sum.Host = to.host
	sum.User = to.user
	sum.Address = ""
	sum.Container = ""
	t.merge(sum)
}

// merge adds r to the row with the same source and key, or inserts it if there is none. It reports whether it has inserted a
// row.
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
