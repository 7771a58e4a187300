package hosts

import (
	"strings"
	"testing"
)

func TestRangeWithOneInvalidEnd(t *testing.T) {
	for _, item := range []string{"first-10.0.0.9", "10.0.0.1-last"} {
		if _, _, err := parse(item); err == nil || !strings.Contains(err.Error(), "is not a range") {
			t.Errorf("%s: got %v", item, err)
		}
	}
	if _, isName, err := parse("first-last"); !isName || err != nil {
		t.Errorf("a name with a hyphen: got %v, %v", isName, err)
	}
}
