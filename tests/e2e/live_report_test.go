package e2e

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/live"
	"sluice/router/control/management"
	"sluice/tests/harness/bubble"
)

// A liveReport collects what a router says about itself, as lines of text. Its methods take the names of the fields to show,
// or after a "-" the names of the fields to leave out. Fields that are zero are never shown.
type liveReport struct {
	t     *testing.T
	lines []string
}

// liveText formats a value. A time is shown as its distance from the start of the bubble.
func liveText(v reflect.Value, fields []string) string {
	switch x := v.Interface().(type) {
	case time.Time:
		return "@" + x.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).String()
	case error:
		return x.Error()
	}
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
		return fmt.Sprint(v)
	}
	var parts []string
	for _, f := range reflect.VisibleFields(v.Type()) {
		if f.Anonymous || !f.IsExported() || len(fields) > 0 && slices.Contains(fields, f.Name) == (fields[0] == "-") {
			continue
		}
		if value := v.FieldByIndex(f.Index); !value.IsZero() {
			if text := liveText(value, nil); text != "[]" && text != "map[]" {
				parts = append(parts, f.Name+"="+text)
			}
		}
	}
	return "{" + strings.Join(parts, " ") + "}"
}

func (p *liveReport) note(values ...any) {
	p.lines = append(p.lines, strings.TrimSpace(fmt.Sprintln(values...)))
}

// add adds a line for a value, or sorted lines for the elements of a slice.
func (p *liveReport) add(label string, value any, fields string) {
	v, start := reflect.ValueOf(value), len(p.lines)
	if v.Kind() != reflect.Slice {
		p.note(label, liveText(v, strings.Fields(fields)))
		return
	}
	for i := range v.Len() {
		p.note(label, liveText(v.Index(i), strings.Fields(fields)))
	}
	slices.Sort(p.lines[start:])
}

func (p *liveReport) problems(st *live.State) {
	synctest.Wait()
	p.add("problem", st.Problems(), "Kind Peers Text Waiting")
}

// clientLinks adds the links of clients and brokers.
func (p *liveReport) clientLinks(r *bubble.Router, fields string) {
	p.add("link", slices.DeleteFunc(liveLinks(r), func(l management.Link) bool {
		return r.Inside().Find(l.Connection).Role.BetweenRouters()
	}), fields)
}

func (p *liveReport) addresses(r *bubble.Router, keys ...string) {
	for _, key := range keys {
		if a, ok := r.Inside().Address(key); ok {
			p.add("address", a, "- Priority Granted")
		} else {
			p.note("no address", key)
		}
	}
}

// logged adds the lines of the router's log that contain a text.
func (p *liveReport) logged(r *bubble.Router, text string) {
	synctest.Wait()
	for _, l := range r.Logs().Recent(1000) {
		if strings.Contains(l.Text, text) {
			p.note("log", l.Level, l.Text)
		}
	}
}

// want compares the lines since its last call with a text, whose indentation does not count.
func (p *liveReport) want(text string) {
	p.t.Helper()
	var want []string
	for line := range strings.Lines(strings.TrimSpace(text)) {
		want = append(want, strings.TrimSpace(line))
	}
	if diff := cmp.Diff(want, p.lines); diff != "" {
		p.t.Errorf("the report differs (-want +got):\n%s", diff)
	}
	p.lines = nil
}

func liveLinks(r *bubble.Router) (list []management.Link) {
	synctest.Wait()
	for _, id := range r.Inside().Links() {
		if l, ok := r.Inside().Link(id); ok {
			list = append(list, l)
		}
	}
	return list
}

func withLiveReport(t *testing.T, test func(*testing.T, *liveReport)) {
	synctest.Test(t, func(t *testing.T) { test(t, &liveReport{t: t}) })
}
