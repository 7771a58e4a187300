package subscription

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"sluice/amqp"
	"sluice/router/address"
	"sluice/router/address/spelling"
)

// Patterns have the words of address.Pattern, with # only at the end. Separators match as written,
// because a.b and a/b are different addresses, possibly of different tenants.

// cutWord splits text in front of its first separator.
func cutWord(text string) (word, rest string) {
	for i := range len(text) {
		if text[i] == '.' || text[i] == '/' {
			return text[:i], text[i:]
		}
	}
	return text, ""
}

// IsPattern reports whether text has a wildcard as one of its words.
func IsPattern(text string) bool {
	for {
		word, rest := cutWord(text)
		if wildcard := word == address.AnyToken || word == address.AnyTokens; wildcard || rest == "" {
			return wildcard
		}
		text = rest[1:]
	}
}

// Stem returns the words with which every topic that s matches begins, and whether these are the whole topic.
func (s *Spec) Stem() (stem string, exact bool) {
	source := s.Source()
	for rest := s.Address; ; rest = rest[1:] {
		stem = source[:max(len(source)-len(rest)-1, 0)]
		var word string
		switch word, rest = cutWord(rest); {
		case word == address.AnyToken, word == address.AnyTokens:
			return stem, false
		case rest == "":
			return source, true
		}
	}
}

func checkPattern(pattern string) *amqp.Error {
	for text := pattern; ; {
		var mistake string
		switch word, rest := cutWord(text); {
		case word == "":
			mistake = "a word is missing"
			if t := spelling.Translate(pattern, func(string) bool { return false }); t.Scheme {
				mistake += fmt.Sprintf("; write %q, which works only for topics", &t)
			}
		case rest == "":
			return nil
		case word == address.AnyTokens:
			mistake = "# must be the last word; use * for exactly one word"
		default:
			text = rest[1:]
			continue
		}
		position := utf8.RuneCountInString(pattern[:len(pattern)-len(text)]) + 1
		return amqp.Errorf(amqp.CondInvalidField, "invalid pattern %q at position %d: %s", pattern, position, mistake)
	}
}

// matchesFirst reports whether a topic that begins with c can match. A wildcard at the start does not match $, and none matches
// the addresses that routers make, which begin with _. The pattern of an upstream subscription is the end of a longer one.
func (s *Spec) matchesFirst(c byte) bool {
	return ((c != '_' || !IsPattern(s.Address)) && (c != '$' || s.Address[0] == '$')) || s.IsUpstream()
}

func matchesWord(want, word string) bool {
	return want == word || (want == address.AnyToken && word != "")
}

// Matches reports whether the subscription gets the messages of a topic.
func (s *Spec) Matches(topic string) bool {
	pattern := s.Address
	topic, ok := strings.CutPrefix(topic, s.Tenant)
	if !ok || topic == "" || !s.matchesFirst(topic[0]) {
		return false
	}
	for pattern != address.AnyTokens {
		var want, word string
		want, pattern = cutWord(pattern)
		word, topic = cutWord(topic)
		switch {
		case !matchesWord(want, word):
			return false
		case topic == "":
			return pattern == "" || pattern[1:] == address.AnyTokens
		case pattern == "" || pattern[0] != topic[0]:
			return false
		}
		pattern = pattern[1:]
		topic = topic[1:]
	}
	return true
}

// Samples returns example addresses that represent every address which a valid pattern matches, with word in place of the
// wildcards. If a set of rules allows each sample, it allows every matching address, provided that no rule has more than
// depth words or contains word.
func Samples(pattern, word string, depth int) (samples []string) {
	var sample string
	for pattern != address.AnyTokens {
		next, rest := cutWord(pattern)
		if next == address.AnyToken {
			next = word
		}
		sample += next
		if rest == "" {
			return []string{sample}
		}
		sample = sample + rest[:1]
		pattern = rest[1:]
	}
	if sample != "" {
		samples = append(samples, sample[:len(sample)-1])
	}
	for range depth + 1 {
		samples = append(samples, sample+word)
		sample += word + "/"
	}
	return samples
}
