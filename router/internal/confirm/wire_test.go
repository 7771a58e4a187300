package confirm

import "testing"

// Any address survives the request, and no input makes the reader fail.
func FuzzAddress(f *testing.F) {
	for _, seed := range []string{"", "jobs", "\xff", string(AppendRequest(nil, "jobs"))} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := Address(AppendRequest(nil, text)); got != text {
			t.Errorf("%q became %q", text, got)
		}
		if got := Address([]byte(text)); len(got) > len(text) {
			t.Errorf("%q names the longer address %q", text, got)
		}
	})
}
