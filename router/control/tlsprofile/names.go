package tlsprofile

import (
	"encoding/json"
	"fmt"
	"strings"

	"sluice/router/control/files"
)

// parseNames parses uidNameMappingFile. It also returns the keys that have conflicting values, of
// which the last one counts.
func parseNames(path string, data []byte) (names map[string]string, conflicts []string, err error) {
	text, err := files.Decode(path, data)
	if err != nil {
		return nil, nil, err
	}
	if err := files.CheckUTF8(text); err != nil {
		return nil, nil, fmt.Errorf("in %s, %w", path, err)
	}
	text = plainSpacesOutsideStrings(text)
	d := json.NewDecoder(strings.NewReader(text))
	next := func() json.Token {
		t, _ := d.Token() // nil after an error, which no caller accepts
		return t
	}
	names = make(map[string]string)
	ok := next() == json.Delim('{')
	for ok && d.More() {
		key, isKey := next().(string)
		name, isName := next().(string)
		if old, twice := names[key]; twice && old != name {
			conflicts = append(conflicts, key)
		}
		names[key], ok = name, isKey && isName
	}
	if !ok || next() != json.Delim('}') || strings.TrimSpace(text[d.InputOffset():]) != "" {
		return nil, nil, fmt.Errorf(`%s must be a JSON object in which each value is a name, such as {"CN=a": "alice"}, without comments or trailing commas; see line %d`,
			path, 1+strings.Count(text[:d.InputOffset()], "\n"))
	}
	return names, conflicts, nil
}

func plainSpacesOutsideStrings(text string) string {
	inString := false
	escaped := false
	return strings.Map(func(c rune) rune {
		switch {
		case escaped || c == '\\':
			escaped = !escaped
		case c == '"':
			inString = !inString
		case !inString && c != '\n':
			return plainSpace(c)
		}
		return c
	}, text)
}
