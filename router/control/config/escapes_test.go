package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackslashEscapesAreWarnedOf(t *testing.T) {
	const conf, yaml = "address {\n  prefix: a\n  name: %s\n}\n", "address: {prefix: é, name: %s}\n"
	const json = `[["address", {"prefix": "a", "name": %s}]]`
	for _, c := range []struct {
		file, format, value, want string
		warnings                  int
	}{
		{"a.conf", conf, `"CORP\tom"`, "CORP\tom", 1},
		{"a.conf", conf, `CORP\nick\rob`, "CORP\nick\rob", 1},
		{"a.conf", conf, `"CORP\\tom"`, `CORP\tom`, 0},
		{"a.conf", conf, `a\\b\u0009`, "a\\b\t", 0},
		{"a.conf", conf, Quote("a\t\n\"b"), "a\t\n\"b", 0},
		{"a.json", json, `"CORP\"\bob"`, "CORP\"\bob", 1},
		{"a.json", json, `"CORP\\bob"`, `CORP\bob`, 0},
		{"a.yaml", yaml, `"CORP\ann"`, "CORP\ann", 1},
		{"a.yaml", yaml, `&x "CORP\tom"`, "CORP\tom", 1},
		{"a.yaml", yaml, `'CORP\tom'`, `CORP\tom`, 0},
		{"a.yaml", yaml, `CORP\tom`, `CORP\tom`, 0},
		{"a.yaml", yaml + `# \t`, `"a\u0009"`, "a\t", 0},
		{"a.yaml", yaml, `"CORP\xray"`, "CORPЪy", 1},
		{"a.yaml", yaml, `'CORP\xray'`, `CORP\xray`, 0},
		{"a.yaml", yaml, `"\\u\x41\u00e9\U00000042\uD83D\ude00\U0001F600"`, `\uAéB😀😀`, 0},
		{"a.json", json, `"a\ud800"`, "a\ufffd", 1},
	} {
		got, problems := LoadAs(c.file, fmt.Sprintf(c.format, c.value), Options{})
		if got == nil {
			t.Fatalf("%s in %s: %v", c.value, c.file, problems)
		}
		warnings := fmt.Sprint(got.Warnings)
		if got.Addresses[0].Name != c.want || strings.Count(warnings, "begins an escape") != c.warnings || strings.Contains(warnings, "CORP") {
			t.Errorf("%s in %s is %q, with the warnings %s", c.value, c.file, got.Addresses[0].Name, warnings)
		}
	}
}

// The key text of "sluice mesh show" has line ends before letters. A backslash in a section is still warned of.
func TestShownTextHasNoMisusedBackslash(t *testing.T) {
	const shown = `{"version": 1, "text": "address {\n}\naddress {\n}\n", "configuration": [{"address": {"prefix": "a", "name": %s}}]}`
	for _, file := range []string{"shown.json", "shown.yaml"} {
		for name, want := range map[string]int{`"tom"`: 0, `"CORP\tom"`: 1} {
			path := filepath.Join(t.TempDir(), file)
			if err := os.WriteFile(path, fmt.Appendf(nil, shown, name), 0o600); err != nil {
				t.Fatal(err)
			}
			m, _, problems := LoadMesh(path, nil)
			if m == nil || strings.Count(fmt.Sprint(problems), "begins an escape") != want {
				t.Errorf("%s with the name %s: %v", file, name, problems)
			}
		}
	}
}
