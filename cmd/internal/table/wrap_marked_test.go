package table

import (
	"slices"
	"testing"
)

func TestEveryWrappedLineStaysMarked(t *testing.T) {
	if got, want := Wrap(Wrong("one two three"), 7), []string{Wrong("one two"), Wrong("three")}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDigitsOfCountsAndRates(t *testing.T) {
	got := []string{Count(-123), Count(-123456), Rate(0), Rate(0.25), Rate(12.34), Rate(4566.6)}
	if want := []string{"-123", "-123,456", "0", "0.25", "12.3", "4,567"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
