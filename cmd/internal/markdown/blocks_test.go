package markdown

import "testing"

func TestLinesThatContinueAParagraph(t *testing.T) {
	for line, want := range map[string]bool{"text": true, "": false, "- item": false, "```": false, "| cell |": false, "# title": false} {
		if got := continues(line); got != want {
			t.Errorf("%q: got %v", line, got)
		}
	}
}

func TestBlockAtTheEndOfTheText(t *testing.T) {
	for text, want := range map[string]string{"```\ncode": "    " + cyan + "code" + plain + "\n", "<!-- comment -->": ""} {
		if got := Render(text, 80); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
