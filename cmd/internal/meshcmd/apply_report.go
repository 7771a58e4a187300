package meshcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/measure"
)

const (
	maxNamed      = 8  // how many sites or addresses one line names
	maxWorkQueues = 20 // how many work queues the text describes
)

// A publishReport is the JSON or YAML output of "mesh apply" and "mesh rollback".
type publishReport struct {
	OK        bool            `json:"ok"`
	Error     string          `json:"error,omitempty"`
	Problems  config.Problems `json:"problems"`
	Changed   bool            `json:"changed"` // the content differs from the newest version
	Published bool            `json:"published"`
	Version   int64           `json:"version"` // the newest
	Changes   []meshChange    `json:"changes"`
	Sites     []siteState     `json:"sites"`
	// WorkQueues describes each work queue of the configuration, as "sluice check" does.
	WorkQueues []string `json:"workQueues,omitempty"`

	previewed int // the number of sites that would accept the draft
}

// A meshChange is a line of the preview, with the sites to which it applies.
type meshChange struct {
	command.PlanLine
	Sites       []string `json:"sites,omitempty"` // empty if it applies to the whole mesh
	Disconnects bool     `json:"disconnects,omitempty"`

	Values []valueChange `json:"values,omitempty"`
}

type siteState struct {
	Name     string   `json:"name"`
	State    string   `json:"state"` // one of the constants below, or an enroll.Reach
	Version  int64    `json:"version,omitempty"`
	Error    string   `json:"error,omitempty"`
	Reattach []string `json:"reattach,omitempty"`
}

// The states of a site that has answered. Other sites have the state enroll.Offline, enroll.TooOld or enroll.Failed.
const (
	siteReady   = "ready" // it would accept the draft
	siteRefused = "refused"
	siteCurrent = "current"
	siteBehind  = "behind"
)

// stateOf returns the state of a site with respect to a published version. If version is 0, a is the answer to the preview
// of a draft.
func stateOf(a *enroll.SiteAnswer, version int64) siteState {
	s := siteState{Name: a.Site, Version: a.Version, Error: a.Failure, Reattach: a.Reattach}
	switch {
	case a.Reach != enroll.Answered:
		s.State = string(a.Reach)
	case version != 0 && a.Version >= version:
		s.State = siteCurrent
	case a.Failure != "" && a.Newest >= version:
		s.State = siteRefused
	case version == 0:
		s.State = siteReady
	default:
		s.State = siteBehind
	}
	return s
}

func (r *publishReport) addPreview(current, next *config.Mesh, answers []enroll.SiteAnswer) {
	at := map[command.PlanLine]int{}
	add := func(l command.PlanLine, site string, disconnects bool) {
		if _, known := at[l]; !known {
			at[l], r.Changes = len(r.Changes), append(r.Changes, meshChange{PlanLine: l, Disconnects: disconnects})
		}
		if c := &r.Changes[at[l]]; site != "" && (c.Sites == nil || c.Sites[len(c.Sites)-1] != site) {
			c.Sites = append(c.Sites, site)
		}
	}
	connections := map[string]bool{}
	for i := range answers {
		a := &answers[i]
		r.Sites = append(r.Sites, stateOf(a, 0))
		if r.Sites[i].State == siteReady {
			r.previewed++
		}
		for _, e := range a.Changes {
			e.Text = strings.Replace(e.Text, "after the reload", "afterwards", 1)
			add(command.PlanLine(e), a.Site, false)
		}
		for _, name := range a.Connections {
			connections[name] = true
		}
	}
	added, changed, removed := auth.ChangedUsers(current.Verifiers, next.Verifiers)
	for i, names := range [][]string{added, changed, removed} {
		for _, name := range names {
			add(command.PlanLine{Sign: "+~-"[i : i+1], What: "user " + name, Text: onlyIf(i == 1, "changes password")}, "", false)
		}
	}
	for i := range answers {
		a := &answers[i]
		for _, e := range a.Disconnects {
			add(command.PlanLine(e), a.Site, e.Sign == "-")
		}
		for _, text := range a.Warnings {
			add(command.PlanLine{Sign: "?", What: "warning", Text: text}, a.Site, false)
		}
		if a.Omitted > 0 {
			add(command.PlanLine{Sign: "?", What: command.Plural(a.Omitted, "more line"), Text: "not shown"}, a.Site, false)
		}
	}
	for _, name := range next.RouteConnections() {
		if !connections[name] && len(r.refusing()) == 0 {
			add(command.PlanLine{Sign: "?", What: "connection " + name, Text: "no site that answered has a listener or connector of this name with role: route-container, so its link routes lead nowhere"}, "", false)
		}
	}
}

// sectionsOf returns a configuration that has only the sections of m. The result is empty if those sections are not valid on
// their own.
func sectionsOf(m *config.Mesh) *config.Config {
	c, _ := new(config.Config).WithMesh(m)
	return cmp.Or(c, new(config.Config))
}

func (r *publishReport) addWorkQueues(next *config.Mesh) {
	sections := sectionsOf(next).Addresses
	for i, line := range command.AddressLines(sections) {
		if sections[i].SetsWorkQueue() {
			r.WorkQueues = append(r.WorkQueues, line)
		}
	}
}

func (r *publishReport) printWorkQueues(w io.Writer) {
	if len(r.WorkQueues) > 0 {
		_, _ = fmt.Fprintln(w, "\nWork queues:")
	}
	for _, line := range r.WorkQueues[:min(len(r.WorkQueues), maxWorkQueues)] {
		_, _ = fmt.Fprintln(w, "  "+render.Line(line))
	}
	if more := len(r.WorkQueues) - maxWorkQueues; more > 0 {
		_, _ = fmt.Fprintf(w, "  and %d more, which -o json lists\n", more)
	}
}

func (r *publishReport) addStatus(answers []enroll.SiteAnswer) {
	r.Sites = nil
	for i := range answers {
		r.Sites = append(r.Sites, stateOf(&answers[i], r.Version))
	}
}

func (r *publishReport) sitesIn(states ...string) (names []string) {
	for _, s := range r.Sites {
		if slices.Contains(states, s.State) {
			names = append(names, s.Name)
		}
	}
	return names
}

func (r *publishReport) refusing() []string { return r.sitesIn(siteRefused, string(enroll.Failed)) }

func (r *publishReport) behind() []string {
	return r.sitesIn(siteRefused, siteBehind, string(enroll.Failed))
}

func (r *publishReport) disconnects() bool {
	return slices.ContainsFunc(r.Changes, func(c meshChange) bool { return c.Disconnects })
}

func (r *publishReport) printPreview(c *cli.Context) {
	var lines []command.PlanLine
	for _, change := range r.Changes {
		if n := len(change.Sites); n > 0 && (n < r.previewed || change.Disconnects || change.Sign == "?") {
			change.What += " (at " + someOf(change.Sites) + ")"
		}
		lines = append(lines, change.PlanLine)
		for _, v := range change.Values {
			lines = append(lines, command.PlanLine{Sign: "   ", What: v.text(change.Sign)})
		}
	}
	for _, s := range r.Sites {
		switch s.State {
		case siteRefused, string(enroll.Failed):
			for line := range strings.SplitSeq(s.Error, "\n") {
				lines = append(lines, command.PlanLine{Sign: "x", What: "site " + s.Name, Text: line})
			}
		}
	}
	if names := r.sitesIn(string(enroll.Offline)); names != nil {
		lines = append(lines, command.PlanLine{Sign: "?", What: sitesText(names), Text: "offline, so not previewed"})
	}
	if names := r.sitesIn(string(enroll.TooOld)); names != nil {
		lines = append(lines, command.PlanLine{Sign: "?", What: sitesText(names), Text: "this sluice is too old for a mesh configuration, so its policy does not apply there; upgrade it"})
	}
	if lines == nil && r.Changed {
		lines = []command.PlanLine{{Sign: "~", What: "text of the configuration", Text: "no router behaves differently"}}
	}
	command.PrintPlan(c.App.Writer, lines)
	r.printWorkQueues(c.App.Writer)
}

// stateNotes explain the states that have no error text.
var stateNotes = map[string]string{
	string(enroll.Offline): "catches up when it reconnects",
	string(enroll.TooOld):  "upgrade sluice there",
	siteBehind:             "see its log",
}

func (r *publishReport) printStatus(c *cli.Context) {
	if r.Published {
		_, _ = fmt.Fprintf(c.App.Writer, "\nPublished version %d.\n", r.Version)
	} else {
		_, _ = fmt.Fprintf(c.App.Writer, "\nNothing was published: version %d already has this content.\n", r.Version)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "site\tversion\tstate")
	var stale []string
	for _, s := range r.Sites {
		version := "-"
		state := s.State
		if s.Version != 0 {
			version = strconv.FormatInt(s.Version, 10)
		}
		if s.Error != "" {
			state += ": " + strings.ReplaceAll(s.Error, "\n", "; ")
		} else if note := stateNotes[s.State]; note != "" {
			state += ": " + note
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", s.Name, version, render.Line(state))
		for _, name := range s.Reattach {
			stale = append(stale, measure.Argument(name))
		}
	}
	_ = w.Flush()
	slices.Sort(stale)
	if stale != nil {
		command.Notef(c, "These addresses keep their old settings while they are in use: %s. To switch them now, run: sluice manage reattach", someOf(slices.Compact(stale)))
	}
}

func someOf(names []string) string {
	if more := len(names) - maxNamed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), more)
	}
	return strings.Join(names, ", ")
}

func sitesText(names []string) string {
	return "site" + onlyIf(len(names) > 1, "s") + " " + someOf(names)
}
