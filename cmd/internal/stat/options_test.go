package stat

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
)

func TestSortByRouterNeedsItsColumn(t *testing.T) {
	for _, c := range []struct {
		sort        string
		named, want bool
	}{
		{"host", false, true},
		{"router", false, false},
		{"router", true, true},
		{"unknown", true, false},
	} {
		if got := connectors.sortable(&Options{Sort: c.sort, Named: c.named}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestErrorsThatMeanAnUnsupportedView(t *testing.T) {
	v := View{unknown: "the router is too old"}
	for err, want := range map[error]bool{
		&management.StatusError{Code: 400}: true,
		&management.StatusError{Code: 404}: true,
		&management.StatusError{Code: 501}: true,
		&management.StatusError{Code: 403}: false,
		io.EOF:                             false,
	} {
		if _, got := errors.AsType[*Unsupported](v.explain(err)); got != want {
			t.Errorf("%v: got %v", err, got)
		}
	}
}

func TestScreenHeightLimitsTables(t *testing.T) {
	for _, c := range []struct {
		height, limit int
		list          bool
		want          int
	}{
		{0, 30, false, 30},
		{20, 0, false, 20},
		{20, 30, false, 20},
		{20, 10, false, 10},
		{20, 0, true, 0},
	} {
		l := Look{Options: Options{Limit: c.limit}, height: c.height}
		if got := l.collector(&View{list: c.list}).limit; got != c.want {
			t.Errorf("%+v: got a limit of %d", c, got)
		}
	}
}

func TestNoteAboutAnEmptyView(t *testing.T) {
	v := *connectors
	v.empty, v.none = saying("has none"), "no router has any"
	for _, c := range []struct {
		routers      int
		filter, want string
	}{
		{1, "", "router A has none"},
		{2, "", "no router has any"},
		{1, "a", ""},
		{2, "a", ""},
	} {
		a := &agenttest.Agent{Tables: map[string]*agenttest.Table{"connector": {Attributes: []string{"name", "identity", "host"}}}}
		l := Look{Options: Options{View: &v, Filter: c.filter}, Out: io.Discard}
		err := l.Run(t.Context(), routers(slices.Repeat([]*agenttest.Agent{a}, c.routers)))
		if got := strings.Join(l.Notes, "\n"); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

// Even the pattern * does not match a row that lacks the attribute.
func TestFilterNeedsAValue(t *testing.T) {
	for _, name := range []string{"key", "address", "host"} {
		for value, want := range map[string]bool{"": false, "a": true} {
			if got := newFilter("*").keeps(recordOf(name, value), []string{name}); got != want {
				t.Errorf("%s = %q: got %v", name, value, got)
			}
		}
	}
}

func TestLegendIsOnlyForTables(t *testing.T) {
	for _, c := range []struct {
		options Options
		want    bool
	}{
		{Options{View: connections, Format: Table}, true},
		{Options{View: connections, Format: CSV}, false},
		{Options{View: Problems, Format: Table}, false},
	} {
		c.options.Legend = true
		with := shownBy(t, c.options, sluice())
		c.options.Legend = false
		if got := strings.Count(with, "\n") > strings.Count(shownBy(t, c.options, sluice()), "\n"); got != c.want {
			t.Errorf("%s in the format %v: got\n%s", c.options.View.Name, c.options.Format, with)
		}
	}
}
