package compat

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/tests/api"
)

var update = flag.Bool("update", false, "rewrite tests/api/released.txt from the newest release")

// The list that "make test" relies on must be that of the newest release, so that no addition can hide in it.
func TestReleasedNames(t *testing.T) {
	t.Parallel()
	const path = "../api/released.txt"
	newest := releases[len(releases)-1].version(t)
	names, err := api.Names(os.DirFS(newest.source))
	must(t, err)
	if *update {
		must(t, os.WriteFile(path, []byte(strings.Join(names, "\n")+"\n"), 0o644))
	}
	listed, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(names, strings.Fields(string(listed))); diff != "" {
		t.Errorf("tests/api/released.txt differs from release %s; new names belong in additions.txt:\n%s", newest.name, diff)
	}
}

var buildAPIDiff = sync.OnceValues(func() (string, error) {
	path := filepath.Join(scratch, "apidiff")
	_, err := tool("apidiff", "go", "build", "-o", path, "golang.org/x/exp/cmd/apidiff")
	return path, err
})

func TestGoAPI(t *testing.T) {
	eachRelease(t, anyRelease, func(t *testing.T, old, current version) {
		dir := t.TempDir()
		apidiff, err := buildAPIDiff()
		must(t, err)
		for _, v := range []version{old, current} {
			_, err := tool(v.source, apidiff, "-m", "-w", filepath.Join(dir, v.name), "sluice")
			must(t, err)
		}
		report, err := tool(".", apidiff, "-m", "-incompatible", filepath.Join(dir, old.name), filepath.Join(dir, current.name))
		must(t, err)
		// No program can name an internal type, so it may move. TestReachableMembers compares its members.
		d := diffTypes(old.publicPackages(t), current.publicPackages(t))
		for line := range strings.Lines(report) {
			if !d.onlyMoves(strings.TrimSpace(line)) {
				t.Errorf("incompatible change since %s; keep the old declaration in deprecated.go:\n%s", old.name, line)
			}
		}
	})
}

// Some JSON keys appear only in rare situations, so the declared ones are compared as well as the observed ones.
// Occurrences are numbered, since several types may declare the same key.
func TestDeclaredJSONKeys(t *testing.T) {
	eachRelease(t, anyRelease, func(t *testing.T, old, current version) {
		tag := regexp.MustCompile(`json:"(\w+)`)
		compare(t, old, current, 40, func(v version, f features) {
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
	})
}

// The metrics reference is generated from the code, and includes those that a healthy router does not export.
func TestDeclaredMetrics(t *testing.T) {
	eachRelease(t, anyRelease, func(t *testing.T, old, current version) {
		row := regexp.MustCompile("(?m)^\\| `(\\w+_\\w+)` \\|([^|]*)\\|")
		compare(t, old, current, 50, func(v version, f features) {
			data, err := os.ReadFile(filepath.Join(v.source, "deploy/guide/metrics.md"))
			must(t, err)
			for _, m := range row.FindAllStringSubmatch(string(data), -1) {
				f["metric "+m[1]] = true
				for _, label := range strings.Fields(m[2]) {
					f["metric "+m[1]+" label "+strings.Trim(label, "`,")] = true
				}
			}
		})
	})
}
