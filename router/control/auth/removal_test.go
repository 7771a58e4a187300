package auth

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestRemoved(t *testing.T) {
	const whole = "a:{plain}one\nb:{plain}two\n"
	for name, c := range map[string]struct {
		versions []string // a second apart
		removed  bool
	}{
		"removed":      {[]string{"a:{plain}one\n"}, true},
		"new password": {[]string{"a:{plain}one\nb:{plain}new\n"}, false},
		"slow write":   {[]string{"", "a:{plain}one\n", whole}, false},
		"empty":        {[]string{""}, false},
		"cut":          {[]string{"a:{plain}o"}, false},
		"comment only": {[]string{"", "# nobody\n"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				u := &Users{path: filepath.Join(t.TempDir(), "users")}
				for _, text := range append([]string{whole}, c.versions...) {
					if err := os.WriteFile(u.path, []byte(text), 0o600); err != nil {
						t.Fatal(err)
					}
					if _, err := u.Reload(); err != nil || u.Removed("b") {
						t.Fatalf("right after %q: removed %v, error %v", text, u.Removed("b"), err)
					}
					time.Sleep(time.Second)
				}
				if time.Sleep(removalDelay); u.Removed("b") != c.removed {
					t.Errorf("removed: %v", !c.removed)
				}
			})
		})
	}
}
