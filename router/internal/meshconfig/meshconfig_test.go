package meshconfig

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/entities"
	"sluice/router/control/policy"
)

// newMesh returns the directory of the site "hub". Its registry has a joined and an invited client, and an edge site in each
// state.
func newMesh(t *testing.T) enroll.Dir {
	t.Helper()
	dir := enroll.Dir(filepath.Join(t.TempDir(), "mesh"))
	if err := dir.Init("hub", enroll.Address{Host: "hub", Port: "1"}, time.Hour, nil); err != nil {
		t.Fatal(err)
	}
	registry, err := os.ReadFile(dir.Path("sites.json"))
	if err != nil {
		t.Fatal(err)
	}
	registry = bytes.Replace(registry, []byte(`"sites": [`), []byte(`"sites": [
		{"name": "app", "role": "client", "state": "joined", "recovered": true},
		{"name": "new-app", "role": "client", "state": "invited", "expires": "9999-01-01T00:00:00Z"},
		{"name": "shop", "role": "edge", "state": "joined", "recovered": true},
		{"name": "new-shop", "role": "edge", "state": "invited", "expires": "9999-01-01T00:00:00Z"},
		{"name": "old-shop", "role": "edge", "state": "revoked"},`), 1)
	if err := os.WriteFile(dir.Path("sites.json"), registry, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// hubConfig returns a configuration of the site "hub" whose policy has one group.
func hubConfig(group string, users ...string) *config.Config {
	return &config.Config{
		Router:      config.Router{ID: "hub"},
		SSLProfiles: []config.SSLProfile{profile("mesh", "dir"), profile("own", "")},
		Listeners:   []config.Listener{{SSLProfile: "mesh", MeshClients: true, AcceptEdges: true}},
		Policy:      config.Policy{Enabled: true},
		Vhosts:      []config.Vhost{{Hostname: "hub", Groups: []config.Group{{Name: group, Users: users}}}},
	}
}

func profile(name, meshDir string) (p config.SSLProfile) {
	p.Name, p.MeshDir = name, meshDir
	return p
}

func edited(c *config.Config, edit func(*config.Config)) *config.Config {
	edit(c)
	return c
}

func TestUserWarnings(t *testing.T) {
	const (
		ungrouped = `client "app" is in no group, and so cannot connect; add it to the users of one`
		misspelt  = `group "g" of vhost "hub" lists "bob", but the mesh has no such user, client or site; check the spelling`
	)
	dir := newMesh(t)
	allowUnknown := func(c *config.Config) { c.Vhosts[0].AllowUnknownUser = true }
	withBob := func(edit func(*config.Config)) *config.Config { return edited(hubConfig("g", "app", "bob"), edit) }
	for _, c := range []struct {
		name   string
		config *config.Config
		want   string
	}{
		{"client in a group", hubConfig("g", "app"), ""},
		{"client in no group", hubConfig("g"), ungrouped},
		{"group for all users", hubConfig("g", "*"), ""},
		{"default group for unknown users", edited(hubConfig("$default"), allowUnknown), ""},
		{"default group without unknown users", hubConfig("$default"), ungrouped},
		{"unknown users without a default group", edited(hubConfig("g"), allowUnknown), ungrouped},
		{"unknown name", hubConfig("g", "app", "bob"), misspelt},
		{"users file", withBob(func(c *config.Config) { c.Listeners[0].SASLUsersFile = "users" }), ""},
		{"certificates of another CA", withBob(func(c *config.Config) { c.Listeners[0].SSLProfile = "own" }), ""},
		{"authentication service", withBob(func(c *config.Config) { c.AuthServices = make([]config.AuthService, 1) }), ""},
		{"OAuth provider", withBob(func(c *config.Config) { c.Providers = make([]config.OAuthProvider, 1) }), ""},
	} {
		if got := strings.Join(userWarnings(dir, c.config), "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	if got := userWarnings(enroll.Dir(t.TempDir()), hubConfig("g", "bob")); got != nil {
		t.Errorf("unreadable mesh directory: got %q", got)
	}
}

func TestEdgeSitesAndPolicy(t *testing.T) {
	dir := newMesh(t)
	for _, c := range []struct {
		name          string
		running, next *config.Config
		want          string
	}{
		{"still admitted", hubConfig("g", "shop"), hubConfig("g", "shop"), ""},
		{"no longer admitted", hubConfig("g", "shop", "new-shop", "old-shop"), hubConfig("g"), "edge router shop"},
		{"refused already", hubConfig("g"), hubConfig("g"), ""},
		{"router is no site of the mesh", edited(hubConfig("g", "shop"), func(c *config.Config) { c.Router.ID = "other" }), hubConfig("g"), ""},
	} {
		var who []string
		for _, e := range lockedOutEdges(dir, c.running, c.next, nil) {
			who = append(who, e.What)
		}
		if got := strings.Join(who, ", "); got != c.want {
			t.Errorf("%s: locks out %q, want %q", c.name, got, c.want)
		}
	}

	var names []string
	for _, caller := range edgeCallers(dir, hubConfig("g")) {
		names = append(names, caller.User)
	}
	if !slices.Equal(names, []string{"shop", "new-shop"}) {
		t.Errorf("the edge sites that may connect are %q; want the joined and the invited one", names)
	}
}

func TestTargetsOf(t *testing.T) {
	c := &config.Config{Vhosts: []config.Vhost{
		{Hostname: "other", Groups: []config.Group{{Name: "g", Targets: []string{"other"}}}},
		{Hostname: "hub", Groups: []config.Group{{Name: "g", Targets: []string{"jobs/${user}"}}}},
	}}
	for group, want := range map[string]string{"g": "[[jobs shop]]", "missing": "[]"} {
		if got := fmt.Sprint(targetsOf(c, policy.Decision{Vhost: "hub", Group: group}, "shop")); got != want {
			t.Errorf("group %s: got %s, want %s", group, got, want)
		}
	}
}

func TestGroupEffects(t *testing.T) {
	for _, c := range []struct {
		name          string
		running, next *config.Config
		want          string
	}{
		{"group renamed", hubConfig("a"), hubConfig("b"), "[{- group a of vhost hub } {+ group b of vhost hub }]"},
		{"vhost is not running", new(config.Config), hubConfig("b"), "[]"},
		{"vhost is not in the next configuration", hubConfig("a"), new(config.Config), "[]"},
	} {
		if got := fmt.Sprint(groupEffects(entities.Effect{Sign: "~", What: "vhost hub"}, c.running, c.next)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestNewWarnings(t *testing.T) {
	warning := func(line int, text string) *config.Config {
		return &config.Config{Warnings: config.Problems{{Pos: config.Position{File: "f", Line: line}, Text: text}}}
	}
	for _, c := range []struct {
		next *config.Config
		want string
	}{
		{warning(1, "old"), ""},
		{warning(2, "old"), "f:2: old"},
		{warning(1, "new"), "f:1: new"},
	} {
		if got := strings.Join(newWarnings(warning(1, "old"), c.next), "\n"); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestComplete_NeverGoesBack(t *testing.T) {
	dir, otherDir := t.TempDir(), t.TempDir()
	loaded := func(dir string, m *config.Mesh) *config.Config {
		c, problems := config.LoadText("sluice.conf", "router {\n id: hub\n}\n", config.Options{})
		if c == nil {
			t.Fatal(problems)
		}
		c.SSLProfiles, c.Mesh = []config.SSLProfile{profile("mesh", dir)}, m
		return c
	}
	inForce, newer, older := &config.Mesh{Version: 5}, &config.Mesh{Version: 6}, &config.Mesh{Version: 4}
	for _, c := range []struct {
		name string
		read *config.Config
		want *config.Mesh
	}{
		{"read without a mesh configuration", loaded(dir, nil), inForce},
		{"read with an older version", loaded(dir, older), inForce},
		{"read with the same version", loaded(dir, &config.Mesh{Version: 5}), inForce},
		{"read with a newer version", loaded(dir, newer), newer},
		{"older version of another mesh", loaded(otherDir, older), older},
	} {
		got, err := Complete(c.read, loaded(dir, inForce))
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if got.Mesh != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got.Mesh, c.want)
		}
	}
}

func TestDeadLetterWarnings(t *testing.T) {
	const warning = `site shop may send to the work queue jobs/#, but not to its dead-letter address; add "failed" to the targets of group "g"`
	dir := newMesh(t)
	section := func(prefix, deadLetters string) config.Address {
		match, err := address.ParsePrefix(prefix)
		if err != nil {
			t.Fatal(err)
		}
		return config.Address{Match: match, DeadLetterAddress: deadLetters}
	}
	for targets, want := range map[string]string{
		"jobs/print":        warning,
		"jobs/print failed": "",
		"jobs/status":       "", // another section applies
	} {
		c := hubConfig("g", "shop")
		c.Addresses = []config.Address{section("jobs", "failed"), section("jobs/status", "")}
		c.Vhosts[0].Groups[0].Targets = strings.Fields(targets)
		if got := strings.Join(deadLetterWarnings(dir, c), "\n"); got != want {
			t.Errorf("targets %s: got %q, want %q", targets, got, want)
		}
	}
}
