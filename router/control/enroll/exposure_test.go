//go:build unix

package enroll

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"
)

func TestDirWarnings(t *testing.T) {
	d := Dir(t.TempDir() + "/paris")
	if w := d.Warnings(); w != nil {
		t.Errorf("before it exists: %q", w)
	}
	if err := d.Init("paris", Address{Host: "paris", Port: "1"}, time.Hour, []byte("#\n")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		file string
		mode fs.FileMode
		want string
	}{
		{".", 0o755, ""}, {CAFile, 0o644, ""}, {KeyFile, 0o640, ""},
		{".", 0o777, "can put files"}, {".", 0o500, "read-only"},
		{caKeyFile, 0o644, "ca.key in"}, {registryFile, 0o604, "sites.json in"}, {CAFile, 0o666, "can change ca.pem"},
	} {
		if c.want == "read-only" && os.Geteuid() == 0 {
			continue // root may write anyway
		}
		was, err := os.Stat(d.Path(c.file))
		if err != nil || os.Chmod(d.Path(c.file), c.mode) != nil {
			t.Fatal(c.file, err)
		}
		if got := strings.Join(d.Warnings(), "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with mode %o: %q, want %q", c.file, c.mode, got, c.want)
		}
		if err := os.Chmod(d.Path(c.file), was.Mode()); err != nil {
			t.Fatal(err)
		}
	}
}
