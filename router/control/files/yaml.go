package files

import (
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// YAMLDocuments returns the body of every non-empty document in a YAML stream.
//
// It parses each document separately, because goccy/go-yaml 1.19 silently discards everything after an empty one.
func YAMLDocuments(text string, opts ...parser.Option) ([]ast.Node, error) {
	// The lexer counts CRLF after a comment as two lines. Concatenated files can each have a byte order mark.
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\n\ufeff", "\n")
	var bodies []ast.Node
	for _, tokens := range splitDocuments(lexer.Tokenize(text)) {
		file, err := parser.Parse(tokens, 0, opts...)
		if err != nil {
			return nil, err
		}
		for _, doc := range file.Docs {
			if doc.Body != nil && doc.Body.Type() != ast.DirectiveType {
				bodies = append(bodies, doc.Body)
			}
		}
	}
	return bodies, nil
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
			docs, doc, inDirectives = append(docs, doc), nil, false
			continue
		case token.DirectiveType, token.DocumentHeaderType:
			if !inDirectives {
				docs, doc = append(docs, doc), nil
			}
			inDirectives = t.Type == token.DirectiveType
		}
		doc = append(doc, t)
	}
	return append(docs, doc)
}
