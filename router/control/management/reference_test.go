package management

import (
	"fmt"
	"strings"
	"testing"

	"sluice/deploy/guidetest"
	"sluice/router/control/schema"
)

// The guide has a reference of what management can do, which is made of the desk's answers.
func TestReference(t *testing.T) {
	guidetest.Page(t, "management-reference.md", reference(NewDesk(newFake(t))))
}

func reference(d *Desk) string {
	var b strings.Builder
	b.WriteString(`# Management reference

Every [management](management.md) entity has an identity and supports query and read. This page lists run-time attributes; see the
[configuration reference](configuration-reference.md) for settings.

| type | other operations |
| --- | --- |
`)
	var kinds []*kind
	for _, k := range d.kinds {
		if k.schema.Kind == schema.Abstract || k.schema.Kind == schema.Nested || k.name() == "dummy" || d.vacant(k) {
			continue
		}
		kinds = append(kinds, k)
		var can []string
		for _, o := range []string{"CREATE", "UPDATE", "DELETE"} {
			if k.takes(o) {
				can = append(can, strings.ToLower(o))
			}
		}
		if len(can) == 0 {
			can = []string{"–"}
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", k.name(), strings.Join(can, ", "))
	}
	b.WriteString("\nAttributes that sluice does not measure are null or absent.\n")
	for _, k := range kinds {
		var rows strings.Builder
		var others []string
		for _, name := range k.columns {
			if a := k.schema.Attribute(name); a == nil || a.Settable() || name == "identity" {
				continue
			} else if a.Doc == "" {
				others = append(others, "`"+name+"`")
			} else {
				fmt.Fprintf(&rows, "| `%s` | %s |\n", name, strings.ReplaceAll(a.Doc, "|", `\|`))
			}
		}
		if rows.Len()+len(others) == 0 {
			continue
		}
		fmt.Fprintf(&b, "\n## %s\n", k.name())
		if k.schema.Doc != "" {
			fmt.Fprintf(&b, "\n%s\n", k.schema.Doc)
		}
		if rows.Len() > 0 {
			fmt.Fprintf(&b, "\n| attribute | meaning |\n| --- | --- |\n%s", &rows)
		}
		if len(others) > 0 {
			fmt.Fprintf(&b, "\nOther attributes: %s\n", strings.Join(others, ", "))
		}
	}
	return b.String()
}

// vacant tells whether a router never has entities of a kind.
func (d *Desk) vacant(k *kind) bool {
	return k.row == nil || k.schema.Support == schema.Never && k != d.self
}
