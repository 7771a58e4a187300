package crash

import (
	"testing"

	"sluice/router/control/config"
)

func TestStableName(t *testing.T) {
	name := func(id, listen string) string {
		cfg, _ := config.LoadText("a.conf", "router {\n}\n", config.Options{Overrides: config.Overrides{ID: id, Listen: []string{listen}, AllowInsecure: true}})
		return StableName(cfg)
	}
	if first := name("", ":1"); first != name("", ":1") || first == name("", ":2") {
		t.Error("routers without an ID are not told apart by their listeners alone")
	}
	if first := name("A", ":1"); first == name("A", ":2") || first == name("B", ":1") {
		t.Error("different routers have one name")
	}
}

func TestDefaultCrashDir(t *testing.T) {
	home := t.TempDir()
	for _, c := range []struct{ systemd, xdg, home, want string }{
		{"/var/lib/sluice:/var/lib/other", "/state", home, "/var/lib/sluice/crashes"},
		{"", "/state", home, "/state/sluice/crashes"},
		{"", "relative", home, home + "/.local/state/sluice/crashes"},
		{"", "", home + "/missing", "none"},
	} {
		t.Setenv("STATE_DIRECTORY", c.systemd)
		t.Setenv("XDG_STATE_HOME", c.xdg)
		t.Setenv("HOME", c.home)
		if got := DefaultDir(); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
