package management

import (
	"encoding/json"
	"strings"
	"testing"
)

var jsonInputs = map[string]string{
	"\ufeff{\r\u00a0\"a\":\u00a0\"\\\"\u00a0\"}": "{\"a\":\"\\\"\u00a0\"}",
	"\xff\xfe[\x001\x00]\x00":                    "[1]",
	`[{"a":"a"},{"a":{"a":1}}]`:                  `[{"a":"a"},{"a":{"a":1}}]`,
	`{"a":1,"a" :2}`:                             "given twice, again at byte 8",
	"\"gr\xf6\xdfe\"":                            "Latin-1",
	strings.Repeat("[", 65):                      "nested more than 64",
}

func TestJSONAsSaved(t *testing.T) {
	for text, want := range jsonInputs {
		v, err := JSON(strings.NewReader(text))
		if got, _ := json.Marshal(v); string(got) != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
}

func FuzzJSONInput(f *testing.F) {
	for text := range jsonInputs {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		v, err := JSON(strings.NewReader(text))
		if _, bad := json.Marshal(v); bad != nil || err != nil && v != nil {
			t.Fatal(v, err, bad)
		}
	})
}
