package files

import (
	"encoding/binary"
	"errors"
)

// JSONDepth applies [MaxDepth] to a JSON stream as it is read, in any encoding that [Decode] accepts.
type JSONDepth struct {
	width           int // of a code unit; 0 before the first chunk
	order           binary.ByteOrder
	depth           int
	quoted, escaped bool
}

// Check scans the next chunk. The length of each but the last must be a multiple of four.
func (j *JSONDepth) Check(chunk []byte) error {
	if j.width == 0 {
		j.width, j.order = wideEncoding(chunk)
		j.width = max(j.width, 1)
	}
	for ; len(chunk) >= j.width; chunk = chunk[j.width:] {
		c := rune(chunk[0])
		if j.width > 1 {
			c = codeUnit(chunk, j.width, j.order)
		}
		switch {
		case j.escaped:
			j.escaped = false
		case c == '"':
			j.quoted = !j.quoted
		case j.quoted:
			j.escaped = c == '\\'
		case c == '[' || c == '{':
			j.depth++
			if j.depth > MaxDepth {
				return errors.New(tooDeep)
			}
		case c == ']' || c == '}':
			j.depth = max(0, j.depth-1)
		}
	}
	return nil
}
