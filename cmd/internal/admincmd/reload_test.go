package admincmd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDetailsOfAnotherReloadAreIgnored(t *testing.T) {
	path := filepath.Join(t.TempDir(), detailsFile)
	if err := os.WriteFile(path, []byte(`{"id": "this", "failed": ["a"], "problems": ["b"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]int{"this": 1, "another": 0} {
		r := reloadReport{Problems: make([]reloadProblem, 1)}
		r.addDetails(path, id)
		if len(r.Failed) != want {
			t.Errorf("%s: got %+v", id, r)
		}
	}
}
