package messagecmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/cmd/internal/table"
	"sluice/links"
	found "sluice/router/peer/find"
)

// maxListed is the number of routers that a sentence names.
const maxListed = 10

type finding = found.Finding

// A searchStatus says whether a router has been searched.
type searchStatus struct {
	Router string `json:"router"`
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	CutOff bool   `json:"cut_off,omitempty"`
}

// A findResult is what the routers have answered so far.
type findResult struct {
	*reporter
	id    string
	width int // of the terminal

	findings []finding
	routers  map[string]searchStatus
	isDone   bool
}

func isUnidentified(f finding) bool { return f.State == links.StageUnidentified }

// matches returns the findings that are the wanted message.
func (r *findResult) matches() []finding {
	return slices.DeleteFunc(append([]finding{}, r.findings...), isUnidentified)
}

func (r *findResult) statuses() []searchStatus {
	return slices.SortedFunc(maps.Values(r.routers), func(a, b searchStatus) int { return cmp.Compare(a.Router, b.Router) })
}

func (r *findResult) routersIn(state string) (ids []string) {
	for _, s := range r.statuses() {
		if s.State == state {
			ids = append(ids, s.Router)
		}
	}
	return ids
}

func listRouters(ids []string) string {
	if len(ids) == 0 || len(ids) > maxListed {
		return command.Plural(len(ids), "router")
	}
	return strings.Join(ids, ", ")
}

// gaps returns a sentence for each reason why the message may be in a place that the search has not seen.
func (r *findResult) gaps() []string {
	list := []string{}
	for _, s := range r.statuses() {
		switch s.State {
		case "searched":
		case "searching":
			list = append(list, fmt.Sprintf("router %s has not finished its search", s.Router))
		case "incomplete":
			list = append(list, fmt.Sprintf("router %s was searched only in part: %s", s.Router, s.Reason))
		default:
			list = append(list, fmt.Sprintf("router %s was not searched: %s", s.Router, s.Reason))
		}
		if s.CutOff {
			list = append(list, fmt.Sprintf("router %s is not connected to its mesh, so no other router was searched", s.Router))
		}
	}
	for _, f := range r.findings {
		if isUnidentified(f) {
			list = append(list, fmt.Sprintf("at router %s, address %s: %s", f.Router, f.Address, f.Text))
		}
	}
	if !r.isDone && len(list) == 0 {
		list = append(list, "the search has not finished")
	}
	return list
}

func (r *findResult) print() error {
	slices.SortStableFunc(r.findings, func(a, b finding) int {
		return cmp.Or(cmp.Compare(a.Router, b.Router), cmp.Compare(a.Address, b.Address))
	})
	matches, gaps := r.matches(), r.gaps()
	if r.objects() {
		return r.object(struct {
			MessageID string         `json:"message_id"`
			Findings  []finding      `json:"findings"`
			Gaps      []string       `json:"gaps"`
			Routers   []searchStatus `json:"routers"`
		}{r.id, matches, gaps, r.statuses()})
	}
	if len(matches) > 0 {
		if err := r.printTable(matches); err != nil {
			return err
		}
	}
	if searched := r.routersIn("searched"); len(searched) > 0 && !r.quiet {
		r.note("searched %s", listRouters(searched))
	}
	for _, gap := range gaps {
		r.note("%s", gap)
	}
	return nil
}

func (r *findResult) printTable(matches []finding) error {
	t := table.New(r.stdout, r.width, []table.Column{
		{Title: "router", Cut: 12}, {Title: "address", Cut: 16}, {Title: "age", Right: true}, {Title: "where", Cut: 24, Wrap: true},
	})
	for _, f := range matches {
		age := "-"
		if f.AgeMS != nil {
			age = table.Age(time.Duration(*f.AgeMS) * time.Millisecond)
		}
		if err := t.Row([]string{render.Line(f.Router), render.Line(f.Address), age, render.Line(f.Text)}); err != nil {
			return err
		}
	}
	return t.Flush()
}

// verdict returns the error that gives the command its exit status.
func (r *findResult) verdict() error {
	switch {
	case len(r.matches()) > 0:
		return nil
	case len(r.gaps()) > 0:
		return command.Messagesf("%q was not found, but the search is incomplete", r.id)
	}
	return fmt.Errorf("no router has %q at an address that you may tap; the message log of its sender's router can say what became of it", r.id)
}
