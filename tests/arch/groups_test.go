package arch

import (
	"slices"
	"testing"
)

// routerGroups are the folders of router/internal, from below.
var routerGroups = []string{"base", "addressing", "forwarding", "broker", "operations", "assembly"}

// routerGroup returns the index of the group that dir belongs to, or -1.
func routerGroup(dir string) int {
	return slices.IndexFunc(routerGroups, func(group string) bool { return under(dir, "router/internal/"+group) })
}

// A package of router/internal depends only on its own group and those below, even through public packages.
func TestRouterGroupsAreLayered(t *testing.T) {
	imports := importGraph{}
	for _, f := range load(t) {
		if under(f.dir, "router/internal") && routerGroup(f.dir) < 0 {
			t.Errorf("%s is in none of the groups %v", f.path, routerGroups)
		}
		if !f.test {
			imports.add(f)
		}
	}
	for dir, direct := range imports {
		if routerGroup(dir) < 0 {
			continue
		}
		for _, imported := range direct {
			above := slices.DeleteFunc(imports.closure([]string{imported}), func(other string) bool {
				return routerGroup(other) <= routerGroup(dir)
			})
			if len(above) > 0 {
				t.Errorf("%s imports %s, and so depends on a higher group: %v", dir, imported, above)
			}
		}
	}
}
