package enroll

import (
	"errors"
	"regexp"
	"strings"

	"sluice/router/control/files"
)

var (
	errNoToken = errors.New("this is not a token, or one from a newer sluice; a token begins with \"" + tokenPrefix +
		"\", and file:PATH reads one from a file")
	errSeveralTokens = errors.New("the text has several different tokens; pass only the one for this site")
	errLongText      = errors.New("the text is too long to search for a token; pass only the token")

	// tokenStart matches tokenPrefix in any case, because it may have been capitalised at the start of a sentence.
	tokenStart = regexp.MustCompile(`(?i)` + regexp.QuoteMeta(tokenPrefix))
	// autocorrect restores the hyphens that word processors replace by dashes.
	autocorrect = strings.NewReplacer("\u2010", "-", "\u2011", "-", "\u2013", "--", "\u2014", "--")
)

// ParseToken finds the token in a text, such as a mail, in which it may be wrapped and quoted. The prefix
// marks its start and the checksum its end. Errors do not quote the text.
func ParseToken(text string) (Token, error) {
	if len(text) > files.MaxPassword {
		return Token{}, errLongText
	}
	candidates := tokenStart.Split(strings.Map(tokenRune, autocorrect.Replace(text)), -1)
	if len(candidates) < 2 {
		return Token{}, errNoToken
	}
	var token Token
	err := errDamagedToken
	for _, candidate := range candidates[1:] {
		switch t, ok := leadingToken(candidate); {
		case ok && err == nil && t != token:
			return Token{}, errSeveralTokens
		case ok:
			token = t
			err = nil
		}
	}
	return token, err
}

// tokenRune is a mapping for strings.Map that drops the characters that cannot be part of a token.
func tokenRune(c rune) rune {
	if ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || c == '-' || c == '_' || c == '.' {
		return c
	}
	return -1
}

// leadingToken returns the token at the start of text, which is the text after a tokenPrefix.
func leadingToken(text string) (Token, bool) {
	for end := range min(len(text), maxToken) {
		if t, err := decodeToken(text[:end+1]); err == nil {
			return t, true
		}
	}
	return Token{}, false
}
