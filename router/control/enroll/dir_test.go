package enroll

import (
	"os"
	"testing"
)

func TestClaim_RemovesTemporaries(t *testing.T) {
	d := Dir(t.TempDir())
	kept := map[string]bool{".site.key.123": false, ".mesh.json.4": false, ".site.key.bak": true, ".notes.1": true}
	for name := range kept {
		check(os.WriteFile(d.Path(name), nil, fileMode))
	}
	check(initParis(d))
	for name, want := range kept {
		if d.Has(name) != want {
			t.Errorf("%s: want kept %v", name, want)
		}
	}
}
