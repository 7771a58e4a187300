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

// maxConditions is how many conditions come from a pattern. Routers accept eight.
const maxConditions = 6

// runnersUp is how many rows a watch reads beyond those that it shows, so that one that rises into them has a rate at once.
const runnersUp = 500

// hiddenKey is part of the keys of subscriptions, whose address is encoded and must be matched here.
const hiddenKey = "M0_" + address.Protocol

// selection returns what routers can filter, sort and limit of a view. It selects at least the rows that are shown:
// they are filtered and sorted here again, also for the routers that ignore it.
func (l *Look) selection(v *View) (s management.Selection) {
	exact := true
	if l.Filter != "" {
		s.Where, exact = v.conditions(l.Filter)
	}
	c := l.collector(v)
	if !exact || !c.asked || c.limit == 0 || v.dropsRows() {
		return s
	}
	if s.OrderBy = l.orderBy(v); s.OrderBy != nil {
		if s.Top = c.limit; l.tally != nil {
			s.Top += runnersUp
		}
	}
	return s
}

// dropsRows reports whether rows are left out by rules that routers do not know.
func (v *View) dropsRows() bool { return v.keep != nil || v.causes || v.latest }

// selectable reports whether a router has an attribute, and compares its values as they are compared here.
func (v *View) selectable(name string) bool {
	e := schema.ByName(v.typ)
	if e == nil {
		return false
	}
	a := e.Attribute(name)
	return a != nil && a.Name == name && a.Type != schema.Map && a.Type != schema.Properties
}

// conditions translates a filter. Exact says that they select no other rows.
func (v *View) conditions(pattern string) (where []management.Condition, exact bool) {
	if len(v.names) == 0 || v.exact != nil && v.exact(pattern) != "" {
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

// orderBy translates the order of rows; nil if its first column is computed here. A computed column that only
// breaks ties is replaced by the attribute that it comes from.
func (l *Look) orderBy(v *View) (names []string) {
	for i, title := range l.sortTitles(v) {
		c, _ := v.column(title)
		if title == routerTitle && c == nil {
			continue
		}
		if c == nil || len(c.needs) == 0 || !v.selectable(c.needs[0]) || names == nil && !c.plainValue() {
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
	return c.direct && len(c.needs) == 1 && !c.hidesZero && c.display == nil
}

// askBusyFirst is for a limited selection of a view that hides and counts its idle rows. The limit applies to those
// that are never idle; the others are all read.
func (v *View) askBusyFirst(ctx context.Context, c management.Caller, q management.Query) iter.Seq2[*management.Page, error] {
	rest, mayIdle := q, v.neverIdle
	mayIdle.Not = true
	rest.Selection = management.Selection{Where: append(slices.Clone(q.Where), mayIdle)}
	q.Where = append(slices.Clone(q.Where), v.neverIdle)
	return func(yield func(*management.Page, error) bool) {
		selected := false
		for p, err := range q.Run(ctx, c) {
			selected = selected || err == nil && p.Selected
			if !yield(p, err) || err != nil {
				return
			}
		}
		if selected {
			rest.Run(ctx, c)(yield)
		}
	}
}
