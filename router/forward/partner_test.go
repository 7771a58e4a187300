package forward

import "testing"

// A message that goes to a router by name says whether it has credit there, and whether it was
// sent settled: routers on the way may forget the latter.
func TestSign(t *testing.T) {
	p := NewPartner("B", 1, nil)
	for prefix, want := range map[string]Sign{
		p.onCredit: {Credit: true}, p.onTrust: {}, p.settledOnCredit: {Credit: true, Settled: true}, p.settledOnTrust: {Settled: true},
		p.toDispatch: {Dispatch: true}, p.settledToDispatch: {Settled: true, Dispatch: true},
	} {
		sign, ok := ParseSign([]byte(prefix[len(Prefix("B")):] + "q"))
		if !ok || sign != want {
			t.Errorf("%s: %+v, %t", prefix, sign, ok)
		}
	}
	for _, b := range []string{"", "/", "/q", "q/+"} {
		if _, ok := ParseSign([]byte(b)); ok {
			t.Errorf("%q has a sign", b)
		}
	}
}
