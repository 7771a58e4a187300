package stat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
	"sluice/cmd/internal/table"
	"sluice/router/control/schema"
)

// kind says how the values of a column are written and sorted.
type kind uint8

const (
	text    kind = iota
	count        // a number of things
	size         // bytes
	age          // seconds
	flagged      // yes or no
	rate         // per second
	moment       // seconds since 1970
)

// number tells whether values of the kind are quantities: they stand to the
// right, and the largest is of most interest.
func (k kind) number() bool { return k != text && k != flagged && k != moment }

// A Column is made of attributes.
type Column struct {
	table.Column
	label     string            // in lists; empty: the title
	means     string            // for the legend; empty: see View.meaning
	former    string            // an earlier title, which CSV keeps and options accept
	display   func(*Record) any // replaces value in tables; nil: the same
	sortOnly  bool              // never shown
	needs     []string          // attributes; where a router has none of them there is no column
	kind      kind
	value     func(*Record) any // string, float64, bool or nil
	direct    bool              // it shows one attribute as it is
	hidesZero bool              // see unlessZero
	optional  bool              // see ifSet
	wide      bool              // only where there is room without end
	counter   bool              // only goes up: its rate is of interest
	sortsRaw  bool              // sorts by its value, not by what it displays
	any       bool              // needs only one of its attributes
	wrong     func(any) bool    // tells which values are marked; nil: none
}

// of returns a column that shows one attribute.
func of(k kind, title, attribute string) Column {
	return Column{
		Column: table.Column{Title: title, Right: k.number()}, kind: k, needs: []string{attribute}, direct: true,
		value: func(r *Record) any { return words(r.get(attribute)) },
	}
}

// made returns a column that is made of several attributes.
func made(k kind, title string, value func(*Record) any, needs ...string) Column {
	return Column{Column: table.Column{Title: title, Right: k.number()}, kind: k, needs: needs, value: value}
}

// total returns a column that adds up attributes.
func total(k kind, title string, needs ...string) Column {
	c := made(k, title, func(r *Record) any { return r.sum(needs...) }, needs...)
	c.any = true
	return c
}

// unlessZero has nothing instead of 0, where that means that there is no such
// thing.
func (c Column) unlessZero() Column {
	value := c.value
	c.hidesZero = true
	c.value = func(r *Record) any {
		if v := value(r); v != 0.0 {
			return v
		}
		return nil
	}
	return c
}

// ifSet leaves the column out of a list where it has no value.
func (c Column) ifSet() Column { c.optional = true; return c }

// cut says how narrow the column may become.
func (c Column) cut(width int) Column { c.Cut = width; return c }

// wrap says that a long text continues on the next line, and how narrow the column may become.
func (c Column) wrap(width int) Column { c.Cut, c.Wrap = width, true; return c }

// formerly gives the title that the column has in CSV.
func (c Column) formerly(title string) Column { c.former = title; return c }

// displays gives tables another value than CSV has, which may use the view's extra attributes.
func (c Column) displays(value func(*Record) any) Column { c.display = value; return c }

// sortsByAttribute says that a column with a display still sorts by its attribute, which lets routers select the first rows.
func (c Column) sortsByAttribute() Column { c.sortsRaw = true; return c }

// onlySorts says that the column is never shown.
func (c Column) onlySorts() Column { c.sortOnly = true; return c }

// key is the name of the column for programs.
func (c *Column) key() string { return cmp.Or(c.former, c.Title) }

// named reports whether an option means this column.
func (c *Column) named(title string) bool { return title == c.Title || title == c.key() }

// as returns the column with the values that it has in a format.
func (c Column) as(f Format) Column {
	if f == Table && c.display != nil {
		c.value = c.display
	}
	return c
}

// preferring is a value for displays: the first attribute that the router reports, unless that is 0.
func preferring(attributes ...string) func(*Record) any {
	return func(r *Record) any {
		for _, name := range attributes {
			if v := words(r.get(name)); some(v) {
				return v
			}
		}
		return nil
	}
}

// rank says how early the column goes when there is no room; never if 0.
func (c Column) rank(n int) Column { c.Rank = n; return c }

// onlyWide says that the column is for those who ask for all.
func (c Column) onlyWide() Column { c.wide = true; return c }

// counting says that the value is a counter.
func (c Column) counting() Column { c.counter = true; return c }

// marks says which values are marked because something is wrong.
func (c Column) marks(wrong func(any) bool) Column { c.wrong = wrong; return c }

// Values that are marked.
var (
	some  = func(v any) bool { return v != nil && v != 0.0 && v != false }
	oneOf = func(words ...string) func(any) bool {
		return func(v any) bool { s, _ := v.(string); return slices.Contains(words, s) }
	}
	otherwise = func(good string) func(any) bool { return func(v any) bool { return v != nil && v != good } }
)

// called gives the column a longer name for lists.
func (c Column) called(label string) Column { c.label = label; return c }

// meaning gives the column its text for the legend.
func (c Column) meaning(text string) Column {
	c.means = text
	return c
}

// name is the name of the column in lists.
func (c *Column) name() string { return cmp.Or(c.label, c.Title) }

// in tells whether the attributes of the column are among those served.
func (c *Column) in(served map[string]bool) bool {
	for _, name := range c.needs {
		if served[name] == c.any {
			return c.any
		}
	}
	return !c.any || len(c.needs) == 0
}

// cell returns the text of a value.
func (c *Column) cell(v any) string {
	if n, ok := v.(float64); ok {
		switch c.kind {
		case size:
			return table.Bytes(n)
		case age:
			return table.Age(time.Duration(n) * time.Second)
		case rate:
			return table.Rate(n)
		case moment:
			return time.Unix(int64(n), 0).Format(time.DateTime)
		}
	}
	return shown(v)
}

// plain returns a value for other programs: numbers without a unit, times as in RFC 3339.
func (c *Column) plain(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case float64:
		if c.kind == moment {
			return time.UnixMicro(int64(v * 1e6)).UTC().Format(time.RFC3339Nano)
		}
		return strconv.FormatFloat(v, 'f', -1, 64)
	case string:
		return render.Cell(v)
	}
	return render.Cell(fmt.Sprint(v))
}

// nothing stands for a value that is not there.
const nothing = "-"

// shown returns a value as it is read best.
func shown(v any) string {
	switch v := v.(type) {
	case nil:
		return nothing
	case string:
		return management.Printable(v)
	case bool:
		if v {
			return "yes"
		}
		return "no"
	}
	if n, ok := asNumber(v); ok {
		return table.Count(int64(n))
	}
	return management.Printable(fmt.Sprint(v))
}

// descends tells whether the column is sorted from its largest value on: that
// is what is looked for in numbers.
func (c *Column) descends() bool { return c.kind.number() }

// compare orders values: numbers by size, text by its letters and the numbers in
// it. What is not there comes last, whatever the direction.
func compare(a, b any, descending bool) int {
	switch {
	case a == nil && b == nil:
		return 0
	case a == nil:
		return 1
	case b == nil:
		return -1
	}
	order := 0
	x, isX := a.(float64)
	y, isY := b.(float64)
	switch p, q := a.(bool); {
	case isX && isY:
		order = cmp.Compare(x, y)
	case q:
		r, _ := b.(bool)
		order = cmp.Compare(truth(p), truth(r))
	default:
		s, _ := a.(string)
		t, _ := b.(string)
		order = schema.CompareNatural(s, t)
	}
	if descending {
		return -order
	}
	return order
}

func truth(b bool) int {
	if b {
		return 0 // what is so comes first
	}
	return 1
}
