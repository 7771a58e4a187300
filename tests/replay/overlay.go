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

func (o *overlay) fail(err error) { o.err = cmp.Or(o.err, err) }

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

// sources returns the current text of the files that match a glob, except test files, by path. It records an error if there
// is no such file.
func (t tree) sources(glob string) map[string]string {
	texts := map[string]string{}
	paths, _ := filepath.Glob(filepath.Join(t.root, glob))
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, edited := t.files[path]
		if !edited {
			b, err := os.ReadFile(path)
			t.fail(err)
			text = string(b)
		}
		texts[path] = text
	}
	if len(texts) == 0 {
		t.fail(fmt.Errorf("%s does not contain %s", t.root, glob))
	}
	return texts
}

// edit replaces every match of a pattern in the files that match a glob. It records an error unless each file has a match.
func (t tree) edit(glob, pattern, with string) {
	re := regexp.MustCompile("(?m)" + pattern)
	for path, text := range t.sources(glob) {
		if !re.MatchString(text) {
			t.fail(fmt.Errorf("%s does not contain %q", path, pattern))
		}
		t.files[path] = re.ReplaceAllString(text, with)
	}
}

// require records an error if a line of code matches a pattern but lacks the text that an edit should have put there.
func (t tree) require(glob, pattern, edited string) {
	re := regexp.MustCompile(pattern)
	for path, text := range t.sources(glob) {
		for i, line := range strings.Split(text, "\n") {
			code, _, _ := strings.Cut(line, "//")
			if re.MatchString(code) && !strings.Contains(code, edited) {
				t.fail(fmt.Errorf("%s:%d: no edit has put %q into this line", path, i+1, edited))
			}
		}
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
