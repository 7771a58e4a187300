package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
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

// A queue with retrySeconds gives up the dead letters that its reader keeps releasing, so no file that users copy may set it.
func TestDeadLetterQueuesHaveNoRetryPeriod(t *testing.T) {
	texts := pages(t)
	examples, _ := filepath.Glob("examples/*/*.yaml")
	confs, _ := filepath.Glob("examples/*.conf")
	for _, file := range slices.Concat(examples, confs, []string{"../cmd/internal/meshcmd/mesh.yaml"}) {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		texts[file] = string(data)
	}
	deadLetters, queues := regexp.MustCompile(`deadLetterAddress: (\w+)`), 0
	for file, text := range texts {
		for _, m := range deadLetters.FindAllStringSubmatch(text, -1) {
			section := regexp.MustCompile(`prefix: ` + m[1] + `\b(?:[^}\n]|\n +\w)*`).FindString(text)
			queues += min(len(section), 1)
			if strings.Contains(section, "retrySeconds") {
				t.Errorf("%s: %s", file, section)
			}
		}
	}
	if queues < 5 {
		t.Errorf("found only %d dead-letter queues", queues)
	}
}
