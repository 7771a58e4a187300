package stat

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"sluice/cmd/internal/management"
	"sluice/router/control/logging"
)

var logLines = &View{
	Name: "log", Also: []string{"logs"}, About: "the latest lines of the log; with --watch, also new ones",
	names: []string{"module", "level", "text"},
	columns: []Column{
		made(moment, "time", func(r *Record) any {
			seconds, ok := r.number("time")
			if !ok {
				return nil
			}
			part, _ := r.number("microsecond")
			return seconds + part/1e6
		}, "time"),
		of(text, "module", "module").rank(2),
		of(text, "level", "level").marks(oneOf("warning", "error", "critical")),
		of(text, "text", "text").wrap(20),
		made(text, "source", func(r *Record) any {
			if r.text("file") == "" {
				return nil
			}
			return fmt.Sprintf("%s:%v", r.text("file"), r.get("line"))
		}, "file").onlyWide(),
	},
	order:  []string{"time"},
	latest: true,
	exact:  logAttribute,
	pages:  recentLog,
}

// logAttribute returns the attribute of which a pattern is a value: modules and levels
// are meant by their names, and not lines that have the word.
func logAttribute(pattern string) string {
	has := func(list []string) bool {
		return slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, pattern) })
	}
	switch {
	case has(logging.ModuleNames()):
		return "module"
	case has(logging.LevelNames()):
		return "level"
	}
	return ""
}

// logAttributes are what a line is made of, in the order of GET-LOG.
var logAttributes = []string{"module", "level", "text", "file", "line", "time"}

// finer is what sluice adds to them if it is asked to: the part of the second.
const finer = "microsecond"

// recentLog asks for the latest lines.
func recentLog(ctx context.Context, c management.Caller, limit int) iter.Seq2[*management.Page, error] {
	return func(yield func(*management.Page, error) bool) {
		if limit == 0 {
			limit = maxLogLines
		}
		r, err := c.Call(ctx, &management.Request{Operation: "GET-LOG", Properties: map[string]any{"limit": int32(min(limit, maxLogLines)), finer: true}})
		if err != nil {
			yield(nil, err)
			return
		}
		lines, _ := r.Body.([]any)
		p := &management.Page{Attributes: logAttributes}
		if len(lines) > 0 {
			if row, ok := lines[0].([]any); ok && len(row) > len(logAttributes) {
				p.Attributes = append(slices.Clone(logAttributes), finer)
			}
		}
		for _, l := range lines {
			if row, ok := l.([]any); ok && len(row) == len(p.Attributes) {
				p.Rows = append(p.Rows, row)
			}
		}
		yield(p, nil)
	}
}
