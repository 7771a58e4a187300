package bubble

import (
	"fmt"
	"path/filepath"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

// sites is the state of a mesh whose routers are sites of "sluice mesh".
type sites struct {
	root      string
	first     string
	connector config.Connector // has the settings for mutual TLS
}

// Enroll makes each router that is added from now on a site of "sluice mesh". The first must be an interior router, and
// holds the CA.
func (m *Mesh) Enroll() { m.sites = &sites{root: m.T.TempDir()} }

// Dir returns the directory of a site.
func (m *Mesh) Dir(id string) enroll.Dir { return enroll.Dir(filepath.Join(m.sites.root, id)) }

// enroll configures a router for mutual TLS with its site's directory. It creates the directory, unless the router is
// restarting and already has one.
func (m *Mesh) enroll(c *config.Config) {
	m.T.Helper()
	id, dir := c.Router.ID, m.Dir(c.Router.ID)
	if !dir.Has(enroll.ConfigFile) {
		if err := m.admit(id, string(c.Router.Mode)); err != nil {
			m.T.Fatalf("router %s cannot become a site: %v", id, err)
		}
	}
	const tls = "sslProfile: mesh, saslMechanisms: EXTERNAL"
	template, problems := config.LoadText("site.yaml", fmt.Sprintf(`
router: {id: %s, mode: %s}
sslProfile: [{name: mesh, uidFormat: n, meshDir: %q}]
listener: [{port: 1, requireSsl: true, authenticatePeer: true, %s}]
connector: [{host: peer, port: 1, %[4]s}]
`, id, c.Router.Mode, dir, tls), config.Options{})
	if template == nil {
		m.T.Fatal(problems)
		return
	}
	c.SSLProfiles = template.SSLProfiles
	secured, dials := template.Listeners[0], template.Connectors[0]
	for i := range c.Listeners {
		if l := &c.Listeners[i]; l.Role.BetweenRouters() {
			l.SSLProfile, l.RequireSSL, l.AuthenticatePeer, l.SASLMechanisms = secured.SSLProfile, true, true, secured.SASLMechanisms
		}
	}
	m.sites.connector = config.Connector{SSLProfile: dials.SSLProfile, SASLMechanisms: dials.SASLMechanisms}
}

// admit creates a site's directory. No router dials the address that the site announces, because the test's Cables decide
// the topology.
func (m *Mesh) admit(id, role string) error {
	at, empty := enroll.Address{Host: id, Port: "1"}, []byte("#\n")
	if m.sites.first == "" {
		m.sites.first = id
		return m.Dir(id).Init(id, at, 24*time.Hour, empty)
	}
	token, err := m.Dir(m.sites.first).Invite(id, role, enroll.Address{}, time.Now().Add(time.Hour))
	if err != nil {
		return err
	}
	_, err = m.Dir(id).Join(m.T.Context(), token, enroll.JoinOptions{
		Via: enroll.Address{Host: m.sites.first, Port: string(config.RoleInterRouter)}, Sockets: &host{m.network, id}, Address: at,
		Config: func(enroll.Site, string) []byte { return empty },
	})
	return err
}
