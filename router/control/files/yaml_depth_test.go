package files

import (
	"strings"
	"testing"
)

func TestYAMLMayNestUpToTheLimit(t *testing.T) {
	for depth, want := range map[int]bool{MaxDepth: true, MaxDepth + 1: false} {
		for _, text := range []string{strings.Repeat("[", depth) + strings.Repeat("]", depth), strings.Repeat("- ", depth) + "a"} {
			if _, err := ParseYAML(text); (err == nil) != want {
				t.Errorf("%s: got %v", text, err)
			}
		}
	}
}
