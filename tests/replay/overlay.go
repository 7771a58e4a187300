package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// An overlay is a set of changed and added source files.
type overlay struct {
	files map[string]string // contents by path
	err   error             // of the first edit that failed
}

// write stores the files in dir, and returns the argument for -overlay.
func (o *overlay) write(dir string) (index string, err error) {
	if o.err != nil {
		return "", o.err
	}
	replace := map[string]string{}
	for path, text := range o.files {
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), ".txt"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	encoded, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	index = filepath.Join(dir, "overlay.json")
	return index, os.WriteFile(index, encoded, 0o600)
}

// A tree is a directory of sources whose changes go into an overlay.
type tree struct {
	*overlay
	root string
}

// edit replaces every match of a pattern in the files that match a glob, except test files. It records an error if there is
// no match.
func (t tree) edit(glob, pattern, with string) {
	re, found := regexp.MustCompile("(?m)"+pattern), false
	paths, _ := filepath.Glob(filepath.Join(t.root, glob))
	for _, path := range paths {
		text, edited := t.files[path]
		if !edited {
			b, err := os.ReadFile(path)
			text, t.err = string(b), cmp.Or(t.err, err)
		}
		if !strings.HasSuffix(path, "_test.go") && re.MatchString(text) {
			t.files[path], found = re.ReplaceAllString(text, with), true
		}
	}
	if !found {
		t.err = cmp.Or(t.err, fmt.Errorf("%s does not contain %q", glob, pattern))
	}
}

// first puts a statement at the beginning of a function.
func (t tree) first(file, function, statement string) {
	t.edit(file, `^func (\(.*\) )?`+function+`\(.*\{$`, "$0 "+statement)
}

func (t tree) add(dir, text string) { t.files[filepath.Join(t.root, dir, "seeded.go")] = text }

// link adds a file to the package in dir that declares a function of the runtime with go:linkname.
func (t tree) link(dir, name, signature string) {
	t.add(dir, "package "+filepath.Base(dir)+"\nimport _ \"unsafe\"\n//go:noescape\n//go:linkname "+name+" runtime."+name+"\nfunc "+name+signature+"\n")
}

func (t tree) imports(file, spec string) { t.edit(file, `^package \w+$`, "$0; import "+spec) }
