package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// oldAutoLinks writes a configuration with two deprecated names in each of n sections.
func oldAutoLinks(t testing.TB, n int) string {
	var text []byte
	for i := range n {
		text = fmt.Appendf(text, "autoLink {\n  addr: q%d\n  dir: in\n  containerId: b\n}\n", i)
	}
	path := filepath.Join(t.TempDir(), "qdrouterd.conf")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestManyEditsKeepTheirPlaces(t *testing.T) {
	p, err := New(oldAutoLinks(t, 100), "")
	if err != nil {
		t.Fatal(err)
	}
	var want []byte
	for i := range 100 {
		want = fmt.Appendf(want, "autoLink {\n  # sluice: addr has a new name: address\n  address: q%d\n"+
			"  # sluice: dir has a new name: direction\n  direction: in\n  containerId: b\n}\n", i)
	}
	if _, got, _ := strings.Cut(p.Text, "\n"); got != string(want) {
		t.Errorf("got:\n%s", got)
	}
}

func BenchmarkOldAutoLinks(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		b.Run(fmt.Sprint("sections=", n), func(b *testing.B) {
			path := oldAutoLinks(b, n)
			for b.Loop() {
				if _, err := New(path, ""); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
