package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/deploy/guidetest"
)

// listing matches a link to an example's file at the end of a paragraph, and the code block that follows it.
var listing = regexp.MustCompile("(?ms)(\\]\\(\\.\\./(examples/[^)]+)\\):\n\n```\\w+\n).*?^```$")

// The listings of a recipe are generated from its files, and the index of the examples leads to it.
func TestRecipeListings(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	recipes, err := filepath.Glob("guide/recipe-*.md")
	if err != nil || len(recipes) < 6 {
		t.Fatalf("%d recipes, %v", len(recipes), err)
	}
	for _, page := range recipes {
		name, text := filepath.Base(page), read(page)
		if !listing.MatchString(text) {
			t.Errorf("%s lists no file", name)
		}
		guidetest.Page(t, name, listing.ReplaceAllStringFunc(text, func(old string) string {
			m := listing.FindStringSubmatch(old)
			return m[1] + read(m[2]) + "```"
		}))
		if !strings.Contains(read("examples/README.md"), "](../guide/"+name+")") {
			t.Errorf("examples/README.md does not link to %s", name)
		}
	}
}
