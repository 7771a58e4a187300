package problems

import (
	"strings"
	"testing"
)

func TestTextOfAnAnnouncedKey(t *testing.T) {
	for key, want := range map[string]string{"Hedge1": "edge router edge1", "M0orders": `"orders"`} {
		if got := keyText(key); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAdviceQuotesOnlyUsableNames(t *testing.T) {
	for name, quoted := range map[string]bool{"a::q": true, strings.Repeat("a", maxAdvised): true, strings.Repeat("a", maxAdvised+1): false, "a\xff": false} {
		if got := (&MissedRoute{Address: "a"}).advice(name); strings.Contains(got, "{pattern: ") != quoted {
			t.Errorf("%.20q: got %s", name, got)
		}
	}
}
