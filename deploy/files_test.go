package deploy

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The console can show exactly the pictures and files that the guide links to, except the source code.
func TestFilesAreThoseOfTheGuide(t *testing.T) {
	target := regexp.MustCompile(`\]\(((?:pictures|\.\.)/[^)#]*)`)
	linked := map[string]bool{}
	for _, c := range append(Chapters(), Chapter{Text: Guide("README")}) {
		for _, m := range target.FindAllStringSubmatch(c.Text, -1) {
			if !strings.HasPrefix(m[1], "../../") {
				linked[path.Join("guide", m[1])] = true
			}
		}
	}
	size := 0
	err := fs.WalkDir(Files(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if !linked[name] {
			t.Errorf("the guide does not link to %s; remove it from guide.go", name)
		}
		delete(linked, name)
		data, err := fs.ReadFile(Files(), name)
		size += len(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(linked) > 0 {
		t.Errorf("the guide links to %q; embed them in guide.go", slices.Sorted(maps.Keys(linked)))
	}
	if size > 350_000 {
		t.Errorf("the files add %d bytes to the executable; reduce the colours of the screenshots", size)
	}
}
