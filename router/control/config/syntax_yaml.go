package config

import (
	"errors"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"sluice/router/control/files"
)

// parseYAML parses the .yaml syntax: a map from section names to attributes or
// to lists of attributes, or the lists of the .json syntax.
func parseYAML(src *source, r *reporter) (sections []section) {
	defer func() {
		// The YAML parser is not ours; what is odd enough to confuse it must
		// not end the process without a word about the file.
		if cause := recover(); cause != nil {
			sections = nil
			r.mistake(Position{File: src.file}, "sluice failed to read this file, and cannot say at which line; it probably has a mistake, so check it with another YAML program")
		}
	}()
	docs, err := files.YAMLDocuments(src.text, parser.AllowDuplicateMapKey())
	if err != nil {
		pos, text := Position{File: src.file}, err.Error()
		var syntax yaml.Error
		if errors.As(err, &syntax) {
			text = syntax.GetMessage()
			if t := syntax.GetToken(); t != nil {
				pos = tokenPosition(src, t)
			}
		}
		r.mistake(pos, "%s", yamlMistake(text))
		return nil
	}
	for _, doc := range docs {
		y := yamlReader{src: src, report: r, anchors: map[string]ast.Node{}}
		if v, ok := y.value(doc, 0); ok {
			sections = append(sections, sectionsOf(v, r)...)
		}
	}
	return sections
}

func tokenPosition(src *source, t *token.Token) Position {
	if t == nil || t.Position == nil {
		return Position{File: src.file}
	}
	return Position{File: src.file, Line: t.Position.Line, Column: t.Position.Column}
}

// maxYAMLNodes limits what aliases may expand to.
const maxYAMLNodes = 100_000

// yamlReader turns the nodes of one document into values.
type yamlReader struct {
	src     *source
	report  *reporter
	anchors map[string]ast.Node
	nodes   int
}

func (y *yamlReader) fail(n ast.Node, format string, args ...any) (value, bool) {
	y.report.mistake(tokenPosition(y.src, n.GetToken()), format, args...)
	return value{}, false
}

func (y *yamlReader) value(n ast.Node, depth int) (value, bool) {
	if n == nil {
		return value{pos: Position{File: y.src.file}}, true
	}
	y.nodes++
	if depth > maxDepth {
		return y.fail(n, tooDeep, maxDepth)
	}
	if y.nodes > maxYAMLNodes {
		return y.fail(n, "the file has more than %d values, which is the limit; a value that YAML aliases repeat counts each time", maxYAMLNodes)
	}
	v := value{pos: tokenPosition(y.src, n.GetToken())}
	switch n := n.(type) {
	case *ast.NullNode:
	case *ast.StringNode:
		v.kind, v.text = textValue, n.Value
	case *ast.LiteralNode:
		v.kind, v.text = textValue, strings.TrimSuffix(n.Value.Value, "\n")
	case *ast.BoolNode:
		v.kind, v.text = booleanValue, "false"
		if n.Value {
			v.text = "true"
		}
	case *ast.IntegerNode:
		v.kind, v.text = numberValue, n.Token.Value
	case *ast.FloatNode:
		v.kind, v.text = numberValue, n.Token.Value
	case *ast.TagNode:
		return y.value(n.Value, depth+1)
	case *ast.AnchorNode:
		y.anchors[n.Name.String()] = n.Value
		return y.value(n.Value, depth+1)
	case *ast.AliasNode:
		to, ok := y.anchors[n.Value.String()]
		if !ok {
			return y.fail(n, "*%[1]s refers to an anchor &%[1]s, which is not there; put quotes around *%[1]s if you mean the text", n.Value.String())
		}
		return y.value(to, depth+1)
	case *ast.MappingNode:
		return y.mapping(v, n.Values, depth)
	case *ast.MappingValueNode:
		return y.mapping(v, []*ast.MappingValueNode{n}, depth)
	case *ast.SequenceNode:
		v.kind = listValue
		for _, item := range n.Values {
			i, ok := y.value(item, depth+1)
			if !ok {
				return v, false
			}
			v.items = append(v.items, i)
		}
	default:
		return y.fail(n, "the value %s is not allowed; put quotes around it if you mean the text", quoted(n.GetToken().Value))
	}
	return v, true
}

func (y *yamlReader) mapping(v value, entries []*ast.MappingValueNode, depth int) (value, bool) {
	v.kind = mapValue
	if len(entries) > 0 {
		v.pos = tokenPosition(y.src, entries[0].Key.GetToken())
	}
	for _, e := range entries {
		if _, merge := e.Key.(*ast.MergeKeyNode); merge {
			merged, ok := y.value(e.Value, depth+1)
			if !ok {
				return v, false
			}
			if merged.kind != mapValue {
				return y.fail(e.Key, "<< must have a map as its value, but has %s", merged.kind)
			}
			v.attrs = merge2(merged.attrs, v.attrs)
			continue
		}
		key, ok := y.value(e.Key, depth+1)
		if !ok {
			return v, false
		}
		if key.kind == listValue || key.kind == mapValue {
			return y.fail(e.Key, "a name must be text, but is %s", key.kind)
		}
		a := attr{name: key.text, pos: key.pos}
		if a.value, ok = y.value(e.Value, depth+1); !ok {
			return v, false
		}
		v.attrs = append(v.attrs, a)
	}
	return v, true
}

// merge2 returns what "<<" merges in, without what the map itself says,
// followed by the latter.
func merge2(merged, own []attr) []attr {
	var out []attr
	for _, m := range merged {
		given := false
		for _, a := range own {
			given = given || a.name == m.name
		}
		if !given {
			out = append(out, m)
		}
	}
	return append(out, own...)
}
