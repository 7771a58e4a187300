package files

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// YAMLKind is the type of a [YAMLValue].
type YAMLKind uint8

// The kinds of YAML values.
const (
	YAMLNull YAMLKind = iota
	YAMLText
	YAMLBlockText // written with | or >
	YAMLNumber
	YAMLBoolean
	YAMLList
	YAMLMap
)

// A YAMLValue is a node with aliases and merge keys resolved. Aliases share nodes, so it must not be modified.
type YAMLValue struct {
	Kind         YAMLKind
	Line, Column int
	Text         string       // a scalar exactly as written: 0123, 1e3, True
	Quoted       bool         // the scalar is in quotes
	Keys         []*YAMLValue // of a map, in order; duplicates are kept
	Values       []*YAMLValue // of a list or a map

	size, depth int // with aliases expanded
}

// A YAMLError gives the position and cause of a mistake. It never quotes the file, which may contain passwords.
type YAMLError struct {
	Line, Column int // 0 if unknown
	Reason       string
}

func (e *YAMLError) Error() string {
	if e.Line == 0 {
		return e.Reason
	}
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Reason)
}

func errorAt(t *token.Token, reason string) error {
	if t == nil || t.Position == nil {
		return &YAMLError{Reason: reason}
	}
	return &YAMLError{t.Position.Line, t.Position.Column, reason}
}

// ParseYAML returns every non-empty document of a text from [Decode]. The error is a [YAMLError].
func ParseYAML(text string) (docs []*YAMLValue, err error) {
	if text, err = prescanYAML(text); err != nil {
		return nil, err
	}
	bodies, err := parseDocuments(text)
	if err != nil {
		return nil, err
	}
	r := resolver{budget: maxAliasValues}
	for _, body := range bodies {
		r.anchors = map[string]*YAMLValue{}
		v, err := r.resolve(body)
		if err != nil {
			return nil, err
		}
		if v.Kind != YAMLNull {
			docs = append(docs, v)
		}
	}
	return docs, nil
}

// resolver turns syntax trees into values.
type resolver struct {
	anchors map[string]*YAMLValue
	budget  int // values that aliases may still repeat
}

// decimal matches what every YAML version reads as the same number. 0123, 0x1F, 1_000 and +49 stay text.
var decimal = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+([eE][-+]?\d+)?)?$`)

func (r *resolver) resolve(node ast.Node) (*YAMLValue, error) {
	if node == nil {
		return &YAMLValue{size: 1}, nil
	}
	r.budget += aliasValuesPerValue
	t := node.GetToken()
	v := &YAMLValue{Kind: YAMLText, Line: t.Position.Line, Column: t.Position.Column}
	switch n := node.(type) {
	case *ast.NullNode:
		v.Kind = YAMLNull
		if t.Type != token.ImplicitNullType {
			v.Text = t.Value
		}
	case *ast.BoolNode:
		v.Kind = YAMLBoolean
		v.Text = t.Value
	case *ast.StringNode, *ast.InfinityNode, *ast.NanNode:
		v.Text = scalarText(t)
		v.Quoted = t.Type == token.DoubleQuoteType || t.Type == token.SingleQuoteType
	case *ast.IntegerNode, *ast.FloatNode:
		v.Text = scalarText(t)
		if decimal.MatchString(v.Text) {
			v.Kind = YAMLNumber
		}
	case *ast.LiteralNode:
		v.Kind = YAMLBlockText
		v.Text = n.Value.Value
	case *ast.MappingKeyNode:
		return r.resolve(n.Value)
	case *ast.TagNode:
		return r.tagged(n)
	case *ast.AnchorNode:
		v, err := r.resolve(n.Value)
		r.anchors[n.Name.GetToken().Value] = v
		return v, err
	case *ast.AliasNode:
		return r.alias(n)
	case *ast.MappingNode:
		if err := r.mapping(v, n.Values); err != nil {
			return nil, err
		}
	case *ast.MappingValueNode:
		if err := r.mapping(v, []*ast.MappingValueNode{n}); err != nil {
			return nil, err
		}
	case *ast.SequenceNode:
		v.Kind = YAMLList
		for _, item := range n.Values {
			child, err := r.resolve(item)
			if err != nil {
				return nil, err
			}
			v.Values = append(v.Values, child)
		}
	default:
		return nil, errorAt(t, "this value is not allowed; put quotes around it if you mean the text")
	}
	v.size = 1 + len(v.Text)/bytesPerValue
	for _, children := range [][]*YAMLValue{v.Keys, v.Values} {
		for _, child := range children {
			v.size = v.size + child.size
			v.depth = max(v.depth, child.depth+1)
		}
	}
	if v.depth > MaxDepth {
		return nil, errorAt(t, tooDeep)
	}
	return v, nil
}

// scalarText restores the tabs that the lexer drops from an unquoted scalar.
func scalarText(t *token.Token) string {
	if written := strings.Trim(t.Origin, " \t\n"); strings.ReplaceAll(written, "\t", "") == t.Value {
		return written
	}
	return t.Value
}

func (r *resolver) alias(n *ast.AliasNode) (*YAMLValue, error) {
	v := r.anchors[n.Value.GetToken().Value]
	if v == nil {
		return nil, errorAt(n.GetToken(), "* refers to an anchor that is not there; put quotes around the value if you mean the text")
	}
	r.budget -= v.size
	if r.budget < 0 {
		return nil, errorAt(n.GetToken(), fmt.Sprintf("aliases repeat more than %d values; use fewer aliases, or split the file", maxAliasValues))
	}
	return v, nil
}

func (r *resolver) tagged(n *ast.TagNode) (*YAMLValue, error) {
	switch n.Start.Value {
	case "!!int", "!!float", "!!bool", "!!null", "!!map", "!!seq", "!!omap", "!!timestamp":
		return r.resolve(n.Value)
	case "!!str", "!", "!unsafe": // the last is Ansible's
		v, err := r.resolve(n.Value)
		if err != nil || v.Kind == YAMLBlockText || v.Text == "" {
			return v, err
		}
		text := *v
		text.Kind = YAMLText
		return &text, nil
	}
	return nil, errorAt(n.Start, "this YAML tag is not supported; put quotes around a value that begins with !")
}

// mapping fills in a map. Its own keys override merged ones wherever they stand, and in a list of merged maps the
// first one wins.
func (r *resolver) mapping(v *YAMLValue, entries []*ast.MappingValueNode) error {
	v.Kind = YAMLMap
	if len(entries) > 0 {
		first := entries[0].Key.GetToken().Position
		v.Line = first.Line
		v.Column = first.Column
	}
	var merged []*YAMLValue
	for _, e := range entries {
		if !e.Key.IsMergeKey() {
			key, err := r.resolve(e.Key)
			if err != nil {
				return err
			}
			if key.Kind == YAMLList || key.Kind == YAMLMap {
				return errorAt(e.Key.GetToken(), "a name must be text, not a list or a map")
			}
			v.Keys = append(v.Keys, key)
		}
		value, err := r.resolve(e.Value)
		switch {
		case err != nil:
			return err
		case !e.Key.IsMergeKey():
			v.Values = append(v.Values, value)
		case value.Kind == YAMLList:
			merged = append(merged, value.Values...)
		default:
			merged = append(merged, value)
		}
	}
	if merged == nil {
		return nil
	}
	owner := map[string]int{} // the index in merged of the map that supplies a key
	for _, key := range v.Keys {
		owner[key.Text] = -1
	}
	var keys, values []*YAMLValue
	for from, m := range merged {
		if m.Kind != YAMLMap {
			return &YAMLError{v.Line, v.Column, "<< must have a map or a list of maps as its value"}
		}
		for i, key := range m.Keys {
			if by, taken := owner[key.Text]; !taken || by == from {
				owner[key.Text] = from
				keys = append(keys, key)
				values = append(values, m.Values[i])
			}
		}
	}
	v.Keys = append(keys, v.Keys...)
	v.Values = append(values, v.Values...)
	return nil
}
