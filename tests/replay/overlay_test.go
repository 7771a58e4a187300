package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEditsDoNotApplyInPart(t *testing.T) {
	for name, c := range map[string]struct{ second, wantError string }{
		"every use is edited":    {"hash(seed)\n// old(seed)\n", ""},
		"a file has no match":    {"other()\n", `b.go does not contain "hash"`},
		"a file has another use": {"hash(seed)\ninlined(seed)\n", `b.go:2: no edit has put "seeded" into this line`},
	} {
		t.Run(name, func(t *testing.T) {
			sources := tree{&overlay{files: map[string]string{}}, t.TempDir()}
			for file, text := range map[string]string{"a.go": "hash(seed)\n", "a_test.go": "other(seed)\n", "b.go": c.second} {
				if err := os.WriteFile(filepath.Join(sources.root, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			sources.edit("*.go", "hash", "seeded")
			sources.require("*.go", `\(seed\)`, "seeded")
			got := ""
			if _, err := sources.write(t.TempDir()); err != nil {
				got = strings.TrimPrefix(err.Error(), sources.root+string(filepath.Separator))
			}
			if got != c.wantError {
				t.Errorf("got the error %q, want %q", got, c.wantError)
			}
		})
	}
}
