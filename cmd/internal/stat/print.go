package stat

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"strings"

	"sluice/amqp/encoding"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
	"sluice/cmd/internal/table"
)

// A printer shows rows.
type printer interface {
	row(*item) error
	flush() (hidden []string, err error)
}

// tablePrinter shows rows as a table.
type tablePrinter struct{ t *table.Writer }

func newTablePrinter(w io.Writer, width int, columns []Column, plain bool) *tablePrinter {
	heads := make([]table.Column, len(columns))
	for i := range columns {
		heads[i] = columns[i].Column
	}
	t := table.New(w, width, heads)
	t.Plain = plain
	return &tablePrinter{t}
}

func (p *tablePrinter) row(i *item) error { return p.t.Row(i.cells) }

func (p *tablePrinter) flush() ([]string, error) {
	err := p.t.Flush()
	return p.t.Hidden(), err
}

// listPrinter shows one row as a list of names and values.
type listPrinter struct {
	t       *table.Writer
	columns []Column
	w       io.Writer
	width   int
	prose   []string // values that are too long for the list, and follow it
}

func newListPrinter(w io.Writer, width int, columns []Column) *listPrinter {
	heads := []table.Column{{Title: "attribute", Cut: 12}, {Title: "value", Right: true, Cut: 12}}
	for i := range columns {
		if columns[i].value == nil {
			heads = append(heads, table.Column{Title: "per second", Right: true})
			break
		}
	}
	return &listPrinter{t: table.New(w, width, heads), columns: columns, w: w, width: width}
}

func (p *listPrinter) row(i *item) error {
	for at := 0; at < len(p.columns); at++ {
		c := &p.columns[at]
		if c.optional && i.cells[at] == nothing {
			continue
		}
		if c.Wrap && i.cells[at] != nothing {
			p.prose = append(p.prose, "", c.name()+":")
			p.prose = append(p.prose, indented(i.cells[at], p.width)...)
			continue
		}
		cells := []string{c.name(), i.cells[at], ""}
		if at+1 < len(p.columns) && p.columns[at+1].value == nil {
			at++
			cells[2] = i.cells[at]
		}
		if err := p.t.Row(cells); err != nil {
			return err
		}
	}
	return nil
}

func (p *listPrinter) flush() ([]string, error) {
	if err := p.t.Flush(); err != nil || p.prose == nil {
		return nil, err
	}
	_, err := io.WriteString(p.w, strings.Join(p.prose, "\n")+"\n")
	return nil, err
}

// indented returns the lines of a paragraph below a heading.
func indented(text string, width int) []string {
	const indent = "  "
	lines := table.Wrap(text, width-len(indent))
	for i := range lines {
		lines[i] = indent + lines[i]
	}
	return lines
}

// blockPrinter shows each row as some lines of text, with an empty line between rows.
type blockPrinter struct {
	w   io.Writer
	gap string
}

func (p *blockPrinter) row(i *item) error {
	_, err := io.WriteString(p.w, p.gap+strings.Join(i.cells, "\n")+"\n")
	p.gap = "\n"
	return err
}

func (p *blockPrinter) flush() ([]string, error) { return nil, nil }

// jsonPrinter shows each row as an object on a line of its own.
type jsonPrinter struct{ w io.Writer }

func (p jsonPrinter) row(i *item) error {
	_, err := p.w.Write(i.line)
	return err
}

func (p jsonPrinter) flush() ([]string, error) { return nil, nil }

// yamlPrinter shows each row as an element of a list.
type yamlPrinter struct{ w io.Writer }

func (p yamlPrinter) row(i *item) error {
	text, err := render.YAML(slices.Concat([]byte("["), i.line, []byte("]")))
	if err == nil {
		_, err = p.w.Write(text)
	}
	return err
}

func (p yamlPrinter) flush() ([]string, error) { return nil, nil }

// csvPrinter shows rows for spreadsheets and scripts (RFC 4180).
type csvPrinter struct{ w *csv.Writer }

func newCSVPrinter(w io.Writer, columns []Column, goesOn bool) csvPrinter {
	p := csvPrinter{csv.NewWriter(w)}
	if !goesOn {
		titles := make([]string, len(columns))
		for i := range columns {
			titles[i] = columns[i].key()
		}
		p.w.Write(titles)
	}
	return p
}

func (p csvPrinter) row(i *item) error { return p.w.Write(i.cells) }

func (p csvPrinter) flush() ([]string, error) {
	p.w.Flush()
	return nil, p.w.Error()
}

// object returns a record as a line of JSON: the router, the time if there is
// one, the attributes that are not null, and the rates of counters.
func object(r *Record, at string, counters []*Column, rates []any) []byte {
	b := append([]byte(nil), '{')
	if r.Router != "" { // a combined row has none
		b = member(b, "router", r.Router)
	}
	if at != "" {
		b = member(b, "time", at)
	}
	for i, name := range r.names {
		if r.row[i] != nil && r.at[name] == i {
			b = member(b, name, r.row[i])
		}
	}
	some := false
	for i, c := range counters {
		if rates == nil || rates[i] == nil {
			continue
		}
		if !some {
			b = append(b, `,"rates":{`...)
			some = true
		}
		name := c.key()
		if len(c.needs) == 1 {
			name = c.needs[0]
		}
		b = member(b, name, rates[i])
	}
	if some {
		b = append(b, '}')
	}
	return append(b, '}', '\n')
}

func member(b []byte, name string, v any) []byte {
	if last := b[len(b)-1]; last != '{' {
		b = append(b, ',')
	}
	b = append(b, encoded(name)...)
	b = append(b, ':')
	if n, ok := encoding.Integer(v); ok {
		return strconv.AppendInt(b, n, 10)
	}
	return append(b, encoded(management.Plain(v))...)
}

func encoded(v any) []byte {
	b, err := render.JSON(v)
	if err != nil {
		b, _ = render.JSON(err.Error())
	}
	return b
}
