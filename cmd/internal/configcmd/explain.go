package configcmd

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/schema"
)

// Explain returns the command "sluice explain".
func Explain() *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Usage:     "explain the sections and attributes of the configuration",
		ArgsUsage: "[SECTION[.ATTRIBUTE]]",
		Description: "Without an argument, lists all sections. A bare ATTRIBUTE is described for every section\n" +
			"that has it.\n\n" +
			"Examples:\n" +
			"   sluice explain\n" +
			"   sluice explain listener\n" +
			"   sluice explain listener.saslMechanisms\n" +
			"   sluice explain memoryLimit\n" +
			"   sluice explain router.link.waitsFor            # an attribute that \"sluice manage\" shows",
		Action: func(c *cli.Context) error {
			if c.NArg() > 1 {
				return command.Usagef("explain takes only one argument; use \"sluice explain %s\"", strings.Join(c.Args().Slice()[:2], "."))
			}
			return explain(c.App.Writer, c.Args().First())
		},
	}
}

// Explained are the types that explain knows: those of files first.
func Explained() []*schema.Entity {
	var files, others []*schema.Entity
	for _, e := range schema.Entities() {
		switch {
		case e.Kind == schema.File && e.Support != schema.Never, e.Kind == schema.Nested:
			files = append(files, e)
		case e.Kind == schema.Operational:
			others = append(others, e)
		}
	}
	return append(files, others...)
}

func explain(w io.Writer, name string) error {
	name = strings.TrimPrefix(name, schema.Prefix)
	if name == "" {
		return explainAll(w)
	}
	if e := section(name); e != nil {
		return explainSection(w, e)
	}
	if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
		e := section(name[:dot])
		if e == nil {
			return command.Usagef("there is no section %q%s", name[:dot], cmp.Or(command.DidYouMean(name[:dot], sectionNames()), "; \"sluice explain\" lists the sections"))
		}
		a := attributeOf(e, name[dot+1:])
		if a == nil {
			return command.Usagef("%s has no attribute %q%s", e.FileName(), name[dot+1:], cmp.Or(command.DidYouMean(name[dot+1:], attributeNames(e)),
				fmt.Sprintf("; \"sluice explain %s\" lists its attributes", e.FileName())))
		}
		return explainAttribute(w, e, a)
	}
	found := false
	var all []string
	for _, e := range Explained() {
		all = append(all, attributeNames(e)...)
		a := attributeOf(e, name)
		if a == nil || a.Doc == "" {
			continue
		}
		if found {
			fmt.Fprintln(w)
		}
		found = true
		if err := explainAttribute(w, e, a); err != nil {
			return err
		}
	}
	if !found {
		return command.Usagef("%q is neither a section nor an attribute%s", name, cmp.Or(command.DidYouMean(name, append(sectionNames(), all...)),
			"; \"sluice explain\" lists the sections"))
	}
	return nil
}

// section returns the type with a name, in letters of any case.
func section(name string) *schema.Entity {
	for _, e := range Explained() {
		if strings.EqualFold(e.FileName(), name) || strings.EqualFold(e.Name, name) {
			return e
		}
	}
	return nil
}

// attributeOf returns an attribute by its name or an older spelling, in letters of any case.
func attributeOf(e *schema.Entity, name string) *schema.Attribute {
	if a := e.Attribute(name); a != nil {
		return a
	}
	for _, a := range e.Attributes {
		if strings.EqualFold(a.Name, name) {
			return a
		}
	}
	return nil
}

func sectionNames() (names []string) {
	for _, e := range Explained() {
		names = append(names, e.FileName())
	}
	return names
}

func attributeNames(e *schema.Entity) (names []string) {
	for _, a := range e.Attributes {
		names = append(names, a.Name)
	}
	return names
}

// columns aligns tab-separated cells. A row must keep the tabs of its empty cells, or the column ends there.
type columns struct {
	*tabwriter.Writer
	padded strings.Builder
	out    io.Writer
}

func newColumns(w io.Writer) *columns {
	c := &columns{out: w}
	c.Writer = tabwriter.NewWriter(&c.padded, 0, 0, 2, ' ', 0)
	return c
}

// Flush writes the rows without trailing spaces.
func (c *columns) Flush() error {
	if err := c.Writer.Flush(); err != nil {
		return err
	}
	for line := range strings.Lines(c.padded.String()) {
		if _, err := fmt.Fprintln(c.out, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

func explainAll(w io.Writer) error {
	t := newColumns(w)
	fmt.Fprintln(t, "Sections of a configuration:")
	files := true
	for _, e := range Explained() {
		if files && e.Kind == schema.Operational {
			files = false
			fmt.Fprintln(t, "\nNot in the configuration, but shown by \"sluice manage\":")
		}
		fmt.Fprintf(t, "   %s\t%s\n", e.FileName(), e.Doc)
	}
	return t.Flush()
}

func explainSection(w io.Writer, e *schema.Entity) error {
	fmt.Fprintln(w, strings.TrimRight(e.FileName()+": "+e.Doc, ": ")+"\n")
	t := newColumns(w)
	list := func(title string, belongs func(*schema.Attribute) bool) {
		for _, a := range e.Attributes {
			if !belongs(a) {
				continue
			}
			if title != "" {
				fmt.Fprintln(t, title)
				title = ""
			}
			first, _, _ := strings.Cut(a.Doc, ". ")
			fmt.Fprintf(t, "   %s\t%s\t%s\n", a.Name, typeWords(a), first)
		}
	}
	if e.Kind == schema.Operational {
		list("Attributes:", func(a *schema.Attribute) bool { return a.Name != "type" })
		return t.Flush()
	}
	effective := func(a *schema.Attribute) bool { return a.Support != schema.Never && a.Support != schema.Later }
	list("Attributes:", func(a *schema.Attribute) bool { return a.Settable() && effective(a) })
	list("\nAttributes of Qpid Dispatch that have no effect in sluice:", func(a *schema.Attribute) bool { return a.Settable() && !effective(a) })
	list("\nNot in the configuration, but shown by \"sluice manage\":", func(a *schema.Attribute) bool { return !a.Settable() && a.Name != "type" })
	return t.Flush()
}

func typeWords(a *schema.Attribute) string {
	switch a.Type {
	case schema.Enum:
		return "one word"
	case schema.Boolean:
		return "yes or no"
	case schema.String, schema.EntityID, schema.TypeName:
		return "text"
	case schema.CoreOnly:
		return ""
	}
	return string(a.Type)
}

func explainAttribute(w io.Writer, e *schema.Entity, a *schema.Attribute) error {
	fmt.Fprintf(w, "%s.%s\n", e.FileName(), a.Name)
	doc := a.Doc
	switch {
	case a.Support == schema.Never:
		doc = "It has no effect in sluice: " + strings.TrimSuffix(doc, ".") + "."
	case a.Support == schema.Later:
		doc += " It has no effect yet."
	case doc == "":
		doc = "Only for reading: \"sluice manage\" and other tools of Qpid Dispatch show it."
	}
	fmt.Fprintf(w, "   %s\n\n", strings.TrimSpace(doc))
	t := newColumns(w)
	line := func(title, text string) {
		if text != "" {
			fmt.Fprintf(t, "   %s\t%s\n", title, text)
		}
	}
	if len(a.Enum) > 0 {
		line("values", strings.Join(a.Enum, ", "))
	} else {
		line("type", typeWords(a))
	}
	switch {
	case !a.Settable():
		line("configuration", "does not have it; only \"sluice manage\" shows it")
	case a.Required:
		line("default", "none; this attribute is required")
	default:
		line("default", a.Default)
	}
	format := func(n int64) string { return fmt.Sprint(n) }
	if a.Type == schema.Bytes {
		format = schema.FormatBytes
	}
	switch least, most := a.Min > math.MinInt64, a.Max < math.MaxInt64; {
	case a.Type != schema.Integer && a.Type != schema.Bytes:
	case least && most:
		line("range", format(a.Min)+" to "+format(a.Max))
	case least:
		line("range", "at least "+format(a.Min))
	case most:
		line("range", "at most "+format(a.Max))
	}
	line("older spelling", strings.Join(a.OldNames, ", "))
	if a.Own() {
		line("Qpid Dispatch", "does not have this attribute")
	}
	return t.Flush()
}
