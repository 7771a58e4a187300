package schema

import (
	"errors"
	"testing"
)

func TestLimitsOfByteCounts(t *testing.T) {
	for text, want := range map[string]error{"8388607Ti": nil, "8388608Ti": errTooLarge, "-8388608Ti": nil, "-8388609Ti": errTooLarge} {
		if _, err := ParseBytes(text); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", text, err, want)
		}
	}
}
