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

	maxBatchEntries = 10_000 // of block maps and lists; see checkBatch

	// A token costs about 500 bytes of memory however short it is. In real files tokens average more than
	// minTokenBytes, so no part of a file may fall short of that by more than maxShortfall bytes.
	minTokenBytes = 2
	maxShortfall  = 100_000

	// The library stores each node's path. Paths may exceed ordinaryPathBytes by maxExtraPathBytes in all.
	ordinaryPathBytes = 128
	maxExtraPathBytes = 32 << 20

	// Aliases may repeat maxAliasValues, plus aliasValuesPerValue for each value that is written out.
	maxAliasValues      = 100_000
	aliasValuesPerValue = 10
	bytesPerValue       = 256 // a long text counts as several values
)

var tooDeep = fmt.Sprintf("lists and maps cannot be nested more than %d levels deep", MaxDepth)

const (
	tooManyTiny = "there are too many very short items up to here; split the file, or write a list as one text"
	tooManyDeep = "there are too many items under long names; shorten the names, or split the file"
	tooManyOdd  = "a map or list this long cannot have ?, a tag or an anchor before a name, or uneven indentation"
)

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

// column returns the column of the innermost block collection, or 0.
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

// checkTokens applies the limits to the tokens that the parser will see, since the library's lexer may read malformed YAML
// differently from prescanYAML. It adds to extraPathBytes, which the documents of a file share.
func checkTokens(tokens token.Tokens, extraPathBytes *int) error {
	var n nesting
	var pathBytes [MaxDepth + 1]int // by depth
	for i, t := range tokens {
		n.flow = max(0, n.flow+flowStep(t))
		isEntry := entryHead(tokens[i:]) > 0 || t.Type == token.MappingKeyType
		if isEntry {
			n.entry(t.Position.Column)
			if len(t.Value) > maxKeyBytes {
				return errorAt(t, fmt.Sprintf("a name cannot be longer than %d bytes", maxKeyBytes))
			}
		}
		depth := n.depth()
		if depth > MaxDepth {
			return errorAt(t, tooDeep)
		}
		switch {
		case t.Type == token.SequenceEntryType: // which may be at the depth of its key
			pathBytes[depth] = max(pathBytes[depth], pathBytes[depth-1])
		case isEntry, flowStep(t) > 0:
			pathBytes[depth] = pathBytes[depth-1] + len(t.Value)
		case t.NextType() == token.MappingValueType: // a key after "?"
			pathBytes[depth] += len(t.Value)
		}
		*extraPathBytes += max(0, pathBytes[depth]-ordinaryPathBytes)
		if *extraPathBytes > maxExtraPathBytes {
			return errorAt(t, tooManyDeep)
		}
	}
	return nil
}

// checkBatch refuses a long block map or list that parseInBatches could not split, since it would take quadratic time.
func checkBatch(tokens token.Tokens) error {
	flow := 0
	entries := 0
	for _, t := range tokens {
		flow = max(0, flow+flowStep(t))
		if flow == 0 && t.Indicator == token.BlockStructureIndicator {
			entries++
		}
		if entries > maxBatchEntries {
			return errorAt(tokens[0], tooManyOdd)
		}
	}
	return nil
}
