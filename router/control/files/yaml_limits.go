package files

import (
	"fmt"

	"github.com/goccy/go-yaml/token"
)

// MaxDepth is how deeply lists and maps may nest in any file.
const MaxDepth = 64

const (
	maxYAMLTokens = 1_000_000
	maxKeyBytes   = 1024 // the library copies a key into every node below it

	// Aliases may repeat maxAliasValues, plus aliasValuesPerValue for each value that is written out.
	maxAliasValues      = 100_000
	aliasValuesPerValue = 10
	bytesPerValue       = 256 // a long text counts as several values
)

var tooDeep = fmt.Sprintf("lists and maps cannot be nested more than %d levels deep", MaxDepth)

// nesting tracks the open collections.
type nesting struct {
	columns []int // of block collections, outermost first
	flow    int   // open brackets
}

// entry records a key or a dash at a column.
func (n *nesting) entry(column int) {
	if n.flow > 0 {
		return
	}
	for len(n.columns) > 0 && n.column() >= column {
		n.columns = n.columns[:len(n.columns)-1]
	}
	n.columns = append(n.columns, column)
}

// column is that of the innermost block collection, or 0.
func (n *nesting) column() int {
	if len(n.columns) == 0 {
		return 0
	}
	return n.columns[len(n.columns)-1]
}

func (n *nesting) depth() int { return len(n.columns) + n.flow }

func flowStep(t *token.Token) int {
	switch t.Type {
	case token.SequenceStartType, token.MappingStartType:
		return 1
	case token.SequenceEndType, token.MappingEndType:
		return -1
	}
	return 0
}

// checkTokens applies the limits to what the parser will see, since the library's lexer may read malformed YAML
// differently from prescanYAML.
func checkTokens(tokens token.Tokens) error {
	var n nesting
	for i, t := range tokens {
		n.flow = max(0, n.flow+flowStep(t))
		if entryHead(tokens[i:]) > 0 || t.Type == token.MappingKeyType {
			n.entry(t.Position.Column)
			if len(t.Value) > maxKeyBytes {
				return errorAt(t, fmt.Sprintf("a name cannot be longer than %d bytes", maxKeyBytes))
			}
		}
		if n.depth() > MaxDepth {
			return errorAt(t, tooDeep)
		}
	}
	return nil
}
