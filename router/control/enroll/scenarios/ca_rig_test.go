package scenarios

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router"
	"sluice/router/control/enroll"
)

// withCA is withMesh with certificates that outlast the test.
func withCA(t *testing.T, f func(*mesh)) {
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{T: t, root: t.TempDir(), routers: map[string]*router.Router{}}
		m.ok(m.dir("paris").Init("paris", at("paris"), 24*time.Hour, m.conf(enroll.Site{Name: "paris", Role: enroll.Interior}, "", false)))
		m.start("paris")
		f(m)
	})
}

// copyDir replaces a directory with a copy of another.
func (m *mesh) copyDir(from, to string) {
	m.Helper()
	m.ok(os.RemoveAll(string(m.dir(to))))
	m.ok(os.CopyFS(string(m.dir(to)), os.DirFS(string(m.dir(from)))))
}

// lists checks the joined sites and clients that each of some directories knows, in order. The CA's has a star.
func (m *mesh) lists(want string, dirs ...string) {
	m.Helper()
	for _, dir := range dirs {
		all, _, err := m.dir(dir).List()
		m.ok(err)
		var got []string
		for _, s := range all {
			if s.HoldsCA {
				s.Name += "*"
			}
			if s.State == "joined" {
				got = append(got, s.Name)
			}
		}
		if strings.Join(got, " ") != want {
			m.Errorf("%s lists %v; want %s", dir, got, want)
		}
	}
}

func (m *mesh) listing(dir, name string) enroll.Listing {
	m.Helper()
	all, _, err := m.dir(dir).List()
	m.ok(err)
	i := slices.IndexFunc(all, func(s enroll.Listing) bool { return s.Name == name })
	if i < 0 {
		m.Fatalf("%s does not list %s", dir, name)
	}
	return all[i]
}

func (m *mesh) noProblems(names ...string) {
	m.Helper()
	for _, name := range names {
		if problems := m.routers[name].Inside().Problems(); len(problems) > 0 {
			m.Errorf("%s: %v", name, problems)
		}
	}
}

func (m *mesh) move(from, to string) {
	m.Helper()
	confirmed, err := m.dir(from).Move(m.Context(), to)
	if m.ok(err); !confirmed {
		m.Fatalf("%s has not confirmed", to)
	}
}

func (m *mesh) exclude(dir, name string) {
	m.Helper()
	_, err := m.dir(dir).Exclude(m.Context(), name, false)
	m.ok(err)
}

func (m *mesh) hasCA(dir string, want bool) {
	m.Helper()
	for _, file := range []string{"ca.key", "sites.json"} {
		if m.dir(dir).Has(file) != want {
			m.Errorf("%s has %s: %v", dir, file, !want)
		}
	}
	if m.dir(dir).Has("ca-incoming.json") {
		m.Errorf("%s has staged files", dir)
	}
}

// inviteAt invites at any site, by the token's default address.
func (m *mesh) inviteAt(dir, name, role string) enroll.Token {
	m.Helper()
	t, err := m.dir(dir).Invite(name, role, enroll.Address{}, time.Now().Add(time.Hour))
	m.ok(err)
	return t
}

func (m *mesh) issuerOf(dir string) string {
	m.Helper()
	c, err := m.dir(dir).Certificate()
	m.ok(err)
	return fmt.Sprint(c.Issuer)
}
