package routes

import (
	"testing"

	"sluice/router/address"
)

// Each route has a key, from which other routers learn it.
func TestKeys(t *testing.T) {
	for pattern, keys := range map[string][2]string{
		"orders/#":       {"Corders", "Dorders"},
		"orders.eu.#":    {"Corders.eu", "Dorders.eu"},
		"orders":         {"Eorders", "Forders"},
		"orders/*/#":     {"Eorders/*/#", "Forders/*/#"},
		"topic://a/#":    {"Ctopic://a", "Dtopic://a"},
		"topic://#":      {"Etopic://#", "Ftopic://#"},
		"#":              {"E#", "F#"},
		"#/orders":       {"E#/orders", "F#/orders"},
		"$coordinator/#": {"C$coordinator", "D$coordinator"},
	} {
		p, err := address.ParsePattern(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for d, want := range keys {
			if got := Key(Direction(d), pattern); got != want {
				t.Errorf("%s %v has key %s, want %s", pattern, Direction(d), got, want)
			}
			if d2, text := Spell(want); d2 != Direction(d) || Key(d2, text) != want {
				t.Errorf("key %s is spelled %v %s", want, d2, text)
			}
			if gotD, gotP, ok := ParseKey(want); !ok || gotD != Direction(d) || gotP != p {
				t.Errorf("key %s is for %v %v, %v", want, gotP, gotD, ok)
			}
		}
	}
	for _, key := range []string{"", "C", "M0orders", "Ca//b"} {
		if _, _, ok := ParseKey(key); ok {
			t.Errorf("%q is the key of a route", key)
		}
	}
}
