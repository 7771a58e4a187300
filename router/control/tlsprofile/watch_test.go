package tlsprofile

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

// A CA counts as removed once it has been missing for ten seconds, however often the file is written in that time.
func TestWatch_MissingCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var parts [][]byte
		for _, name := range []string{"first", "second"} {
			text, err := os.ReadFile(newAuthority(t, name).file("ca.pem"))
			if err != nil {
				t.Fatal(err)
			}
			parts = append(parts, text)
		}
		bundle := t.TempDir() + "/bundle.pem"
		write := func(parts ...[]byte) {
			if err := os.WriteFile(bundle, slices.Concat(parts...), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(parts...)
		p, err := New(Spec{CACertFile: bundle}, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		go p.Watch(t.Context())
		want := func(when string, seconds time.Duration, cas int) {
			t.Helper()
			time.Sleep(seconds * time.Second)
			if got := len(p.current.Load().trust.list); got != cas {
				t.Fatalf("%s: %d CAs are in force, want %d", when, got, cas)
			}
		}
		for range 3 {
			write(parts[0])
			want("during a pause in writing", 8, 2)
			write(parts...)
			want("after the pause", 3, 2)
		}
		if p.Generation() != 1 {
			t.Errorf("the files have been replaced %d times", p.Generation()-1)
		}
		write(parts[1])
		want("just after a removal", 9, 2)
		want("after a removal", 4, 1)
		write(parts...)
		want("after an addition", 2, 2)
		for i := range 7 {
			write(parts[0], slices.Repeat([]byte("\n"), i))
			time.Sleep(2 * time.Second)
		}
		want("after a removal from a file that keeps changing", 0, 1)
	})
}
