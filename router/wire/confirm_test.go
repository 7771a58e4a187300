package wire

import "testing"

// Any address survives the request, and no input makes the reader fail.
func FuzzConfirm(f *testing.F) {
	for _, seed := range []string{"", "jobs", "\xff", string(AppendConfirm(nil, "jobs"))} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := DecodeConfirm(AppendConfirm(nil, text)); got != text {
			t.Errorf("%q became %q", text, got)
		}
		if got := DecodeConfirm([]byte(text)); len(got) > len(text) {
			t.Errorf("%q names the longer address %q", text, got)
		}
	})
}
