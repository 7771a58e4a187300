package management

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"sluice/router/control/files"
)

// readJSON reads a JSON document in any encoding that files.Decode supports, and returns it as UTF-8. It fails if the
// document is too long, is nested too deeply, or has a duplicate name in an object.
func readJSON(r io.Reader) ([]byte, error) {
	var chunks [][]byte // unlike a growing buffer, they need no more memory than the limit
	var depth files.JSONDepth
	for size, more := 0, true; more; {
		chunk := make([]byte, 64<<10)
		n, err := io.ReadFull(r, chunk)
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return nil, err
		}
		if size += n; size > maxJSON {
			return nil, fmt.Errorf("the JSON is longer than %d MiB", maxJSON>>20)
		}
		if err := depth.Check(chunk[:n]); err != nil {
			return nil, err
		}
		chunks = append(chunks, chunk[:n])
		more = err == nil
	}
	text, err := files.Decode("", bytes.Join(chunks, nil))
	if err != nil {
		return nil, errors.Unwrap(err) // remove the os.PathError, which has no path here
	}
	if err := files.CheckUTF8(text); err != nil {
		return nil, err
	}
	data := []byte(plainSpaces(text))
	return data, checkStructure(data)
}

// plainSpaces replaces no-break spaces outside strings.
func plainSpaces(text string) string {
	quoted := false
	escaped := false
	return strings.Map(func(c rune) rune {
		switch {
		case escaped:
			escaped = false
		case c == '"':
			quoted = !quoted
		case quoted:
			escaped = c == '\\'
		case c > '~' && files.IsSpace(c):
			return ' '
		}
		return c
	}, text)
}

// checkStructure refuses duplicate names, of which encoding/json keeps only the last. It leaves
// syntax errors to the decoder.
func checkStructure(data []byte) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var open []map[string]bool // the names in each open collection
	for {
		t, err := d.Token()
		if err != nil {
			return nil
		}
		switch name, isText := t.(string); {
		case t == json.Delim('{') || t == json.Delim('['):
			open = append(open, map[string]bool{})
		case t == json.Delim('}') || t == json.Delim(']'):
			open = open[:len(open)-1]
		case isText && len(open) > 0 && bytes.HasPrefix(bytes.TrimLeft(data[d.InputOffset():], " \t\n"), []byte(":")):
			if open[len(open)-1][name] {
				return fmt.Errorf("the name %.40q is given twice, again at byte %d", name, d.InputOffset())
			}
			open[len(open)-1][name] = true
		}
	}
}
