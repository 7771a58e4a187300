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
		"Every [management](management.md) entity has a `type` and an `identity`, and supports query and read. These are the\n" +
		"run-time attributes; the [configuration reference](configuration-reference.md) has the settings. To see what one means, run\n" +
		"`sluice explain router.link.capacity`. Attributes that sluice does not measure are null or absent.\n\n" +
		"| type | other operations | attributes |\n| --- | --- | --- |\n")
	for _, k := range d.kinds {
		if k.schema.Kind == schema.Abstract || k.schema.Kind == schema.Nested || k.name() == "dummy" || d.vacant(k) {
			continue
		}
		var can, names []string
		for _, o := range []string{"CREATE", "UPDATE", "DELETE"} {
			if k.takes(o) {
				can = append(can, strings.ToLower(o))
			}
		}
		for _, name := range k.columns {
			if a := k.schema.Attribute(name); a != nil && !a.Settable() && name != "identity" && name != "type" {
				names = append(names, name)
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", k.name(), strings.Join(can, ", "), strings.Join(names, ", "))
	}
	return b.String()
}

// vacant tells whether a router never has entities of a kind.
func (d *Desk) vacant(k *kind) bool {
	return k.row == nil || k.schema.Support == schema.Never && k != d.self
}
