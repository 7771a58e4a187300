package filter

import (
	"bytes"
	"unicode/utf8"
)

// A pattern of LIKE is its segments between the % signs. The first and last are
// anchored, and each of the others takes its earliest match. No choice is ever
// revisited, so the work is at most the length of the text times that of a segment.
type pattern []segment

// A segment has at least one piece.
type segment []piece

// A piece is literal text followed by a number of _ wildcards.
type piece struct {
	literal []byte
	skip    int
}

const noEscape = -1

// compilePattern fails if the text ends with the escape character.
func compilePattern(text string, escape rune) (pattern, bool) {
	p := pattern{{{}}}
	escaped := false
	for _, r := range text {
		s := &p[len(p)-1]
		switch last := &(*s)[len(*s)-1]; {
		case !escaped && r == escape:
			escaped = true
			continue
		case !escaped && r == '%':
			p = append(p, segment{{}})
		case !escaped && r == '_':
			last.skip++
		case last.skip > 0:
			*s = append(*s, piece{literal: utf8.AppendRune(nil, r)})
		default:
			last.literal = utf8.AppendRune(last.literal, r)
		}
		escaped = false
	}
	return p, !escaped
}

func (p pattern) match(text []byte, steps *int) bool {
	text, ok := p[0].cutPrefix(text, steps)
	if !ok || len(p) == 1 {
		return ok && len(text) == 0
	}
	text, ok = p[len(p)-1].cutSuffix(text, steps)
	for i := 1; ok && i < len(p)-1 && *steps <= MaxSteps; i++ {
		text, ok = p[i].find(text, steps)
	}
	return ok
}

func (p *piece) cost() int { return 1 + p.skip + len(p.literal)/bytesPerStep }

func (s segment) cutPrefix(text []byte, steps *int) (rest []byte, ok bool) {
	for _, p := range s {
		*steps += p.cost()
		if text, ok = bytes.CutPrefix(text, p.literal); !ok {
			return nil, false
		}
		for range p.skip {
			_, n := utf8.DecodeRune(text)
			if n == 0 {
				return nil, false
			}
			text = text[n:]
		}
	}
	return text, true
}

func (s segment) cutSuffix(text []byte, steps *int) (rest []byte, ok bool) {
	for i := len(s) - 1; i >= 0; i-- {
		*steps += s[i].cost()
		for range s[i].skip {
			_, n := utf8.DecodeLastRune(text)
			if n == 0 {
				return nil, false
			}
			text = text[:len(text)-n]
		}
		if text, ok = bytes.CutSuffix(text, s[i].literal); !ok {
			return nil, false
		}
	}
	return text, true
}

// find returns the text that follows the first match of s.
func (s segment) find(text []byte, steps *int) (rest []byte, ok bool) {
	if len(s[0].literal) == 0 { // %_x is _%x, which has a literal to search for
		if text, ok = s[:1].cutPrefix(text, steps); !ok || len(s) == 1 {
			return text, ok
		}
		s = s[1:]
	}
	for *steps <= MaxSteps {
		affordable := min(len(text), (MaxSteps-*steps+1)*bytesPerStep+len(s[0].literal))
		i := bytes.Index(text[:affordable], s[0].literal)
		if i < 0 {
			*steps += affordable / bytesPerStep
			break
		}
		*steps += i / bytesPerStep
		if rest, ok = s.cutPrefix(text[i:], steps); ok {
			return rest, true
		}
		text = text[i+1:]
	}
	return nil, false
}
