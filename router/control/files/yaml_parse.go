package files

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/scanner"
	"github.com/goccy/go-yaml/token"
)

// go.yaml.in/yaml (v4.0.0) needs none of the workarounds in this file, but does not read all stored files as
// goccy/go-yaml does; TestYAMLOfEarlierReleases has the differences. It would still need prescanYAML.

// parseDocuments returns the syntax tree of every document in a stream.
//
// It parses each document separately, because goccy/go-yaml 1.19 silently discards everything after an empty one.
func parseDocuments(text string) (bodies []ast.Node, err error) {
	defer func() {
		if recover() != nil { // the library panics on some malformed input
			bodies = nil
			err = &YAMLError{Reason: "YAML syntax error at an unknown line; check it with another YAML program"}
		}
	}()
	stream := tokenize(text)
	defer func() { correctColumns(stream, text, err) }() // after parsing, so that the corrections cannot change how a file is parsed
	extraPathBytes := 0
	for _, tokens := range splitDocuments(stream) {
		if err := checkTokens(tokens, &extraPathBytes); err != nil {
			return nil, err
		}
		if len(tokens) > batchTokens { // batches cannot have directives or a "---"
			header := slices.IndexFunc(tokens, func(t *token.Token) bool { return t.Type == token.DocumentHeaderType })
			tokens = tokens[header+1:]
		}
		body, err := parseInBatches(tokens, batchTokens)
		if err != nil {
			return nil, err
		}
		bodies = append(bodies, body)
	}
	return bodies, nil
}

// correctColumns corrects the column of each plain scalar that ends a line, and of an error at such a scalar. The library
// wrongly adds the line's trailing spaces to that column.
func correctColumns(tokens token.Tokens, text string, err error) {
	syntax, _ := errors.AsType[*YAMLError](err)
	number := 0
	line := ""
	for _, t := range tokens {
		for ; number < t.Position.Line && text != ""; number++ {
			line, text, _ = strings.Cut(text, "\n")
			line = strings.TrimRight(line, " \t\r")
		}
		if t.Indicator != token.NotIndicator || t.Position.Line != number || (t.Next != nil && t.Next.Position.Line == number) {
			continue
		}
		before, found := strings.CutSuffix(line, t.Value)
		if !found {
			continue
		}
		column := min(t.Position.Column, utf8.RuneCountInString(before)+1)
		if syntax != nil && syntax.Line == number && syntax.Column == t.Position.Column {
			syntax.Column = column
		}
		t.Position.Column = column
	}
}

// tokenize stops at the first invalid token, which the parser then reports. The library's lexer would go on, and
// could make a token of every remaining byte.
func tokenize(text string) (tokens token.Tokens) {
	var s scanner.Scanner
	s.Init(text)
	for {
		more, err := s.Scan()
		tokens.Add(more...)
		if err != nil {
			return tokens
		}
	}
}

// splitDocuments cuts a stream at its document markers. Directives stay with the "---" that follows them.
func splitDocuments(stream token.Tokens) (docs []token.Tokens) {
	var doc token.Tokens
	inDirectives := false
	for _, t := range stream {
		switch t.Type {
		case token.CommentType:
			continue
		case token.DocumentEndType:
			docs = append(docs, doc)
			doc = nil
			inDirectives = false
			continue
		case token.DirectiveType, token.DocumentHeaderType:
			if !inDirectives {
				docs = append(docs, doc)
				doc = nil
			}
			inDirectives = t.Type == token.DirectiveType
		}
		doc = append(doc, t)
	}
	return append(docs, doc)
}

// parseTokens parses one value. It returns nil if there is none.
func parseTokens(tokens token.Tokens) (body ast.Node, err error) {
	if err := checkBatch(tokens); err != nil {
		return nil, err
	}
	file, err := parser.Parse(fillFlowValues(tokens), 0, parser.AllowDuplicateMapKey())
	if syntax, ok := errors.AsType[yaml.Error](err); ok {
		return nil, errorAt(syntax.GetToken(), yamlMistake(syntax.GetMessage()))
	} else if err != nil {
		return nil, errorAt(nil, misplacedValue)
	}
	for _, doc := range file.Docs {
		if doc.Body == nil || doc.Body.Type() == ast.DirectiveType {
			continue
		}
		if body != nil {
			return nil, errorAt(doc.Body.GetToken(), misplacedValue)
		}
		body = doc.Body
	}
	return body, nil
}

// fillFlowValues supplies the nulls in {a, b: }. The library would move all later tokens to insert each one.
func fillFlowValues(tokens token.Tokens) token.Tokens {
	filled := make(token.Tokens, 0, len(tokens))
	var open []token.Type
	for i, t := range tokens {
		if len(open) > 0 && open[len(open)-1] == token.MappingStartType && (t.Type == token.CollectEntryType || t.Type == token.MappingEndType) {
			last := tokens[i-1]
			bareKey := (last.Indicator == token.NotIndicator || last.Indicator == token.QuotedScalarIndicator) &&
				(tokens[i-2].Type == token.CollectEntryType || tokens[i-2].Type == token.MappingStartType)
			if bareKey || last.Type == token.MappingValueType {
				pos := *last.Position
				pos.Column++
				if bareKey {
					filled = append(filled, token.MappingValue(&pos))
				}
				filled = append(filled, &token.Token{Type: token.ImplicitNullType, Value: "null", Position: &pos})
			}
		}
		if step := flowStep(t); step > 0 {
			open = append(open, t.Type)
		} else if step < 0 && len(open) > 0 {
			open = open[:len(open)-1]
		}
		filled = append(filled, t)
	}
	return filled
}

// blockProperties returns how many tokens the anchor and tag of a block map or list take.
func blockProperties(tokens token.Tokens) (n int) {
	for range 2 {
		if n < len(tokens) && tokens[n].Type == token.AnchorType {
			n += 2
		} else if n < len(tokens) && (tokens[n].Value == "!!map" || tokens[n].Value == "!!seq") && tokens[n].Type == token.TagType {
			n++
		}
	}
	if n == 0 || n >= len(tokens) || entryHead(tokens[n:]) == 0 || tokens[n].Position.Line == tokens[n-1].Position.Line {
		return 0 // on the line of a key, they belong to that key
	}
	return n
}

const batchTokens = 4096

// parseInBatches parses a long block map or list a few entries at a time, because the library takes quadratic time
// in the number of keys and of empty values.
func parseInBatches(tokens token.Tokens, size int) (ast.Node, error) {
	if n := blockProperties(tokens); n > 0 && len(tokens) > size {
		value, err := parseInBatches(tokens[n:], size)
		for i, t := range tokens[:n-1] {
			if t.Type == token.AnchorType {
				anchor := ast.Anchor(t)
				anchor.Name = ast.String(tokens[i+1])
				anchor.Value = value
				value = anchor
			}
		}
		return value, err
	}
	if len(tokens) <= size || entryHead(tokens) == 0 {
		return parseTokens(tokens)
	}
	batches := splitEntries(tokens, size)
	if len(batches) == 1 {
		return parseLongEntry(tokens, size)
	}
	var whole ast.Node
	for _, batch := range batches {
		part, err := parseInBatches(batch, size)
		switch {
		case err != nil:
			return nil, err
		case whole == nil:
			whole = part
			continue
		case part.Type() != whole.Type():
			return nil, errorAt(batch[0], misplacedValue)
		}
		switch w := whole.(type) {
		case *ast.MappingNode:
			w.Values = append(w.Values, part.(*ast.MappingNode).Values...)
		case *ast.SequenceNode:
			w.Values = append(w.Values, part.(*ast.SequenceNode).Values...)
		default:
			return nil, errorAt(batch[0], misplacedValue)
		}
	}
	return whole, nil
}

// entryHead returns the length of the "-" or "key:" that the tokens begin with, or 0.
func entryHead(tokens token.Tokens) int {
	switch {
	case len(tokens) > 0 && tokens[0].Type == token.SequenceEntryType:
		return 1
	case len(tokens) > 1 && tokens[1].Type == token.MappingValueType && tokens[0].Position.Line == tokens[1].Position.Line:
		return 2
	}
	return 0
}

// splitEntries cuts a block map or list into batches of whole entries. A batch of more than size tokens has only one entry.
func splitEntries(tokens token.Tokens, size int) (batches []token.Tokens) {
	head := entryHead(tokens)
	column := tokens[0].Position.Column
	start := 0
	entry := 0
	flow := 0
	for i := 1; i <= len(tokens); i++ {
		flow += flowStep(tokens[i-1])
		if i < len(tokens) && (flow != 0 || tokens[i].Position.Column != column || entryHead(tokens[i:]) != head) {
			continue
		}
		if i-start > size && entry > start {
			batches = append(batches, tokens[start:entry])
			start = entry
		}
		entry = i
	}
	return append(batches, tokens[start:])
}

// parseLongEntry parses a single entry, and its value in batches if that is a block map or list.
func parseLongEntry(tokens token.Tokens, size int) (ast.Node, error) {
	head := entryHead(tokens)
	rest := tokens[head+blockProperties(tokens[head:]):]
	if entryHead(rest) == 0 {
		return parseTokens(tokens)
	}
	outer := tokens[0].Position
	inner := rest[0].Position
	if inner.Column < outer.Column || (head == 1 && inner.Column == outer.Column) || (head == 2 && inner.Line == outer.Line) {
		return parseTokens(tokens)
	}
	if slices.ContainsFunc(rest, func(t *token.Token) bool { // a sibling key with an anchor, a tag or "?"
		return t.Position.Column == outer.Column && (t.Indicator == token.NodePropertyIndicator || t.Type == token.MappingKeyType)
	}) {
		return parseTokens(tokens)
	}
	value, err := parseInBatches(tokens[head:], size)
	if err != nil {
		return nil, err
	}
	entry, err := parseTokens(tokens[:head])
	switch e := entry.(type) {
	case *ast.MappingNode:
		e.Values[0].Value = value
	case *ast.SequenceNode:
		e.Values[0] = value
	default:
		return parseTokens(tokens)
	}
	return entry, err
}

const misplacedValue = "a value is not allowed here; check the indentation and the quotes"

// yamlMistakes translates the library's messages, some of which quote the file.
var yamlMistakes = []struct{ part, means string }{
	{"'\t'", "a line must begin with spaces, not with a tab"},
	{"tab character", "a line must begin with spaces, not with a tab"},
	{"mapping value is not allowed", `a second ":" follows this value. If it belongs to the value, put quotes around the value. If it is on the next line, correct the indentation there`},
	{"value is not allowed in this context", misplacedValue},
	{"non-map value", "this line must have the form NAME: VALUE"},
	{"unexpected key name", "this line must have the form NAME: VALUE"},
	{"could not find end character", "the text must have a closing quote"},
	{"undefined alias", "a value that begins with * must be in quotes"},
	{"sequence end token", "[ has no closing ]"},
	{"mapping end token", "{ has no closing }"},
	{"must be specified", "a comma or a closing bracket is missing here"},
	{"invalid key", "invalid key: a name must be text"},
	{"escape", `a backslash in double quotes must be written as \\`},
	{"header option", "a value that begins with | or > must be in quotes"},
	{"reserved character", "a value that begins with @ or ` must be in quotes"},
	{"directive", "a line that begins with % must be a directive, followed by ---"},
}

func yamlMistake(message string) string {
	for _, m := range yamlMistakes {
		if strings.Contains(message, m.part) {
			return m.means
		}
	}
	return "YAML syntax error; check the indentation, and put quotes around values that begin with punctuation"
}
