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
	b.WriteString("# Management reference\n\n" +
		"Every [management](stat.md#management) entity has a `type` and an `identity`. This page lists the attributes that describe\n" +
		"a running router; the [configuration reference](configuration-reference.md) has the settings. To look one up in a terminal,\n" +
		"run `sluice explain router.link.capacity`. Attributes that sluice does not measure are null or absent.\n")
	for _, k := range d.kinds {
		if k.schema.Kind == schema.Abstract || k.schema.Kind == schema.Nested || k.name() == "dummy" || d.vacant(k) {
			continue
		}
		can := []string{"query", "read"}
		for _, o := range []string{"CREATE", "UPDATE", "DELETE"} {
			if k.takes(o) {
				can = append(can, strings.ToLower(o))
			}
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\nOperations: %s.\n", k.name(), k.schema.Doc, strings.Join(can, ", "))
		head := "\n| attribute | meaning |\n| --- | --- |\n"
		var undocumented []string
		for _, name := range k.columns {
			if a := k.schema.Attribute(name); a != nil && !a.Settable() && name != "identity" && name != "type" {
				if a.Doc == "" {
					undocumented = append(undocumented, "`"+name+"`")
					continue
				}
				fmt.Fprintf(&b, "%s| `%s` | %s |\n", head, name, strings.ReplaceAll(a.Doc, "|", `\|`))
				head = ""
			}
		}
		if undocumented != nil {
			fmt.Fprintf(&b, "\nThese attributes exist for compatibility with Qpid Dispatch: %s.\n", strings.Join(undocumented, ", "))
		}
	}
	return b.String()
}

// vacant tells whether a router never has entities of a kind.
func (d *Desk) vacant(k *kind) bool {
	return k.row == nil || k.schema.Support == schema.Never && k != d.self
}
