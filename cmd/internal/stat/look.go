package stat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/table"
)

// A Router is one that is asked.
type Router struct {
	ID   string
	Node management.Caller
}

// Options say what of a view is shown, and how.
type Options struct {
	View    *View
	Wide    bool   // all columns, and lines of any length
	Legend  bool   // say what the columns of a table mean
	Colour  bool   // mark what is wrong
	Format  Format // Table, unless a program reads it
	Sort    string // title of the column to sort by; empty: as the view is
	Reverse bool
	Filter  string // pattern for names; empty: all
	Limit   int    // rows; 0: all
	Width   int    // of the terminal; 0: lines may have any length
	Named   bool   // each row says which router it is of
	Connect string // options for the commands that are shown, so that they reach the same router

	// Scope reports whether the routers that are being asked are all that the mesh lists. Nil means that they are not.
	Scope interface{ WholeMesh() bool }
}

// A Format is how rows are written.
type Format uint8

const (
	Table Format = iota
	JSON         // an object on each line
	YAML         // a list of objects
	CSV          // all columns, with numbers as they are
)

// objects tells whether rows have all attributes of the router, and no columns.
func (o *Options) objects() bool { return o.Format == JSON || o.Format == YAML }

// all tells whether all columns and rows are shown.
func (o *Options) all() bool { return o.Wide || o.Format != Table }

// Check returns what is wrong with the options.
func (o *Options) Check() error {
	parts := o.View.Parts()
	if o.Sort == "" || len(parts) == 1 && parts[0].sortable(o) {
		return nil
	}
	if len(parts) > 1 {
		return fmt.Errorf("%s has several tables, so --sort cannot be used with it", o.View.Name)
	}
	if _, near := parts[0].column(o.Sort); near != "" {
		return fmt.Errorf("%s has no column %q; did you mean %s?", o.View.Name, o.Sort, near)
	}
	return fmt.Errorf("%s has no column %q; use one of %s", o.View.Name, o.Sort, strings.Join(parts[0].Titles(), ", "))
}

func (v *View) sortable(o *Options) bool {
	c, _ := v.column(o.Sort)
	return c != nil || o.Named && o.Sort == routerTitle
}

// routerTitle is the column that says which router a row is of.
const routerTitle = "router"

// A Look is one look at routers.
type Look struct {
	Options
	Out io.Writer
	// Notes are what is to be said besides: what is not shown, and why.
	Notes []string
	// Failed are the errors of routers that were asked for nothing.
	Failed []error
	Rows   int // that were shown

	// Of a watch: the counters at the look before, and now; what takes away the
	// rows that have been shown.
	before, tally *tally
	block         func(*Record, *Options) []string // of the view
	fresh         func(router string, p *management.Page)
	everyProblem  func([]*item) []*item // if not nil, it gets all problems in place of listProblems
	goesOn        bool                  // no heading: rows have been shown before
	height        int                   // rows of a table that are shown; 0: all
	at            time.Time
}

// Run asks all routers at once and prints what they have, one after the other.
// It fails only if none has answered.
func (l *Look) Run(ctx context.Context, routers []Router) error {
	for i, part := range l.View.Parts() {
		if part.top > 0 && l.Format != Table {
			continue
		}
		if err := l.part(ctx, part, routers, i); err != nil {
			return err
		}
	}
	return nil
}

func (l *Look) part(ctx context.Context, v *View, routers []Router, number int) error {
	sources := l.open(ctx, v, routers)
	defer func() {
		for _, s := range sources {
			s.close()
		}
	}()
	served, alive := map[string]bool{}, 0
	var failed error
	for _, s := range sources {
		if s.err != nil {
			s.err = v.explain(s.err)
			failed = s.err
			if number == 0 {
				l.Failed = append(l.Failed, l.of(s))
			}
			continue
		}
		alive++
		for _, name := range s.first.Attributes {
			served[name] = true
		}
	}
	var refused *management.StatusError
	switch {
	case alive > 0:
	case len(l.View.Parts()) > 1 && errors.As(failed, &refused): // the other parts may be there
		l.Notes = append(l.Notes, fmt.Sprintf("%s: %v", v.title, refused))
		return nil
	default:
		l.Failed = nil
		return failed
	}
	l.noteLacking(v, sources)
	columns, counters := l.columns(v, served)
	sorted, err := l.sorted(v, served)
	if err != nil {
		return err
	}
	if v.omitted(sources, served) {
		return nil
	}
	if v.title != "" && !l.objects() && len(l.View.Parts()) > 1 {
		if number > 0 {
			fmt.Fprintln(l.Out)
		}
		if l.Format == Table {
			fmt.Fprintln(l.Out, v.title)
		}
	}
	err = l.print(ctx, v, sources, columns, counters, sorted)
	if err == nil && v.causes && l.everyProblem == nil {
		l.noteAbsent(ctx, sources)
	}
	return err
}

// noteLacking says once which routers lack attributes of a view.
func (l *Look) noteLacking(v *View, sources []*source) {
	var ids []string
	text := ""
	for _, s := range sources {
		if s.err != nil || v.lacking == nil {
			continue
		}
		has := make(map[string]bool)
		for _, name := range s.first.Attributes {
			has[name] = true
		}
		if lacks := v.lacking(has); lacks != "" {
			ids, text = append(ids, s.ID), lacks
		}
	}
	switch {
	case len(ids) == 1:
		l.Notes = append(l.Notes, fmt.Sprintf("router %s %s", ids[0], text))
	case len(ids) > 1:
		l.Notes = append(l.Notes, fmt.Sprintf("router %s, like %d more, %s", ids[0], len(ids)-1, text))
	}
}

// explain says what it means that a router knows nothing of a view.
func (v *View) explain(err error) error { return unsupported(err, v.unknown) }

// unsupported replaces the error of a router that does not know an entity type with text, unless that is empty.
func unsupported(err error, text string) error {
	var refused *management.StatusError
	if text != "" && errors.As(err, &refused) && meansUnknown(refused) {
		return &Unsupported{text}
	}
	return err
}

// meansUnknown reports whether a router has refused a query because it does not know the entity type or an attribute.
func meansUnknown(refused *management.StatusError) bool {
	return refused.Code == 400 || refused.Code == 404 || refused.Code == 501
}

// Unsupported says that a router does not have what a view shows.
type Unsupported struct{ text string }

func (e *Unsupported) Error() string { return e.text }

// of says which router an error is of.
func (l *Look) of(s *source) error {
	var none *management.NoAnswer
	var unknown *management.Unknown
	if errors.As(s.err, &none) || errors.As(s.err, &unknown) {
		return s.err // it says so
	}
	return fmt.Errorf("router %s: %w", s.ID, s.err)
}

// open asks all routers for their first page.
func (l *Look) open(ctx context.Context, v *View, routers []Router) []*source {
	if v.Combined() {
		s := &source{next: func() (*management.Page, error, bool) { return nil, nil, false }, stop: func() {}}
		s.first, s.err = v.combine(ctx, l, routers)
		return []*source{s}
	}
	limit := 0
	if l.Filter == "" && l.Sort == "" && v.keep == nil && (v.idle == nil || l.all()) && l.height == 0 {
		if limit = l.Limit; !v.latest {
			limit = l.collector(v).needed(v)
		}
	}
	if share := max(maxLogRows/max(len(routers), 1), 1); v.latest && share < cmp.Or(limit, maxLogLines) {
		limit = share
		l.Notes = append(l.Notes, fmt.Sprintf("only the latest %d lines of each router are read; --router or --edge reads all of one", share))
	}
	sources := make([]*source, len(routers))
	for i, r := range routers {
		s := &source{Router: r}
		s.next, s.stop = iter.Pull2(l.ask(ctx, v, r.Node, limit, max(firstRows/len(routers), 1)))
		sources[i] = s
	}
	askEach(routers, func(i int) {
		s := sources[i]
		s.first, s.err, _ = s.next()
		if s.first == nil && s.err == nil {
			s.err = errors.New("BUG: a query without a page")
		}
	})
	return sources
}

// askEach calls ask with the index of each router, for up to atOnce routers at a time, and waits for all calls.
func askEach(routers []Router, ask func(i int)) {
	room := make(chan struct{}, atOnce)
	var asking sync.WaitGroup
	for i := range routers {
		room <- struct{}{}
		asking.Go(func() {
			defer func() { <-room }()
			ask(i)
		})
	}
	asking.Wait()
}

// columns are those that are shown; and the counters among those of the view.
func (l *Look) columns(v *View, served map[string]bool) (columns []Column, counters []*Column) {
	if l.Format == CSV && l.tally != nil && l.fresh == nil {
		columns = append(columns, made(moment, "time", func(*Record) any { return float64(l.at.Unix()) }))
	}
	if l.Named && v.columns[0].Title != routerTitle {
		columns = append(columns, made(text, routerTitle, func(r *Record) any { return r.Router }).cut(8))
	}
	for i := range v.columns {
		c := &v.columns[i]
		// What is completed later is not served.
		if !c.in(served) && !(v.complete != nil && c.needs[0] == peerContainer) {
			continue
		}
		if c.counter && l.tally != nil {
			counters = append(counters, c)
		}
		if !l.shows(v, c) {
			continue
		}
		shown := c.as(l.Format)
		if c.named(l.Sort) {
			shown.Rank = 0
		}
		columns = append(columns, shown)
		if c.counter && l.tally != nil {
			columns = append(columns, perSecond(c))
		}
	}
	return columns, counters
}

// shows tells whether a column is one of those that are shown.
func (l *Look) shows(v *View, c *Column) bool {
	switch {
	case c.sortOnly:
		return false
	case l.all(), c.named(l.Sort):
		return true
	case c.wide:
		return false
	}
	return v.few == nil || v.list && !l.Named || slices.Contains(v.few, c.Title)
}

// sortTitles are the columns that rows are sorted by.
func (l *Look) sortTitles(v *View) []string {
	titles := v.order
	switch {
	case l.Sort != "":
		titles = append([]string{l.Sort}, titles...)
	case v.causes && !l.Reverse:
		return nil // package triage has sorted them
	case v.causes:
	case l.Named && v.latest: // cause and effect may be at two routers
		titles = append(slices.Clone(titles), routerTitle)
	case l.Named && titles != nil && v.top == 0:
		titles = append([]string{routerTitle}, titles...)
	}
	return titles
}

// sorted returns the order of rows.
func (l *Look) sorted(v *View, served map[string]bool) (order, error) {
	var o order
	for i, title := range l.sortTitles(v) {
		c, _ := v.column(title)
		if c == nil && title == routerTitle {
			named := made(text, routerTitle, func(r *Record) any { return r.Router })
			c = &named
		}
		if c == nil || !c.in(served) && c.needs[0] != peerContainer {
			if i == 0 && l.Sort != "" {
				return nil, fmt.Errorf("cannot sort by %q: the router does not report %s", title, strings.Join(c.needs, ", "))
			}
			continue
		}
		shown, descend := c.as(l.Format), c.descends()
		if c.sortsRaw {
			shown = *c
		}
		if i == 0 && l.Reverse {
			descend = !descend
		}
		o = append(o, struct {
			column  *Column
			descend bool
		}{&shown, descend})
	}
	return o, nil
}

// collector returns one that knows how many rows are shown.
func (l *Look) collector(v *View) *collector {
	c := &collector{asked: l.Sort != "" || l.Reverse || l.height > 0, limit: l.Limit, latest: v.latest && !l.Reverse}
	if c.asked = c.asked || v.top > 0 || v.causes; c.limit == 0 && !l.Wide {
		c.limit = v.top
	}
	if l.height > 0 && !v.list && (c.limit == 0 || l.height < c.limit) {
		c.limit = l.height
	}
	if v.causes {
		c.arrange = l.listProblems
	}
	if l.everyProblem != nil {
		c.arrange = l.everyProblem
	}
	return c
}

func (l *Look) hidesIdle(v *View) bool { return v.idle != nil && l.Filter == "" && !l.all() }

// print prints the rows of all routers.
func (l *Look) print(ctx context.Context, v *View, sources []*source, columns []Column, counters []*Column, sorted order) error {
	l.block = v.block
	p := l.printer(v, sources, columns)
	c := l.collector(v)
	c.order, c.emit = sorted, p.row
	var keep filter
	if l.Filter != "" {
		keep = newFilter(l.Filter)
	}
	names := v.names
	if v.exact != nil {
		if name := v.exact(l.Filter); name != "" {
			names, keep.match = []string{name}, func(s string) bool { return strings.EqualFold(s, l.Filter) }
		}
	}
	more, idle := true, 0
	for n, s := range sources {
		if s.err != nil || !more {
			continue
		}
		for _, later := range sources[n+1 : min(n+atOnce, len(sources))] {
			later.readAhead()
		}
		if l.tally != nil {
			l.tally.at[s.ID] = l.at
		}
		c.seen += s.first.Omitted
		rows := 0
		var kept any
		for page := s.first; page != nil && more; {
			if l.fresh != nil {
				l.fresh(s.ID, page)
			}
			if v.complete != nil {
				kept = v.complete(ctx, s.Node, page, kept)
			}
			for _, r := range records(s.ID, page) {
				if v.keep != nil && !v.keep(&r) || !keep.keeps(&r, names) && (!v.topics || !keep.subscribes(&r)) {
					continue
				}
				rows++
				if l.hidesIdle(v) && v.idle(&r) {
					idle++
					continue
				}
				i := l.item(&r, columns, counters, sorted)
				if v.causes {
					i.problem = problemOf(&r)
				}
				ok, err := c.add(i)
				if err != nil {
					return err
				}
				if more = ok; !more {
					break
				}
			}
			if !more {
				break
			}
			page, s.err = s.read()
		}
		s.close()
		if s.err != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			l.Failed = append(l.Failed, fmt.Errorf("%w, so only its first %d rows are shown", l.of(s), rows))
		} else if rows == 0 && v.empty != nil && l.Filter == "" && len(sources) == 1 {
			l.Notes = append(l.Notes, v.empty(ctx, s.Router))
		}
	}
	if err := c.finish(); err != nil {
		return err
	}
	l.Rows += c.emitted
	if c.seen == 0 && len(sources) > 1 && v.none != "" && l.Filter == "" {
		l.Notes = append(l.Notes, v.none)
	}
	hidden, err := p.flush()
	if l.Legend && l.Format == Table && v.block == nil {
		l.legend(v, columns, hidden, l.lists(v, sources))
	}
	if idle > 0 {
		l.Notes = append(l.Notes, fmt.Sprintf("%d %s are hidden; -o wide shows them", idle, v.idlers))
	}
	if len(hidden) > 0 {
		what := ""
		if len(l.View.Parts()) > 1 {
			what = v.title + ": "
		}
		l.Notes = append(l.Notes, what+fmt.Sprintf("hidden columns: %s; -o wide shows them", strings.Join(hidden, ", ")))
	}
	if rest := c.seen - c.emitted; v.top > 0 && rest > 0 {
		l.Notes = append(l.Notes, fmt.Sprintf("%s: hidden rows: %d; --limit shows more", v.title, rest))
	} else if l.height > 0 && rest > 0 && c.limit == l.height {
		l.Notes = append(l.Notes, fmt.Sprintf("hidden rows: %d; --limit shows more, and --sort chooses which rows come first", rest))
	}
	return err
}

func (l *Look) printer(v *View, sources []*source, columns []Column) printer {
	width := l.Width
	if l.Wide {
		width = 0
	}
	switch {
	case l.Format == JSON:
		return jsonPrinter{l.Out}
	case l.Format == YAML:
		return yamlPrinter{l.Out}
	case l.Format == CSV:
		return newCSVPrinter(l.Out, columns, l.goesOn)
	case v.block != nil:
		return &blockPrinter{w: l.Out}
	case l.lists(v, sources):
		return newListPrinter(l.Out, width, columns)
	}
	return newTablePrinter(l.Out, width, columns, l.goesOn)
}

// lists tells whether a row is shown as a list of names and values.
func (l *Look) lists(v *View, sources []*source) bool {
	return v.list && len(sources) == 1 && !l.Named
}

// item turns a record into what is printed of it.
func (l *Look) item(r *Record, columns []Column, counters []*Column, sorted order) *item {
	var rates []any
	if l.tally != nil {
		rates = l.tally.note(l.before, counters, r)
	}
	i := &item{keys: sorted.keys(r)}
	if l.objects() {
		at := ""
		if l.tally != nil && l.fresh == nil {
			at = l.at.UTC().Format(time.RFC3339Nano)
		}
		i.line = object(r, at, counters, rates)
		return i
	}
	if l.block != nil && l.Format == Table {
		i.cells = l.block(r, &l.Options)
		return i
	}
	i.cells = make([]string, len(columns))
	for n := range columns {
		c := &columns[n]
		var v any
		switch {
		case c.value != nil:
			v = c.value(r)
		case rates != nil: // the counter before it is the next of those that are shown
			v = rates[place(counters, columns[n-1].Title)]
		}
		switch {
		case l.Format == CSV:
			i.cells[n] = c.plain(v)
		case l.Colour && c.wrong != nil && c.wrong(v):
			i.cells[n] = table.Wrong(c.cell(v))
		default:
			i.cells[n] = c.cell(v)
		}
	}
	return i
}

func place(counters []*Column, title string) int {
	return slices.IndexFunc(counters, func(c *Column) bool { return c.Title == title })
}
