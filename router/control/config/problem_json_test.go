package config

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestJSONSaysWhatIsExpected(t *testing.T) {
	for text, want := range map[string]string{
		"listener: {prot: 1}":     "port",
		"listener: {mode: edge}":  "router",
		"listner: {}":             "listener",
		"router: {mode: inside}":  "interior",
		"log: {module: NONSENSE}": "SERVER",
	} {
		_, problems := LoadText("x.yaml", text, Options{})
		data, err := json.Marshal(problems)
		if err != nil {
			t.Fatal(err)
		}
		var got []struct{ Expected string }
		if err := json.Unmarshal(data, &got); err != nil || len(got) == 0 || !strings.Contains(got[0].Expected, want) {
			t.Errorf("%s: %s (%v), want %q in expected", text, data, err, want)
		}
	}
}
