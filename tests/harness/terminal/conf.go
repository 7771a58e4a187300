package terminal

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// Conf converts a YAML example of the guide to the .conf syntax, in which tests can append it to their own sections.
// Each key of the example must have a list of sections, or a single one. The order is kept.
func Conf(t testing.TB, example string) string {
	t.Helper()
	var document yaml.MapSlice
	if err := yaml.UnmarshalWithOptions([]byte(example), &document, yaml.UseOrderedMap()); err != nil {
		t.Fatalf("%v in\n%s", err, example)
	}
	var b strings.Builder
	for _, kind := range document {
		sections, isList := kind.Value.([]any)
		if !isList {
			sections = []any{kind.Value}
		}
		for _, section := range sections {
			attributes, ok := section.(yaml.MapSlice)
			if !ok {
				t.Fatalf("%v is not a section in\n%s", kind.Key, example)
			}
			fmt.Fprintf(&b, "%v {\n", kind.Key)
			for _, a := range attributes {
				fmt.Fprintf(&b, "    %v: %s\n", a.Key, confValue(t, a.Value))
			}
			b.WriteString("}\n")
		}
	}
	return b.String()
}

// confValue writes maps and lists as JSON, and other values without quotes.
func confValue(t testing.TB, value any) string {
	t.Helper()
	switch value.(type) {
	case yaml.MapSlice, []any:
		text, err := yaml.MarshalWithOptions(value, yaml.JSON())
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(text))
	}
	return fmt.Sprint(value)
}
