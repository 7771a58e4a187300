package meshcmd

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sluice/router/control/auth"
	"sluice/router/control/config"
)

// A valueChange is an attribute whose value differs between two versions of the configuration. Old or New is empty if that
// version does not set the attribute.
type valueChange struct {
	Attribute string `json:"attribute"`
	Old       string `json:"old,omitempty"`
	New       string `json:"new,omitempty"`
}

// addValues adds the old and new attribute values to the lines of the routers' preview. It takes them from the two versions
// of the mesh configuration, whose settings include no passwords or keys. The output therefore shows nothing from a site's
// own files.
func (r *publishReport) addValues(current, next *config.Mesh) {
	lines := map[string]*meshChange{} // the first line about each entity
	for i, c := range slices.Backward(r.Changes) {
		if strings.ContainsAny(c.Sign, "+-~") {
			lines[c.What] = &r.Changes[i]
		}
		r.Changes[i].What, r.Changes[i].Text = auth.RedactURLs(c.What), auth.RedactURLs(c.Text)
	}
	before := current.Settings()
	after := next.Settings()
	for what := range lines {
		for _, v := range changedValues(before[what], after[what]) {
			line := lines[what]
			if m := groupAttribute.FindStringSubmatch(v.Attribute); m != nil {
				if group := lines["group "+m[1]+" of "+what]; group != nil {
					line = group
					v.Attribute = m[2]
				}
			}
			line.Values = append(line.Values, v)
		}
	}
}

var groupAttribute = regexp.MustCompile(`^groups\.(.*)\.(\w+)$`)

func changedValues(before, after map[string]string) (changes []valueChange) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if before[name] != after[name] {
			changes = append(changes, valueChange{name, auth.RedactURLs(before[name]), auth.RedactURLs(after[name])})
		}
	}
	return changes
}

// text formats the change for printing below a preview line that has the given sign.
func (v valueChange) text(sign string) string {
	if (sign == "+" && v.Old == "") || (sign == "-" && v.New == "") {
		return v.Attribute + ": " + v.Old + v.New
	}
	old := withoutCommonItems(v.Old, v.New)
	now := withoutCommonItems(v.New, v.Old)
	return v.Attribute + ": " + cmp.Or(old, "(not set)") + " -> " + cmp.Or(now, "(not set)")
}

// withoutCommonItems shortens a comma-separated list that shares more than maxNamed items with other. It replaces the shared
// items with their count, so that the difference stands out.
func withoutCommonItems(list, other string) string {
	inOther := map[string]bool{}
	for item := range strings.SplitSeq(other, ",") {
		inOther[strings.TrimSpace(item)] = true
	}
	var own []string
	common := 0
	for item := range strings.SplitSeq(list, ",") {
		item = strings.TrimSpace(item)
		if inOther[item] {
			common++
		} else {
			own = append(own, item)
		}
	}
	if common <= maxNamed {
		return list
	}
	return strings.Join(append(own, fmt.Sprintf("(%d unchanged)", common)), ", ")
}
