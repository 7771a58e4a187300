package live

import (
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/management"
)

// A listing is the links that a scan records for management, even if they are idle. They keep their IDs for as long as they
// are attached. A new record gets the greatest ID, so the links without a record are the end of the list, and need one only
// when a client reads that far. The zero listing is all links.
type listing struct {
	management.LinkRange
	recorded map[*Connection][]*transport.Endpoint // the links in the range that have a record already
	missing  int                                   // how many links without a record the range has room for
	matched  []transport.Link                      // by Match
}

// FindLinks implements management.State.
func (st *State) FindLinks(r management.LinkRange) (ids []uint64, more bool) {
	st.looking.Lock()
	defer st.looking.Unlock()
	if r.Count > 0 {
		r.Count += len(st.seen.active) // each scan updates these anyway, so small ranges would repeat much work
	}
	l := &listing{LinkRange: r, missing: r.Count}
	if r.Count > 0 {
		l.recorded = make(map[*Connection][]*transport.Endpoint)
		for k := range st.seen.byNumber.after(r.After, r.Count) {
			l.recorded[k.conn] = append(l.recorded[k.conn], k.endpoint)
			l.missing--
		}
	}
	st.scan(time.Now(), l)
	if r.Match != nil {
		for _, link := range l.matched {
			if k := st.seen.links[link]; k != nil {
				ids = append(ids, k.id)
			}
		}
		slices.Sort(ids)
		return ids, false
	}
	for k := range st.seen.byNumber.after(r.After, r.Count) {
		k.listed = true
		ids = append(ids, k.id)
	}
	return ids, r.Count > 0 && (l.missing == 0 || len(ids) == r.Count)
}

// isAll reports whether l, which may be nil, has all links.
func (l *listing) isAll() bool { return l != nil && l.Count == 0 && l.Match == nil }

// choose touches and returns the links of a connection that are in l, unless l is nil or has all links. It is called under
// the connection's lock.
func (l *listing) choose(c *Connection, tc *transport.Conn, records map[transport.Link]*knownLink) map[*transport.Endpoint]bool {
	if l == nil || l.isAll() {
		return nil
	}
	chosen := make(map[*transport.Endpoint]bool)
	add := func(e *transport.Endpoint) {
		chosen[e] = true
		e.Touch()
	}
	for _, e := range l.recorded[c] {
		add(e)
	}
	if l.Match == nil && l.missing == 0 {
		return chosen
	}
	container := tc.Remote().ContainerID
	visit := func(link transport.Link) {
		bound, ok := link.(interface{ Endpoint() *transport.Endpoint })
		if !ok || bound.Endpoint() == nil {
			return
		}
		switch {
		case l.Match != nil:
			if l.Match(management.LinkNames{Name: bound.Endpoint().Name(), Key: keyOf(link), Container: container}) {
				l.matched = append(l.matched, link)
				add(bound.Endpoint())
			}
		case l.missing > 0 && records[link] == nil:
			l.missing--
			add(bound.Endpoint())
		}
	}
	tc.Sessions(func(s *transport.Session) { s.Links(visit) })
	return chosen
}

// keyOf returns the key of a link's address. It is empty for a link of the control plane.
func keyOf(l transport.Link) string {
	if info, ok := infoOf(l); ok {
		return info.Key
	}
	if link, ok := l.(links.Link); ok {
		return link.Status().Key
	}
	return ""
}
