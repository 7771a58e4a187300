package schema

import (
	"fmt"
	"strings"
	"testing"

	"sluice/deploy/guidetest"
)

// The guide has a reference of all settings, which is made of the tables.
func TestReference(t *testing.T) {
	guidetest.Page(t, "configuration-reference.md", reference())
}

func reference() string {
	var b strings.Builder
	b.WriteString(`# Configuration reference

Every section and setting of a [configuration file](configuration.md).

- Names follow Qpid Dispatch 1.19; † marks settings that only sluice has.
- Every section takes a unique name, by which others can refer to it.
- Settings of type bytes take a suffix: k, M, G, T (powers of 1000) or Ki, Mi, Gi, Ti (powers of 1024).
`)
	for _, e := range Entities() {
		name := e.FileName()
		if e.Name == "vhostUserGroupSettings" {
			name = "Vhost groups"
		} else if e.Kind != File {
			continue
		}
		if e.Support != Yes && e.Support != Own {
			continue
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| setting | type | default | meaning |\n| --- | --- | --- | --- |\n", name, e.Doc)
		var shared []string
		for _, a := range e.Attributes {
			if !a.Settable() || a.Doc == "" || a.Name == "name" && !a.Required {
				continue
			}
			if l := ByName("listener").Attribute(a.Name); e.Name == "connector" && l != nil && settingRow(l) == settingRow(a) {
				shared = append(shared, "`"+a.Name+"`")
			} else {
				b.WriteString(settingRow(a))
			}
		}
		if len(shared) > 0 {
			fmt.Fprintf(&b, "\nAs for a [listener](#listener): %s.\n", strings.Join(shared, ", "))
		}
	}
	return b.String()
}

func settingRow(a *Attribute) string {
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", a.Name, typeCell(a), defaultCell(a), strings.ReplaceAll(docCell(a), "|", `\|`))
}

func defaultCell(a *Attribute) string {
	switch {
	case a.Required && a.Entity != "vhostUserGroupSettings": // groups may leave everything out
		return "required"
	case a.Default == "":
		return "-"
	}
	return "`" + a.Default + "`"
}

func typeCell(a *Attribute) string {
	if a.Type == Enum {
		return strings.Join(a.Enum, ", ")
	}
	return string(a.Type)
}

func docCell(a *Attribute) string {
	doc := a.Doc
	switch a.Support {
	case Own:
		doc = "† " + doc
	case Later:
		doc = "*Not supported yet.* " + doc
	case Never:
		doc = "*No effect:* " + doc + "."
	case Mesh:
		doc += " Mesh only."
	}
	if len(a.OldNames) > 0 {
		doc += " Alias: " + strings.Join(a.OldNames, ", ") + "."
	}
	return doc
}
