package stat

import (
	"context"
	"iter"
	"slices"

	"sluice/cmd/internal/management"
	"sluice/router/control/schema"
)

// A View is one thing to look at.
type View struct {
	Name  string
	Also  []string // other names
	About string   // for the list of views

	typ     string // of entity, without prefix
	columns []Column
	few     []string // titles of the columns of a table that are shown unless all are asked for; none: all
	names   []string // attributes that a filter looks at
	extra   []string // attributes that are used besides those of columns
	topics  bool     // a filter that names a topic also selects its subscriptions
	order   []string // columns to sort by; none: as the router has them
	keep    func(*Record) bool
	list    bool    // of one router, a list of names and values
	parts   []*View // shown instead, one after the other
	title   string  // of a part
	spare   bool    // a part that is not shown if it is empty
	// top makes a part a summary for people: it is only in tables, and has so many rows unless more are asked for. It is
	// not shown unless a router serves the column that it is sorted by.
	top    int
	latest bool // a limit means the last rows; a watch shows only new ones
	// exact returns the only attribute that a pattern is about, which then must be it;
	// empty if it is about names.
	exact func(pattern string) string
	// empty says what there is to say of a router that has none.
	empty func(ctx context.Context, r Router) string
	// none replaces that if several routers have none.
	none string

	// block returns a row as lines of text, which are not cut: such a view is no table.
	block func(r *Record, o *Options) []string
	// causes says that rows are problems: sorted across routers, and one for each cause.
	causes bool

	// idle tells whether a row is left out of a table unless all are asked for, and idlers what such rows are.
	idle   func(*Record) bool
	idlers string
	// neverIdle holds only for rows that are not idle.
	neverIdle management.Condition

	// pages asks for the rows, where that is not a plain query.
	pages func(ctx context.Context, c management.Caller, limit int) iter.Seq2[*management.Page, error]
	// combine asks the routers itself, and returns rows that belong to no single router.
	combine func(ctx context.Context, l *Look, routers []Router) (*management.Page, error)
	// complete adds what the router keeps elsewhere to a page. What it returns is
	// kept for the next page of the same router.
	complete func(ctx context.Context, c management.Caller, p *management.Page, kept any) any
	// unknown says what it means that a router does not know the type.
	unknown string
	// lacking returns what to say of routers without some attributes.
	lacking func(served map[string]bool) string
}

// saying says of a router what is the same for all.
func saying(text string) func(context.Context, Router) string {
	return func(_ context.Context, r Router) string { return "router " + r.ID + " " + text }
}

// Views are all that can be looked at, in the order of the help.
var Views = []*View{
	general, Problems, queues, refusals, connections, links, addresses, traffic, subscriptions, nodes, edges, network, memory, logLines,
	config, listeners, connectors, configAddresses, linkRoutes, autoLinks, exchanges, bindings, sslProfiles, certificates, logModules,
	policy, vhosts, vhostGroups, vhostStats,
}

// Find returns the view with a name, or nil and the nearest name there is, if
// any.
func Find(name string) (v *View, nearest string) {
	var names, also []string
	for _, v := range Views {
		if v.Name == name || slices.Contains(v.Also, name) {
			return v, ""
		}
		names, also = append(names, v.Name), append(also, v.Also...)
	}
	if near := schema.Nearest(name, names); near != "" {
		return nil, near
	}
	return nil, schema.Nearest(name, also)
}

// Combined reports whether the rows are totals of several routers. Such a view asks the whole mesh by default.
func (v *View) Combined() bool { return v.combine != nil }

// Parts are the views that this one is made of: at least itself.
func (v *View) Parts() []*View {
	if v.parts != nil {
		return v.parts
	}
	return []*View{v}
}

// omitted reports whether a part has nothing to show.
func (v *View) omitted(sources []*source, served map[string]bool) bool {
	if v.top > 0 {
		c, _ := v.column(v.order[0])
		return !c.in(served)
	}
	return v.spare && !slices.ContainsFunc(sources, func(s *source) bool { return s.first != nil && len(s.first.Rows) > 0 })
}

// Column returns the column with a title, or nil and the nearest title.
func (v *View) column(title string) (c *Column, nearest string) {
	var titles []string
	for i := range v.columns {
		if c := &v.columns[i]; c.named(title) {
			return c, ""
		}
		titles = append(titles, v.columns[i].Title)
	}
	return nil, schema.Nearest(title, titles)
}

// Titles are the names of the columns.
func (v *View) Titles() []string {
	var titles []string
	for i := range v.columns {
		if !v.columns[i].sortOnly {
			titles = append(titles, v.columns[i].Title)
		}
	}
	return titles
}

// wanted are the attributes that the view is made of.
func (v *View) wanted() []string {
	names := slices.Concat(v.names, v.extra)
	for i := range v.columns {
		names = append(names, v.columns[i].needs...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ask returns the rows of a view at a router.
func (l *Look) ask(ctx context.Context, v *View, c management.Caller, limit, first int) iter.Seq2[*management.Page, error] {
	if v.pages != nil {
		return v.pages(ctx, c, limit)
	}
	q := management.Query{Type: schema.Prefix + v.typ, Limit: limit, First: min(first, management.DefaultPage), Wanted: v.wanted(), Selection: l.selection(v)}
	if l.objects() {
		q.Wanted = nil
	}
	if q.Top > 0 && l.hidesIdle(v) {
		return v.askBusyFirst(ctx, c, q)
	}
	return q.Run(ctx, c)
}
