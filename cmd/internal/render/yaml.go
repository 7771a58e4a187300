package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// YAML converts JSON to block-style YAML and keeps the order of keys. YAML 1.1 and 1.2 read the result as the same values.
// The converter of goccy/go-yaml is not used, because it writes control characters unescaped, and leaves strings such as 1e3
// unquoted.
func YAML(data []byte) ([]byte, error) {
	w := yamlWriter{in: json.NewDecoder(bytes.NewReader(data))}
	w.in.UseNumber()
	err := w.value("", false)
	return w.Bytes(), err
}

type yamlWriter struct {
	bytes.Buffer
	in *json.Decoder
}

// maxImplicitKey is below YAML's limit of 1024 characters for a key without "?".
const maxImplicitKey = 1000

// value writes the next value, after "key:", after "- " or at the start.
func (w *yamlWriter) value(indent string, afterKey bool) error {
	t, err := w.in.Token()
	if err != nil {
		return err
	}
	bracket, collection := t.(json.Delim)
	if !collection || !w.in.More() {
		if afterKey {
			w.WriteByte(' ')
		}
		w.WriteString(scalar(t) + "\n")
	}
	if !collection {
		return nil
	}
	lead := ""
	if afterKey {
		if bracket == '{' {
			indent += "  "
		}
		lead = "\n" + indent
	}
	for ; w.in.More(); lead = indent {
		w.WriteString(lead)
		if err := w.entry(bracket, indent); err != nil {
			return err
		}
	}
	_, err = w.in.Token()
	return err
}

func (w *yamlWriter) entry(bracket json.Delim, indent string) error {
	if bracket == '[' {
		w.WriteString("- ")
		return w.value(indent+"  ", false)
	}
	t, err := w.in.Token()
	if err != nil {
		return err
	}
	key := scalar(t)
	if len(key) > maxImplicitKey {
		key = "? " + key + "\n" + indent
	}
	w.WriteString(key + ":")
	return w.value(indent, true)
}

var (
	plainStart = regexp.MustCompile(`^([\pL/$]|(\d+\.){3}\d|[\da-f]{8}-[\da-f]{4}-)`) // also IPv4 addresses and UUIDs
	notPlain   = regexp.MustCompile(`(?i)^(y|n|yes|no|on|off|true|false|null)$|: |#|<<|[: ]$`)
)

func scalar(t json.Token) string {
	switch v := t.(type) {
	case nil:
		return "null"
	case json.Delim:
		if v == '[' {
			return "[]"
		}
		return "{}"
	case json.Number:
		if !strings.Contains(string(v), ".") { // YAML 1.1 reads 1e+21 as text
			return strings.Replace(string(v), "e", ".0e", 1)
		}
	case string:
		if !plainStart.MatchString(v) || notPlain.MatchString(v) || Line(v) != v {
			return strconv.Quote(v) // Go's escapes are a subset of YAML's
		}
	}
	return fmt.Sprint(t)
}
