package subscription

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"sluice/router/address/filter"
)

// A filter that is too long for a name, or not portable, is replaced there by a placeholder: a selector that is always true,
// and contains the filter's digest. So a router that knows only the name sends every message of the topic,
// as releases without placeholders do, and the router of the receivers applies the filter.
const placeholderFormat = "'sha256:%x' <> ''"

// placeholder returns the key of the placeholder for the filter with this key.
func placeholder(key string) string {
	f, _ := filter.ParseSelector(fmt.Sprintf(placeholderFormat, sha256.Sum256([]byte(key))))
	return f.Key()
}

var samplePlaceholder = placeholder("")

// SetFilter makes f, which may be nil, part of the identity of a shared subscription. The other fields must already have
// their final values, because the length of the name decides whether a placeholder is used.
func (s *Spec) SetFilter(f *filter.Filter) {
	s.Filter = f.Key()
	if f != nil && (len(s.Name()) > MaxName || !f.Portable() || s.HasPlaceholder()) {
		s.Filter = placeholder(f.Key())
	}
}

// HasPlaceholder reports whether Filter is a placeholder instead of the subscription's real filter.
func (s *Spec) HasPlaceholder() bool {
	digest := strings.IndexByte(samplePlaceholder, ':') + 1
	return len(s.Filter) == len(samplePlaceholder) && strings.HasPrefix(s.Filter, samplePlaceholder[:digest]) &&
		strings.HasSuffix(s.Filter, samplePlaceholder[digest+2*sha256.Size:])
}

// StandsFor reports whether Filter is the placeholder for f.
func (s *Spec) StandsFor(f *filter.Filter) bool {
	return s.HasPlaceholder() && s.Filter == placeholder(f.Key())
}
