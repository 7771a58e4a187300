package forward

import "testing"

// A message that goes to a router by name says whether it has credit there, whether it was sent settled, and whether it is for the
// dispatcher. Routers on the way may forget the second.
func TestSign(t *testing.T) {
	p := NewPartner("B", 1, nil)
	for text, want := range map[string]Sign{
		"/-": 0, "/+": SignCredit, "/=": SignSettled, "/*": SignCredit | SignSettled,
		"/~": SignDispatch, "/?": SignDispatch | SignCredit, "/^": SignDispatch | SignSettled, "/!": SignDispatch | SignCredit | SignSettled,
	} {
		if sign, ok := ParseSign([]byte(text + "q")); !ok || sign != want || p.prefixes[want] != Prefix("B")+text {
			t.Errorf("%s: %v, %t, %s", text, sign, ok, p.prefixes[want])
		}
	}
	for _, b := range []string{"", "/", "/q", "q/+", "q+"} {
		if _, ok := ParseSign([]byte(b)); ok {
			t.Errorf("%q has a sign", b)
		}
	}
}
