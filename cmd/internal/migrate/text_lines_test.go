package migrate

import (
	"testing"

	"sluice/router/control/config"
)

func TestPositionsOutsideTheTextAreKept(t *testing.T) {
	for now, want := range map[int]int{0: 0, 1: 7, 2: 9, 3: 3} {
		if got := (text{{from: 7}, {from: 9}}).old(config.Position{Line: now}).Line; got != want {
			t.Errorf("line %d: got %d, want %d", now, got, want)
		}
	}
}

func TestIndentOfAddedAttributes(t *testing.T) {
	for next, want := range map[string]string{"\tport: 1": "\ta: b", "}": "    a: b"} {
		if _, now := add("why", "a: b")(text{{text: "listener {"}, {text: next}}, 0); len(now) != 3 || now[2].text != want {
			t.Errorf("before %q: got %+v", next, now)
		}
	}
}
