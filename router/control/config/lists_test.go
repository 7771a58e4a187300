package config

import (
	"slices"
	"strings"
	"testing"
)

// No item of a list is dropped, in any attribute that takes one.
func TestListItemsMustBeText(t *testing.T) {
	const autoLink = "autoLink: {address: a, containerId: b, direction: in,\ncapabilities: [b, ITEM]}"
	texts := map[string]string{"capabilities": autoLink}
	for _, name := range strings.Fields("users remoteHosts sources targets sourcePattern targetPattern") {
		texts[name] = "vhost: {hostname: h, groups: {g: {\n" + name + ": [b, ITEM]}}}"
	}
	for item, want := range map[string]string{"[x, y]": "a list; write its items", "{x: y}": "a map; put it in quotes", "null": "null; remove it"} {
		for name, text := range texts {
			_, problems := LoadText("x.yaml", strings.Replace(text, "ITEM", item, 1), Options{})
			if !slices.ContainsFunc(problems, func(p Problem) bool {
				return !p.Warning && p.Pos.Line == 2 && strings.HasPrefix(p.Text, "item 2 of "+name+" must be text, but is "+want)
			}) {
				t.Errorf("%s in %s: %v", item, name, problems)
			}
		}
		if conf, problems := ConfText("x.yaml", strings.Replace(autoLink, "ITEM", item, 1)); problems == nil {
			t.Errorf("%s is converted to %s", item, conf)
		}
	}
	const want = "item 1 of users must be text, but is a list"
	for file, text := range map[string]string{
		"alias.yaml": "vhost: {hostname: h, groups: {a: {users: &some [x, y]}, g: {users: [*some, bob]}}}",
		"x.json":     `{"vhost": {"hostname": "h", "groups": {"g": {"users": [["x"], "bob"]}}}}`,
		"x.conf":     "vhost {\nhostname: h\ngroups: {\"g\": {\"users\": [[\"x\"], \"bob\"]}}\n}\n",
	} {
		if got := mistakesOf(file, text); !strings.Contains(got, want) {
			t.Errorf("%s: %s", file, got)
		}
	}
	groups := map[string]any{"g": map[string]any{"users": []any{[]any{"x"}, "bob"}}}
	if _, problems := LoadValues([]Section{{"vhost", map[string]any{"hostname": "h", "groups": groups}}}, Options{}); !strings.Contains(problems.Error(), want) {
		t.Errorf("values: %v", problems)
	}
}
