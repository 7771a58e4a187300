package measure

import (
	"strings"
	"testing"
)

func TestLongNameInOneCaseIsNotGenerated(t *testing.T) {
	for _, letter := range []string{"a", "A"} {
		if id := strings.Repeat(letter, 40); ContainerLabel(id) != id {
			t.Errorf("%s has the label %s", id, ContainerLabel(id))
		}
	}
}
