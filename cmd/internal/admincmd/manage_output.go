package admincmd

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
	"sluice/router/control/logging"
)

// jsonOutput prints JSON, and what JSON can say in YAML or CSV.
type jsonOutput struct {
	w      io.Writer
	indent int    // -1: all on one line
	format string // yaml or csv; otherwise JSON
}

// encode returns a value as JSON; all lines but the first begin with prefix.
func (o *jsonOutput) encode(v any, prefix string) ([]byte, error) {
	switch v.(type) {
	case management.Object:
	default:
		v = management.Plain(v)
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if o.indent >= 0 {
		e.SetIndent(prefix, o.space())
	}
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(logging.EscapeJSON(b.Bytes()), []byte("\n")), nil
}

// space is one step of indentation.
func (o *jsonOutput) space() string { return strings.Repeat(" ", min(max(o.indent, 0), 16)) }

// value prints one value.
func (o *jsonOutput) value(v any) error {
	b, err := o.encode(v, "")
	if err == nil && o.format == "yaml" {
		b, err = render.YAML(b)
		b = bytes.TrimSuffix(b, []byte("\n"))
	}
	if err == nil {
		_, err = o.w.Write(append(b, '\n'))
	}
	return err
}

// result prints what an operation has returned: text as it is, and nothing if it
// is empty.
func (o *jsonOutput) result(v any) error {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		_, err := io.WriteString(o.w, render.Text(v)+"\n")
		return err
	case map[any]any:
		if len(v) == 0 {
			return nil
		}
	}
	return o.value(v)
}

// list prints a list whose elements come one by one.
func (o *jsonOutput) list() *listOutput { return &listOutput{jsonOutput: o} }

type listOutput struct {
	*jsonOutput
	n       int
	columns []string // of CSV
}

// row returns the cells of a row of CSV. Lists and maps stand there in JSON.
func (l *listOutput) row(o management.Object) ([]string, error) {
	values := o.Map()
	cells := make([]string, len(l.columns))
	for i, name := range l.columns {
		switch v := management.Plain(values[name]).(type) {
		case nil:
		case string:
			cells[i] = render.Cell(v)
		default:
			b, err := render.JSON(v)
			if err != nil {
				return nil, err
			}
			cells[i] = strings.ReplaceAll(string(b), ";", `\u003b`) // a spreadsheet may begin a cell there
		}
	}
	return cells, nil
}

func (l *listOutput) add(v any) error {
	switch l.format {
	case "yaml":
		b, err := l.encode(v, "")
		if err == nil {
			b, err = render.YAML(slices.Concat([]byte("["), b, []byte("]")))
		}
		if err == nil {
			_, err = l.w.Write(b)
		}
		l.n++
		return err
	case "csv":
		w := csv.NewWriter(l.w)
		if l.n == 0 {
			titles := make([]string, len(l.columns))
			for i, name := range l.columns {
				titles[i] = render.Cell(name)
			}
			_ = w.Write(titles) // w.Error reports it
		}
		o, _ := v.(management.Object)
		cells, err := l.row(o)
		if err != nil {
			return err
		}
		w.Write(cells)
		l.n++
		w.Flush()
		return w.Error()
	}
	b, err := l.encode(v, l.space())
	if err != nil {
		return err
	}
	before := ",\n"
	switch {
	case l.n == 0 && l.indent >= 0:
		before = "[\n"
	case l.n == 0:
		before = "["
	case l.indent < 0:
		before = ","
	}
	l.n++
	_, err = io.WriteString(l.w, before+l.space()+string(b))
	return err
}

func (l *listOutput) end() error {
	if l.format == "csv" || (l.format == "yaml" && l.n > 0) {
		return nil
	}
	end := "\n]\n"
	switch {
	case l.n == 0:
		end = "[]\n"
	case l.indent < 0:
		end = "]\n"
	}
	_, err := io.WriteString(l.w, end)
	return err
}

// abandon ends the line of a list that has no end.
func (l *listOutput) abandon() {
	if l.n > 0 && (l.format == "" || l.format == "json") {
		io.WriteString(l.w, "\n")
	}
}
