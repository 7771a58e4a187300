package arch

import (
	"slices"
	"strings"
	"testing"
)

// routerLayers are the folders of router, from below.
var routerLayers = []string{"base", "listen", "address", "wire", "access", "forward", "spool", "broker", "peer", "control", "internal"}

// routerLayer returns the index of the layer that dir belongs to, or -1.
func routerLayer(dir string) int {
	return slices.IndexFunc(routerLayers, func(layer string) bool { return under(dir, "router/"+layer) })
}

// A package below router imports only from its own folder and those below it.
func TestRouterIsLayered(t *testing.T) {
	for _, f := range load(t) {
		if f.test || !strings.HasPrefix(f.dir, "router/") {
			continue
		}
		if routerLayer(f.dir) < 0 {
			t.Errorf("%s is in none of the layers %v", f.path, routerLayers)
		}
		for _, path := range f.imports {
			if routerLayer(strings.TrimPrefix(path, module)) > routerLayer(f.dir) {
				t.Errorf("%s imports %s, which is in a higher layer", f.path, path)
			}
		}
	}
}
