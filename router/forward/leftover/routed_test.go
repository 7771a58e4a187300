package leftover

import (
	"testing"

	"sluice/buffers"
)

func TestRoutedLeftoversHoldBackAsFewAsPossible(t *testing.T) {
	ledger, memory := new(Ledger), new(buffers.Pool)
	defer ledger.Close()
	memory.SetLimit(4 << 20)
	ballast := memory.NewHolder(buffers.Client, nil)
	ballast.Charge(3 << 20)
	defer ballast.Charge(-3 << 20)
	link := func(user, target string) *Routed { return new(NewRouted(ledger.Account("", user), target, memory)) }
	want := func(user, target string, blocked bool) {
		t.Helper()
		if got := link(user, target).Blocked(); got != blocked {
			t.Errorf("a link of %s to %s: blocked is %v", user, target, got)
		}
	}
	first, second := link("ann", "a"), link("ann", "b")
	first.Charge(MinHighBytes)
	want("bob", "a", true)
	want("ann", "c", false)

	second.Charge(MinHighBytes)
	want("ann", "c", true)
	want("bob", "c", false)
	if ledger.Account("", "ann").Wait(nil) {
		t.Error("her anonymous links are limited")
	}

	first.Charge(0)
	second.Charge(0)
	if len(ledger.users) > 0 {
		t.Errorf("accounts are left: %v", ledger.users)
	}
}
