package management

import "sluice/amqp/encoding"

// A Selection has the router filter, sort and limit a list. Older routers and Qpid Dispatch ignore it, and send all
// rows.
type Selection struct {
	Where   []Condition // all must hold
	OrderBy []string    // attributes; "-" before one makes it descend
	Top     int         // rows; 0: all
}

// A Condition holds if one of the attributes equals a value of In or, if that is nil, contains one of Contains in any case.
type Condition struct {
	Attributes []string
	In         []string
	Contains   []string
	Not        bool
}

// addTo adds the selection to the body of a QUERY.
func (s *Selection) addTo(body map[string]any) {
	var where []any
	for _, c := range s.Where {
		m := map[string]any{"attributes": anyList(c.Attributes), "not": c.Not}
		if c.In != nil {
			m["in"] = anyList(c.In)
		} else {
			m["contains"] = anyList(c.Contains)
		}
		where = append(where, m)
	}
	if where != nil {
		body["where"] = where
	}
	if s.OrderBy != nil {
		body["orderBy"] = anyList(s.OrderBy)
	}
	if s.Top > 0 {
		body["limit"] = int64(s.Top)
	}
}

// report notes in the first page what the router has made of the selection.
func (s *Selection) report(p *Page, body map[string]any) {
	p.Totals = body["totals"]
	matched, ok := encoding.Integer(body["matched"])
	if p.Selected = ok; ok && s.Top > 0 {
		p.Omitted = max(int(matched)-s.Top, 0)
	}
}

func anyList(names []string) []any {
	list := make([]any, len(names))
	for i, name := range names {
		list[i] = name
	}
	return list
}
