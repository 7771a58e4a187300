package stat

import (
	"context"
	"iter"
	"slices"
	"strings"

	"sluice/cmd/internal/management"
	"sluice/router/address"
	"sluice/router/control/schema"
)

// maxConditions is the maximum number of conditions that are derived from a filter pattern. Routers accept eight in a query.
const maxConditions = 6

// runnersUp is how many rows --watch reads beyond the rows that it shows. A row that rises into the visible ones then has an
// earlier sample, so its rates can be shown at once.
const runnersUp = 500

// hiddenKey occurs in the keys of subscriptions. The address in such a key is encoded, so routers cannot match it against a
// pattern. The command requests all these rows and filters them itself.
const hiddenKey = "M0_" + address.Protocol

// selection returns the filtering, sorting and limit that routers can apply to a view. It selects at least the rows that
// will be shown. The command filters and sorts the rows again, which also covers routers that ignore the selection.
func (l *Look) selection(v *View) (s management.Selection) {
	exact := true
	if l.Filter != "" {
		s.Where, exact = v.conditions(l.Filter)
	}
	c := l.collector(v)
	if !exact || !c.asked || c.limit == 0 || v.dropsRows() {
		return s
	}
	s.OrderBy = l.orderBy(v)
	if s.OrderBy != nil {
		s.Top = c.limit
		if l.tally != nil {
			s.Top += runnersUp
		}
	}
	return s
}

// dropsRows reports whether the view leaves out rows by rules that routers cannot apply.
func (v *View) dropsRows() bool { return v.keep != nil || v.causes || v.latest }

// selectable reports whether routers can filter and sort by an attribute: it is in the schema, and they compare its values
// as this command does.
func (v *View) selectable(name string) bool {
	e := schema.ByName(v.typ)
	if e == nil {
		return false
	}
	a := e.Attribute(name)
	return a != nil && a.Name == name && a.Type != schema.Map && a.Type != schema.Properties
}

// conditions translates a filter pattern into conditions for routers. If exact is true, they select only the rows that match
// the pattern. Otherwise they may select more.
func (v *View) conditions(pattern string) (where []management.Condition, exact bool) {
	if len(v.names) == 0 || (v.exact != nil && v.exact(pattern) != "") {
		return nil, false
	}
	if slices.ContainsFunc(v.names, func(name string) bool { return !v.selectable(name) }) {
		return nil, false
	}
	if hasLeadingSlash(pattern) {
		where, _ = v.conditions(pattern[1:])
		return where, false
	}
	keyed := slices.Contains(v.names, "key") || slices.Contains(v.names, "owningAddr")
	parts := strings.FieldsFunc(pattern, func(r rune) bool { return r == '*' || r == '?' })
	for _, part := range parts[:min(len(parts), maxConditions)] {
		c := management.Condition{Attributes: v.names, Contains: []string{part}}
		if keyed {
			c.Contains = append(c.Contains, hiddenKey)
		}
		if v.topics && !keyed {
			c.Contains = append(c.Contains, address.AnyToken, address.AnyTokens)
		}
		where = append(where, c)
	}
	return where, !v.topics && !strings.ContainsAny(pattern, "*?") && !keyed && !slices.Contains(v.names, "linkName")
}

// orderBy translates the sort columns into attribute names for routers. It returns nil if the command computes the first
// sort column itself. A computed column that only breaks ties is replaced by the attribute that it comes from.
func (l *Look) orderBy(v *View) (names []string) {
	for i, title := range l.sortTitles(v) {
		c, _ := v.column(title)
		if title == routerTitle && c == nil {
			continue
		}
		if c == nil || len(c.needs) == 0 || !v.selectable(c.needs[0]) || (names == nil && !c.plainValue()) {
			break
		}
		name := c.needs[0]
		if c.descends() != (i == 0 && l.Reverse) {
			name = "-" + name
		}
		names = append(names, name)
	}
	return names
}

// plainValue reports whether the column sorts like its attribute.
func (c *Column) plainValue() bool {
	return c.direct && len(c.needs) == 1 && !c.hidesZero && (c.display == nil || c.sortsRaw)
}

// askBusyFirst runs a query with a limit for a view that hides its idle rows but counts them. The first request applies the
// limit to the rows that match v.neverIdle. A second request reads all other rows, unless the router has ignored the
// selection and so has sent them already.
func (v *View) askBusyFirst(ctx context.Context, c management.Caller, q management.Query) iter.Seq2[*management.Page, error] {
	rest := q
	mayIdle := v.neverIdle
	mayIdle.Not = true
	rest.Selection = management.Selection{Where: append(slices.Clone(q.Where), mayIdle)}
	q.Where = append(slices.Clone(q.Where), v.neverIdle)
	return func(yield func(*management.Page, error) bool) {
		selected := false
		for p, err := range q.Run(ctx, c) {
			selected = selected || (err == nil && p.Selected)
			if !yield(p, err) || err != nil {
				return
			}
		}
		if selected {
			rest.Run(ctx, c)(yield)
		}
	}
}
