package config

import (
	"strings"
	"testing"
)

func TestEveryYAMLDocumentIsRead(t *testing.T) {
	gaps := []string{"---\n", "--- # comment\n", "---\n\n# comment\n", "--- \n", "---\t\n", "...\n", "... # end\n", "--- ~\n", "---\n{}\n", "...\n%YAML 1.2\n---\n", "\ufeff---\n"}
	for _, first := range []string{"", "router: {id: A}\n", "router:\n  id: A\n", "router:\n  id: |\n    A\n", "router:\n"} {
		for _, a := range gaps {
			for _, b := range gaps {
				for _, newline := range []string{"\n", "\r\n"} {
					head := first + a + b + "---\n"
					text := strings.ReplaceAll(head+"listener: {host: 127.0.0.1}\n"+b+a, "\n", newline)
					c, problems := LoadText("x.yaml", text, Options{})
					if c == nil || len(c.Listeners) != 1 {
						t.Fatalf("%q: the listener was not read: %v", text, problems)
					}
					if got, want := c.Listeners[0].Pos.Line, strings.Count(head, "\n")+1; got != want {
						t.Fatalf("%q: line %d, want %d", text, got, want)
					}
				}
			}
		}
	}
}

func TestMistakeAfterEmptyYAMLDocument(t *testing.T) {
	for _, mistake := range []string{"polcy: {}", "policy: {", "text", "%policy: {}"} {
		c, problems := LoadText("x.yaml", "router: {id: A}\n---\n---\n"+mistake+"\n", Options{})
		if c != nil || problems[0].Pos.Line != 4 {
			t.Errorf("%q: got %v, want a mistake on line 4", mistake, problems)
		}
	}
}
