package messagecmd

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// literal formats a value so that its type is visible, as far as the type matters to a selector. A string is quoted only if
// it could be mistaken for another type.
func literal(v any) string {
	if s, is := v.(string); is && !resemblesLiteral(s) {
		return s
	}
	return element(v)
}

func resemblesLiteral(s string) bool {
	_, err := strconv.ParseFloat(s, 64)
	return err == nil || s == "" || slices.Contains([]string{"true", "false", "null"}, s) || strings.ContainsAny(s[:1], `"[{`)
}

// element is like literal, but quotes every string. It formats the elements of lists and maps.
func element(v any) string {
	var parts []string
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(v)
	case float32, float64:
		if s := plainText(v); !strings.ContainsAny(s, ".eIN") {
			return s + ".0"
		}
	case time.Time:
		return v.UTC().Format(time.RFC3339Nano)
	case []any:
		for _, item := range v {
			parts = append(parts, element(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[any]any:
		return element(byName(v))
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, key+": "+element(v[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return plainText(v)
}

// byName returns a map with its keys as text.
func byName[M ~map[any]any](m M) map[string]any {
	named := make(map[string]any, len(m))
	for key, v := range m {
		named[plainText(key)] = v
	}
	return named
}
