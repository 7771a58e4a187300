package management

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
)

// A Query asks for the entities of a type.
type Query struct {
	Type string // with its prefix; empty: entities of all types
	// Attributes are those to ask for; none means all.
	Attributes []string
	// Wanted are those that are of use, where Attributes are not given. Routers
	// differ in what they make of names that they do not know, so that the first
	// page is asked for with all that the router has.
	Wanted []string
	Limit  int // rows; 0: all
	Page   int // rows at a time; 0: DefaultPage
	First  int // rows of the first page; 0: Page
	Selection
	// Body has more members for the request, such as a selection that a user has written.
	Body map[string]any
}

// A Page is a part of the answer to a query.
type Page struct {
	Attributes []string
	Rows       [][]any // each as long as Attributes
	// Of the first page: whether the router has applied a Selection, and how many rows its Top leaves out.
	Selected bool
	Omitted  int
	Totals   any
}

// Column returns where an attribute is in each row, or -1.
func (p *Page) Column(name string) int { return slices.Index(p.Attributes, name) }

// Run asks for the rows page by page. An error ends it. Entities that come or go
// in the meantime may be there or not, and may move a neighbour out of sight.
func (q Query) Run(ctx context.Context, c Caller) iter.Seq2[*Page, error] {
	return func(yield func(*Page, error) bool) {
		size, offset, left := q.Page, 0, q.Limit
		if size <= 0 {
			size = DefaultPage
		}
		names := q.Attributes
		var first any // the identity of the first row of all
		for {
			count := size
			if offset == 0 && q.First > 0 {
				count = q.First
			}
			if left > 0 {
				count = min(count, left)
			}
			p, err := q.page(ctx, c, names, offset, count)
			if err != nil {
				yield(nil, err)
				return
			}
			more := len(p.Rows)*10 >= count*9 // entities that have just gone leave gaps
			all := len(p.Rows) > count        // this agent knows no pages
			at := p.Column("identity")
			if at >= 0 && len(p.Rows) > 0 {
				switch id := Plain(p.Rows[0][at]); {
				case offset == 0:
					first = id
				case id == first: // this one neither, and had exactly as many
					return
				}
			}
			if left > 0 {
				p.Rows = p.Rows[:min(len(p.Rows), left)]
				left -= len(p.Rows)
				more = more && left > 0
			}
			more = more && !all && len(p.Rows) > 0
			if offset == 0 && names == nil && q.Wanted != nil {
				names = served(p, append([]string{"identity"}, q.Wanted...))
			}
			// Who takes the page may change it.
			if (len(p.Rows) > 0 || offset == 0) && !yield(p, nil) || !more {
				return
			}
			offset += count
		}
	}
}

// served returns those of the names that a page has.
func served(p *Page, names []string) []string {
	var list []string
	for _, name := range names {
		if p.Column(name) >= 0 && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

func (q *Query) page(ctx context.Context, c Caller, names []string, offset, count int) (*Page, error) {
	body := map[string]any{"attributeNames": anyList(names)}
	maps.Copy(body, q.Body)
	q.addTo(body)
	r := &Request{
		Operation:  "QUERY",
		Properties: map[string]any{"offset": int32(offset), "count": int32(count)},
		Body:       body,
	}
	if q.Type != "" {
		r.Properties["entityType"] = q.Type
	}
	reply, err := c.Call(ctx, r)
	if err != nil {
		return nil, err
	}
	p, err := page(reply.Body)
	if err != nil {
		return nil, fmt.Errorf("the router has sent an invalid answer to the request QUERY: %w", err)
	}
	if offset == 0 {
		answer, _ := reply.Body.(map[string]any)
		q.report(p, answer)
	}
	return p, nil
}

// page decodes the answer to a QUERY.
func page(body any) (*Page, error) {
	m, ok := body.(map[string]any)
	if !ok {
		return nil, errors.New("the body is not a map")
	}
	names, ok := m["attributeNames"].([]any)
	if !ok && m["attributeNames"] != nil {
		return nil, errors.New("attributeNames is not a list")
	}
	rows, ok := m["results"].([]any)
	if !ok && m["results"] != nil {
		return nil, errors.New("results is not a list")
	}
	p := &Page{Attributes: make([]string, len(names)), Rows: make([][]any, len(rows))}
	for i, name := range names {
		if p.Attributes[i], ok = name.(string); !ok {
			return nil, errors.New("attributeNames has an entry that is not a string")
		}
	}
	for i, row := range rows {
		values, ok := row.([]any)
		if !ok && row != nil || len(values) != len(names) {
			return nil, errors.New("an entry of results does not have as many values as attributeNames")
		}
		p.Rows[i] = values
	}
	return p, nil
}
