package messagecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/cmd/internal/table"
)

const (
	traceWidth = 100
	// maxTraceIndent is the maximum indentation of the tree, in terminal cells. Deeper indentation is cut off on the left.
	maxTraceIndent = 48
)

// A traceResult has the fields of the router's JSON that the text output needs.
type traceResult struct {
	Result, Summary string
	Complete        bool
	Notes           []string
	Path            traceStep
}

type traceStep struct {
	Kind, Name, Detail, Status, Reason string
	Steps                              []traceStep
}

func printTrace(c *cli.Context, data []byte) error {
	var r traceResult
	if err := json.Unmarshal(data, &r); err != nil {
		return fmt.Errorf("the router has sent an invalid trace: %w", err)
	}
	done, err := command.WriteValue(c, json.RawMessage(data))
	if !done {
		_, err = io.WriteString(c.App.Writer, r.text())
	}
	if err == nil && (r.Result != "delivered" || !r.Complete) {
		return command.Quietly(command.ExitMessages)
	}
	return err
}

func (r *traceResult) text() string {
	var b strings.Builder
	r.Path.write(&b, "", "")
	b.WriteByte('\n')
	writeWrapped(&b, "", "", r.Summary)
	for _, note := range r.Notes {
		writeWrapped(&b, "", "  ", "Incomplete: "+note+".")
	}
	return b.String()
}

// write prints a step and the tree of steps below it. The step's first line has the prefix first, and all further lines
// begin with indent.
func (s *traceStep) write(b *strings.Builder, first, indent string) {
	line := strings.TrimPrefix(s.Kind+" "+s.Name, "omitted ")
	if s.Detail != "" {
		line += " (" + s.Detail + ")"
	}
	switch {
	case s.Reason != "" && s.Status != "none":
		line += " [" + s.Status + ": " + s.Reason + "]"
	case s.Reason != "":
		line += " [" + s.Reason + "]"
	case s.Status == "none" && len(s.Steps) == 0:
		line += " [no receiver]"
	}
	more := "   "
	if len(s.Steps) > 0 {
		more = "│  "
	}
	writeWrapped(b, shortIndent(first), shortIndent(indent)+more, line)
	for i := range s.Steps {
		if i < len(s.Steps)-1 {
			s.Steps[i].write(b, indent+"├─ ", indent+"│  ")
		} else {
			s.Steps[i].write(b, indent+"└─ ", indent+"   ")
		}
	}
}

func shortIndent(indent string) string {
	if cells := []rune(indent); len(cells) > maxTraceIndent {
		return "…" + string(cells[len(cells)-maxTraceIndent+1:])
	}
	return indent
}

// writeWrapped prints text in lines of at most traceWidth cells. The first line has the prefix first, and the others have
// indent. It breaks a word only if the word does not fit on a line of its own.
func writeWrapped(b *strings.Builder, first, indent, text string) {
	line := first
	empty := true
	flush := func() {
		b.WriteString(line + "\n")
		line = indent
		empty = true
	}
	for word := range strings.SplitSeq(render.Line(text), " ") {
		if !empty && table.Width(line)+1+table.Width(word) > traceWidth {
			flush()
		}
		if !empty {
			line += " "
		}
		for _, r := range word {
			if table.Width(line+string(r)) > traceWidth {
				flush()
			}
			line += string(r)
		}
		empty = false
	}
	flush()
}
