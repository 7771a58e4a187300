package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The packages run the check beside a router that holds the same ports.
func TestRunCheckStartsNoRouter(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	defer func() { _ = taken.Close() }()
	wrong := filepath.Join(t.TempDir(), "wrong.yaml")
	noError(t, os.WriteFile(wrong, []byte("listener: [{port: many}]"), 0o600))
	for _, c := range []struct {
		variable, want string
		args           []string
	}{
		{"false", "", []string{"--check", "--listen", taken.Addr().String()}},
		{"true", "", []string{"--listen", taken.Addr().String()}},
		{"true", "many", []string{"-c", wrong}},
		{"true", "--log-level", []string{"--log-level", "loud"}},
	} {
		t.Setenv("SLUICE_RUN_CHECK", c.variable)
		var out strings.Builder
		status := sluice(append([]string{"sluice", "run"}, c.args...), &out, &out)
		if (status == 0) != (c.want == "") || (out.Len() == 0) != (c.want == "") || !strings.Contains(out.String(), c.want) {
			t.Errorf("%+v: status %d\n%s", c, status, &out)
		}
	}
}
