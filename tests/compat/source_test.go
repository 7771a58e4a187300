package compat

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestGoAPI(t *testing.T) {
	old, current := versions(t)
	apidiff := filepath.Join(t.TempDir(), "apidiff")
	_, err := tool("apidiff", "go", "build", "-o", apidiff, "golang.org/x/exp/cmd/apidiff")
	must(t, err)
	for _, v := range []version{old, current} {
		_, err := tool(v.source, apidiff, "-m", "-w", v.source+".api", "sluice")
		must(t, err)
	}
	breaks, err := tool(".", apidiff, "-m", "-incompatible", old.source+".api", current.source+".api")
	must(t, err)
	if breaks != "" {
		t.Errorf("incompatible changes since %.7s; keep the old declarations in deprecated.go:\n%s", release, breaks)
	}
}

// Some JSON keys appear only in rare situations, so the declared ones are compared as well as the observed ones.
// Occurrences are numbered, since several types may declare the same key.
func TestDeclaredJSONKeys(t *testing.T) {
	tag := regexp.MustCompile(`json:"(\w+)`)
	compare(t, 40, func(v version, f features) {
		for _, dir := range []string{"cmd", "router/control/config"} {
			seen := map[string]int{}
			must(t, filepath.WalkDir(filepath.Join(v.source, dir), func(path string, _ fs.DirEntry, err error) error {
				if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
					return err
				}
				data, err := os.ReadFile(path)
				for _, m := range tag.FindAllStringSubmatch(string(data), -1) {
					seen[m[1]]++
					f[fmt.Sprintf("JSON key %q in %s, occurrence %d", m[1], dir, seen[m[1]])] = true
				}
				return err
			}))
		}
	})
}

// The metrics reference is generated from the code, and includes those that a healthy router does not export.
func TestDeclaredMetrics(t *testing.T) {
	row := regexp.MustCompile("(?m)^\\| `(\\w+_\\w+)` \\|([^|]*)\\|")
	compare(t, 50, func(v version, f features) {
		data, err := os.ReadFile(filepath.Join(v.source, "deploy/guide/metrics.md"))
		must(t, err)
		for _, m := range row.FindAllStringSubmatch(string(data), -1) {
			f["metric "+m[1]] = true
			for _, label := range strings.Fields(m[2]) {
				f["metric "+m[1]+" label "+strings.Trim(label, "`,")] = true
			}
		}
	})
}
