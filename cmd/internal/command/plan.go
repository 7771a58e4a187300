package command

import (
	"fmt"
	"io"

	"sluice/cmd/internal/render"
	"sluice/router/control/config"
	"sluice/router/control/logging"
)

// PrintProblems prints problems grouped by class, the most severe class first.
func PrintProblems(w io.Writer, problems config.Problems) {
	problems.ByClass(func(class config.Class, list config.Problems) {
		_, _ = fmt.Fprintf(w, "%v:\n", class)
		for _, p := range list {
			PrintProblem(w, p)
		}
	})
}

// PrintProblem prints a problem, with its priority if w is systemd's journal.
func PrintProblem(w io.Writer, p config.Problem) {
	level := logging.Error
	if p.Warning {
		level = logging.Warning
	}
	_, _ = fmt.Fprintf(w, "%s%v\n", logging.JournalPrefix(w, level), p)
}

// minMemoryMB is the smallest supported memory limit. Below it, the program itself leaves too little for messages.
const minMemoryMB = 64

// LowMemory returns a warning if a memory limit is below the supported minimum, and "" otherwise. A limit of 0 means that
// none is set.
func LowMemory(setting string, bytes int64) string {
	if bytes == 0 || bytes >= minMemoryMB*1e6 {
		return ""
	}
	return fmt.Sprintf("%s is below the supported minimum of %d MB, so the router may exceed it, stall or refuse clients; raise it", setting, minMemoryMB)
}

// OrNone replaces nil with an empty list, so that JSON shows [] instead of null.
func OrNone(problems config.Problems) config.Problems {
	if problems == nil {
		return config.Problems{}
	}
	return problems
}

// A PlanLine describes one effect that a reload would have. Its Sign is + (added), - (removed), ~ (changed), x (fails), !
// (needs a restart or a reattach), = (kept as management has changed it) or ? (cannot be compared).
type PlanLine struct {
	Sign string `json:"sign"` // the kind of effect
	What string `json:"what"` // the subject, such as "listener extra"
	Text string `json:"text,omitempty"`
}

// PrintPlan prints what a reload would do.
func PrintPlan(w io.Writer, lines []PlanLine) {
	if len(lines) == 0 {
		_, _ = fmt.Fprintln(w, "nothing would change")
	}
	for _, l := range lines {
		text := l.What
		if l.Text != "" {
			text += ": " + l.Text
		}
		_, _ = fmt.Fprintln(w, l.Sign, render.Line(text))
	}
}
