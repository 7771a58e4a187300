package management

import "sluice/amqp/encoding"

// A Selection asks the router to filter, sort and limit the rows of a query. Qpid Dispatch ignores it, and sends all rows.
type Selection struct {
	Where   []Condition // all must hold
	OrderBy []string    // attribute names; the prefix "-" means descending order
	Top     int         // the maximum number of rows; 0 means all
}

// A Condition holds if one of the attributes equals a value in In. If In is nil, it holds if one of the attributes contains
// a string in Contains, ignoring case. Not negates the condition.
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
		body["listed"] = false // which lets the router skip the other entities
	}
	if s.OrderBy != nil {
		body["orderBy"] = anyList(s.OrderBy)
	}
	if s.Top > 0 {
		body["limit"] = int64(s.Top)
	}
}

// report copies the results of the selection from the body of a reply to the first page: the totals, whether the router has
// applied the selection, and how many rows the limit has left out.
func (s *Selection) report(p *Page, body map[string]any) {
	p.Totals = body["totals"]
	matched, ok := encoding.Integer(body["matched"])
	p.Selected = ok
	if ok && s.Top > 0 {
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
