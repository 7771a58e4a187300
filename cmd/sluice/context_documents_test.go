package main

import (
	"strings"
	"testing"
)

func TestContextsFileIsReadWhole(t *testing.T) {
	var s contexts
	noError(t, s.decode("---\n# empty\n---\ncurrent: b\ncontexts:\n  a: &a {user: alice}\n  b: *a\n---\n"))
	if s.Contexts[s.Current]["user"] != "alice" {
		t.Errorf("got %+v", s)
	}
	if err := s.decode("contexts: {}\n---\n---\ncurrent: a\n"); err == nil || !strings.Contains(err.Error(), "line 4") {
		t.Errorf("second document: %v", err)
	}
}
