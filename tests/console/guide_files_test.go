package console

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/deploy"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
)

func TestGuidePictures(t *testing.T) {
	inBothLayouts(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))), func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("No problems found")
		seen := 0
		for _, c := range deploy.Chapters() {
			var captions []string
			for line := range strings.Lines(c.Text) {
				if rest, ok := strings.CutPrefix(line, "!["); ok {
					caption, _, _ := strings.Cut(rest, "](")
					captions = append(captions, caption)
				}
			}
			if len(captions) == 0 {
				continue
			}
			seen += len(captions)
			openView(b, "guide/"+c.Name)
			b.WaitFor(captions...)
			const shown = "[...document.images].filter((i) => i.complete && i.naturalWidth && i.width > 300 && i.x + i.width <= innerWidth).length"
			waitValue(t, b, shown, len(captions))
			execute(b, "document.images[0].scrollIntoView({ block: 'center' })")
			b.Picture("picture-" + c.Name + "-" + layout)
		}
		if seen == 0 {
			t.Error("the guide has no pictures")
		}
	})
}

func TestGuideLinksToFiles(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	for chapter, name := range map[string]string{"monitoring": "alerts.yaml", "recipe-work-queue": "examples/work-queue/worker.py"} {
		openView(b, "guide/"+chapter)
		url := browser.Evaluate[string](b, `document.querySelector('.guide a[target=_blank][href$="`+name+`"]').href`)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		rig.Must(t, err)
		answer, err := http.DefaultClient.Do(request)
		rig.Must(t, err)
		got, err := io.ReadAll(answer.Body)
		rig.Must(t, err)
		rig.Must(t, answer.Body.Close())
		want, err := os.ReadFile(filepath.Join(harness.Root(), "deploy", name))
		rig.Must(t, err)
		if string(got) != string(want) {
			t.Errorf("%s has\n%s", url, got)
		}
	}
}

func TestGuideResultsHaveNoMarkdown(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	inBothLayouts(t, page(r), func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("No problems found")
		for _, query := range []string{"stuck receiver", "does not settle", "cannot be reached", "sluice stat"} {
			openView(b, "guide")
			replaceSearch(b, query)
			waitValue(t, b, "document.querySelectorAll('.results li').length", strings.Count(deploy.Search(query), "- **["))
			if text := b.Text(); strings.Contains(text, "`") || strings.Contains(text, "**") {
				t.Errorf("%s finds\n%s", query, text)
			}
			b.Picture("results-" + layout)
			openView(b, "log")
		}
	})
}
