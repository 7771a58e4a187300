package sites

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

// clientHost is the host name of a site for clients, and clientAt its listener.
func clientHost(site string) string { return site + ".example" }

func clientAt(site string) enroll.Address { return enroll.Address{Host: clientHost(site), Port: "2"} }

// forClients is an edit that gives a site its listener for clients.
func (m *mesh) forClients(site, attributes string) []string {
	listener := "{host: " + clientHost(site) + ", port: 2, sslProfile: m, meshClients: true, requireSsl: true, authenticatePeer: true," +
		" saslMechanisms: EXTERNAL SCRAM-SHA-256 PLAIN" + attributes + "}"
	if conf, _ := os.ReadFile(m.dir(site).Path(enroll.ConfigFile)); bytes.Contains(conf, []byte("listener: [")) {
		return []string{"listener: [", "listener: [" + listener + ", "}
	}
	return []string{"connector: [", "listener: [" + listener + "]\nconnector: ["}
}

func (m *mesh) inviteWith(i enroll.Invitation) enroll.Token {
	m.Helper()
	i.Expires = time.Now().Add(time.Hour)
	t, err := m.dir("paris").InviteWith(i)
	m.ok(err)
	return t
}

// shortLifetime spares the routers a day of heartbeats.
const shortLifetime = 10 * time.Minute

// withClientSites starts paris, and adds rome and the edge sites shop and kiosk, all open to clients. Only shop of the two gets the users.
func withClientSites(t *testing.T, f func(*mesh)) {
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{T: t, root: t.TempDir(), routers: map[string]*router.Router{}}
		m.ok(m.dir("paris").Init("paris", at("paris"), shortLifetime, m.conf(enroll.Site{Name: "paris", Role: enroll.Interior}, "")))
		m.start("paris")
		for _, i := range []enroll.Invitation{{Name: "rome", Role: enroll.Interior}, {Name: "shop", Role: enroll.Edge, Users: true}, {Name: "kiosk", Role: enroll.Edge}} {
			i.ClientHosts = []string{clientAt(i.Name).String()}
			m.ok(m.join(m.inviteWith(i)))
			m.start(i.Name, m.forClients(i.Name, "")...)
		}
		time.Sleep(3 * time.Second)
		f(m)
	})
}

func (m *mesh) addClient(name, via string) {
	m.Helper()
	s, err := m.dir(name).JoinClient(m.Context(), m.inviteWith(enroll.Invitation{Name: name, Role: enroll.Client, Via: clientAt(via)}), enroll.JoinOptions{Sockets: m})
	if m.ok(err); s.Host != clientAt(via).String() {
		m.Errorf("the client is to connect to %q", s.Host)
	}
}

func (m *mesh) renewClient(name string) (enroll.ClientStatus, error) {
	return m.dir(name).RenewClient(m.Context(), enroll.JoinOptions{Sockets: m})
}

// credentials are those of an application: whom it trusts, and how it logs in.
type credentials struct {
	tls  *tls.Config
	sasl goamqp.SASLType
}

func (m *mesh) trusting(dir string) *tls.Config {
	ca, err := os.ReadFile(m.dir(dir).Path(enroll.CAFile))
	m.ok(err)
	c := &tls.Config{RootCAs: x509.NewCertPool()}
	c.RootCAs.AppendCertsFromPEM(ca)
	return c
}

func (m *mesh) certificate(dir, cert, key string) credentials {
	pair, err := tls.LoadX509KeyPair(m.dir(dir).Path(cert), m.dir(dir).Path(key))
	m.ok(err)
	c := m.trusting(dir)
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return credentials{c, goamqp.SASLTypeExternal("")}
}

func (m *mesh) asClient(name string) credentials {
	return m.certificate(name, enroll.ClientCertFile, enroll.ClientKeyFile)
}

func (m *mesh) asUser(name, password string) credentials {
	return credentials{m.trusting("paris"), goamqp.SASLTypePlain(name, password)}
}

// connect verifies the server as any client would.
func (m *mesh) connect(at enroll.Address, c credentials) (*goamqp.Conn, error) {
	socket, err := m.Dial(m.Context(), "tcp", at.String())
	m.ok(err)
	m.Cleanup(func() { _ = socket.Close() })
	config := c.tls.Clone()
	config.ServerName = at.Host
	conn, err := goamqp.NewConn(m.Context(), tls.Client(socket, config), &goamqp.ConnOptions{SASLType: c.sasl})
	if err != nil {
		return nil, err
	}
	m.Cleanup(func() { _ = conn.Close() })
	_, err = conn.NewSession(m.Context(), nil) // a refusal follows the open
	return conn, err
}

func (m *mesh) login(site string, c credentials) *manager {
	m.Helper()
	conn, err := m.connect(clientAt(site), c)
	m.ok(err)
	client := &manager{mesh: m, conn: conn}
	client.session, err = conn.NewSession(m.Context(), nil)
	m.ok(err)
	client.replies, err = client.session.NewReceiver(m.Context(), "", &goamqp.ReceiverOptions{DynamicAddress: true, Credit: 100})
	m.ok(err)
	return client
}

func (m *mesh) refused(why string, at enroll.Address, c credentials) {
	if _, err := m.connect(at, c); err == nil {
		m.Helper()
		m.Errorf("%s: %s admits it", why, at)
	}
}

func (c *manager) isOpen() bool {
	select {
	case <-c.conn.Done():
		return false
	default:
		return true
	}
}

func (m *mesh) failsWith(err error, text string) {
	if m.Helper(); err == nil || !strings.Contains(err.Error(), text) {
		m.Errorf("got %v; want an error with %q", err, text)
	}
}

func TestClientIsRevokedEverywhere(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("billing", "kiosk")
		m.addClient("other", "rome")
		other := m.login("shop", m.asClient("other"))
		var clients []*manager
		for _, site := range []string{"rome", "shop", "kiosk"} {
			clients = append(clients, m.login(site, m.asClient("billing")))
		}
		m.ok(m.dir("paris").Revoke("billing"))
		time.Sleep(3 * time.Second)
		if slices.ContainsFunc(clients, (*manager).isOpen) || !other.isOpen() {
			m.Error("the revocation has closed the wrong connections")
		}
		m.refused("a revoked client", clientAt("shop"), m.asClient("billing"))
		_, err := m.renewClient("billing")
		m.failsWith(err, "client has been revoked")
	})
}

func TestOnlyCredentialsOpenTheClientListener(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.init("foreign")
		stranger := m.certificate("foreign", enroll.CertFile, enroll.KeyFile)
		stranger.tls.RootCAs = m.trusting("paris").RootCAs
		for why, c := range map[string]credentials{
			"no SASL":                  {m.trusting("paris"), nil},
			"ANONYMOUS":                {m.trusting("paris"), goamqp.SASLTypeAnonymous()},
			"no certificate":           {m.trusting("paris"), goamqp.SASLTypeExternal("")},
			"an unknown user":          m.asUser("ann", "secret"),
			"another mesh":             stranger,
			"a listener's certificate": m.certificate("shop", enroll.ListenerFile, enroll.KeyFile),
		} {
			m.refused(why, clientAt("rome"), c)
		}
	})
}

func TestClientsAndListenersAreNoSites(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("billing", "rome")
		for _, protocols := range [][]string{nil, {"sluice-crl/1"}} {
			socket, err := m.Dial(m.Context(), "tcp", at("paris").String())
			m.ok(err)
			config := m.asClient("billing").tls
			config.InsecureSkipVerify, config.NextProtos = true, protocols
			_, err = tls.Client(socket, config).Read(make([]byte, 1))
			m.failsWith(err, "remote error: tls")
			_ = socket.Close()
		}

		token := m.inviteWith(enroll.Invitation{Name: "oslo", Role: enroll.Interior, Via: clientAt("shop")})
		err := m.join(token)
		m.failsWith(err, "listener for clients")
		if errors.Is(err, enroll.ErrConnect) {
			m.Errorf("the refusal is reported as a failure to connect: %v", err)
		}

		// An interior site that is pointed at an edge site's listener does not take it for a router.
		m.add("lyon", enroll.Interior, "paris")
		m.stop("lyon")
		m.start("lyon", "host: paris, port: 1, peerIds: paris", "host: shop.example, port: 2")
		m.connected("lyon")
		if status := fmt.Sprint(m.routers["lyon"].Connectors()); !strings.Contains(status, "listener for clients") {
			m.Errorf("the connector has failed for another reason: %s", status)
		}
	})
}

func TestClientHostsAreApproved(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		token := m.inviteWith(enroll.Invitation{Name: "oslo", Role: enroll.Edge, ClientHosts: []string{"oslo.example:2"}})
		_, err := m.dir("oslo").Join(m.Context(), token, enroll.JoinOptions{Sockets: m, ClientHosts: []string{"oslo.example:2", "rome.example:2"}})
		m.failsWith(err, `not approved the client host "rome.example"`)
		m.ok(m.join(token))

		m.addClient("billing", "rome")
		shop, _ := m.ports.Load(clientAt("shop").String())
		m.ports.Store(clientAt("rome").String(), shop)
		_, err = m.connect(clientAt("rome"), m.asClient("billing"))
		m.failsWith(err, "valid for shop.example, not rome.example")
	})
}

func TestCertificatesForClientsAreRenewed(t *testing.T) {
	slow.Test(t)
	withClientSites(t, func(m *mesh) {
		m.addClient("billing", "kiosk")
		if s, err := m.renewClient("billing"); err != nil || s.NewCertificate || s.NewCA {
			m.Errorf("an early renewal: %+v, %v", s, err)
		}
		time.Sleep(shortLifetime + time.Minute)
		m.refused("an expired certificate", clientAt("shop"), m.asClient("billing"))
		m.ports.Delete(clientAt("kiosk").String())
		if s, err := m.renewClient("billing"); err != nil || !s.NewCertificate {
			m.Fatalf("a late renewal, at another site: %+v, %v", s, err)
		}
		m.login("rome", m.asClient("billing"))
		m.login("shop", m.asClient("billing"))
	})
}

const twoUsers = "user: [{name: ann, password: secret}, {name: bob, password: secret}]\n"

func TestMeshClientsOnlyReadManagement(t *testing.T) {
	slow.Test(t)
	const group = `policy: {enableVhostPolicy: true}
vhost: [{hostname: $default, groups: {all: {users: "*", remoteHosts: "*", sources: "*", targets: "*", allowDynamicSource: true%s}}}]`
	for name, c := range map[string]struct {
		policy string
		status int
	}{
		"no policy":       {"", 403},
		"policy":          {fmt.Sprintf(group, ""), 403},
		"changes allowed": {fmt.Sprintf(group, ", allowManagementChanges: true"), 201},
	} {
		t.Run(name, func(t *testing.T) {
			withClientSites(t, func(m *mesh) {
				m.addClient("billing", "rome")
				m.publishYAML(twoUsers + c.policy)
				for who, login := range map[string]credentials{
					"client": m.asClient("billing"), "user": m.asUser("ann", "secret"), "site": m.certificate("paris", enroll.CertFile, enroll.KeyFile),
				} {
					for _, site := range []string{"rome", "shop"} {
						client := m.login(site, login)
						for _, to := range []string{"$management", "_topo/0/paris/$management", "_edge/kiosk/$management"} {
							client.expect(200, to, "GET-TYPES", "org.amqp.management", map[string]any{})
							client.expect(c.status, to, "CREATE", "router.config.address", map[string]any{"prefix": who + site})
						}
						if c.status == 403 {
							client.expect(403, "$management", "CREATE", "org.apache.qpid.dispatch.router.connection.linkRoute", map[string]any{"pattern": "a", "direction": "in"})
						}
					}
				}
			})
		})
	}
}

// previewed returns whom the preview says that a configuration disconnects, as "site: who".
func (m *mesh) previewed(yaml string) (lines []string) {
	ctx, cancel := context.WithTimeout(m.Context(), time.Minute)
	defer cancel()
	answers, err := m.dir("paris").Preview(ctx, m.draft(yaml))
	m.ok(err)
	for _, a := range answers {
		for _, e := range a.Disconnects {
			lines = append(lines, a.Site+": "+e.What)
		}
	}
	slices.Sort(lines)
	return lines
}

func TestMeshUsers(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.ok(os.WriteFile(m.root+"/users", []byte("local:{plain}secret\n"), 0o600))
		m.publishYAML("user: [{name: ann, password: secret}, {name: bob, password: secret}, {name: eve, password: secret}]")
		m.stop("rome")
		m.start("rome", m.forClients("rome", ", saslUsersFile: "+m.root+"/users")...)
		time.Sleep(3 * time.Second)
		local, ann := m.login("rome", m.asUser("local", "secret")), m.login("rome", m.asUser("ann", "secret"))
		bob, eve := m.login("rome", m.asUser("bob", "secret")), m.login("shop", m.asUser("eve", "secret"))
		m.refused("a wrong password", clientAt("shop"), m.asUser("ann", "wrong"))
		for range 3 { // fewer failures may be typing mistakes, and are no problem
			m.refused("an edge site without --users", clientAt("kiosk"), m.asUser("ann", "secret"))
		}
		time.Sleep(2 * time.Second)
		if problems := fmt.Sprint(m.routers["kiosk"].Inside().Problems()); !strings.Contains(problems, "mesh update kiosk --users=yes") {
			m.Errorf("kiosk names no remedy: %s", problems)
		}

		const next = "user: [{name: ann}, {name: bob, password: other}]"
		if got := strings.Join(m.previewed(next), ", "); got != "rome: user bob, shop: user eve" {
			m.Errorf("the preview names %q", got)
		}
		m.publishYAML(next)
		if !local.isOpen() || !ann.isOpen() || bob.isOpen() || eve.isOpen() {
			m.Errorf("open: local %v, ann %v, bob %v, eve %v", local.isOpen(), ann.isOpen(), bob.isOpen(), eve.isOpen())
		}
		m.refused("the old password", clientAt("shop"), m.asUser("bob", "secret"))
		m.login("shop", m.asUser("bob", "other"))
	})
}

func TestPreviewNamesAbsentEdgeSites(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("shop", enroll.Edge, "paris")
		m.ok(m.join(m.invite("kiosk", enroll.Edge, "paris")))
		time.Sleep(2 * time.Second)
		const only = "policy: {enableVhostPolicy: true}\nvhost: [{hostname: $default, groups: {all: {users: '%s', remoteHosts: '*'}}}]\n"
		for users, want := range map[string]string{"shop, kiosk": "", "shop": "paris: edge router kiosk", "ann": "paris: edge router kiosk, paris: edge router shop"} {
			if got := strings.Join(m.previewed(fmt.Sprintf(only, users)), ", "); got != want {
				m.Errorf("a policy for %s: the preview names %q; want %q", users, got, want)
			}
		}
	})
}

func TestExistingSiteGetsClientHosts(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("billing", "rome")
		m.publishYAML(twoUsers)
		m.stop("paris")
		m.start("paris", m.forClients("paris", "")...)
		m.refused("no approved host", clientAt("paris"), m.asClient("billing"))
		m.ok(m.dir("paris").Update("paris", enroll.Update{ClientHosts: &[]string{clientAt("paris").String()}}))
		m.ok(m.dir("paris").Update("kiosk", enroll.Update{Users: new(true)}))
		m.ok(m.dir("paris").Update("shop", enroll.Update{ClientHosts: &[]string{"other.example:2"}}))
		m.ok(m.dir("paris").Update("rome", enroll.Update{ClientHosts: new([]string)}))
		time.Sleep(10 * time.Second)
		m.login("paris", m.asClient("billing"))
		ann := m.login("kiosk", m.asUser("ann", "secret"))
		m.refused("a replaced host", clientAt("shop"), m.asClient("billing"))
		m.refused("a withdrawn host", clientAt("rome"), m.asClient("billing"))

		m.ok(m.dir("paris").Update("kiosk", enroll.Update{Users: new(false)}))
		if time.Sleep(5 * time.Second); ann.isOpen() {
			m.Error("a user stays at an edge site that has lost the mark")
		}
		m.failsWith(ann.conn.Err(), "no longer in the mesh's configuration")
	})
}

func TestClientsFollowARotation(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("prompt", "kiosk")
		m.addClient("late", "kiosk")
		_, err := m.dir("paris").StartRotation(m.Context())
		m.ok(err)
		if s, err := m.renewClient("prompt"); err != nil || !s.NewCA || !s.NewCertificate {
			m.Fatalf("a renewal during the overlap: %+v, %v", s, err)
		}
		time.Sleep(5 * time.Second)
		prompt := m.login("shop", m.asClient("prompt"))
		m.login("shop", m.asClient("late"))

		_, err = m.dir("paris").FinishRotation(m.Context(), false)
		m.failsWith(err, "late")
		_, err = m.dir("paris").FinishRotation(m.Context(), true)
		m.ok(err)
		if time.Sleep(10 * time.Second); !prompt.isOpen() {
			m.Error("the end of the rotation has disconnected a renewed client")
		}
		m.login("rome", m.asClient("prompt"))
		old := m.asClient("late")
		old.tls.InsecureSkipVerify = true
		m.refused("a certificate of the old key", clientAt("shop"), old)
		_, err = m.renewClient("late")
		m.ok(err)
		m.login("shop", m.asClient("late"))
	})
}

func TestUsersAndClientsKeepTheirNames(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("billing", "rome")
		m.publishYAML(twoUsers)
		for _, role := range []string{enroll.Client, enroll.Edge} {
			_, err := m.dir("paris").Invite("Ann", role, at("paris"), time.Now().Add(time.Hour))
			m.failsWith(err, "is a user")
		}
		for _, name := range []string{"billing", "shop"} {
			_, err := m.dir("paris").Publish(m.draft("user: [{name: " + name + ", password: secret}]"))
			m.failsWith(err, "has the name of")
		}
	})
}

func TestListenerWithoutCertificateIsAProblem(t *testing.T) {
	slow.Test(t)
	withClientSites(t, func(m *mesh) {
		reports := func(site, want string) {
			t.Helper()
			got := ""
			for _, p := range m.routers[site].Inside().Problems() {
				if strings.Contains(p.Text, "listener for clients") {
					got += p.Text
				}
			}
			if !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s reports %q; want %q", site, got, want)
			}
		}
		reports("rome", "")
		m.stop("paris")
		m.stop("rome")
		m.ok(os.Remove(m.dir("rome").Path(enroll.ListenerFile)))
		m.start("rome", m.forClients("rome", "")...)
		time.Sleep(2 * time.Minute)
		reports("rome", "is missing: ")
		m.start("paris")
		time.Sleep(10 * time.Minute)
		reports("rome", "")
		m.ok(m.dir("paris").Update("rome", enroll.Update{ClientHosts: new([]string{})}))
		time.Sleep(5 * time.Second)
		reports("rome", "has no client hosts")
	})
}

func TestGroupsAndUsers(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		const policy = "policy: {enableVhostPolicy: true}\nvhost: [{hostname: $default, groups: {edges: {users: 'shop, kiosk', remoteHosts: '*'%s}, %s}}]\n"
		m.addClient("billing", "rome")
		m.publishYAML(fmt.Sprintf(policy, "", "old: {users: ann, remoteHosts: '*'}") + "user: [{name: ann, password: secret}]")
		ann, err := m.connect(clientAt("rome"), m.asUser("ann", "secret"))
		m.ok(err)
		next := fmt.Sprintf(policy, ", sources: a, allowTap: true, allowManagementChanges: true", "new: {users: bbo, remoteHosts: '*'}") + "user: [{name: bob, password: secret}]"
		answers, err := m.dir("paris").Preview(m.Context(), m.draft(next))
		m.ok(err)
		for _, want := range []string{
			"~ group edges of vhost $default changes allowManagementChanges, allowTap, sources}", "- group old of", "+ group new of",
			`lists "bbo"`, `user "bob" is in no group`, `client "billing" is in no group`,
		} {
			if got := fmt.Sprint(answers[1].Preview); !strings.Contains(got, want) || len(answers[1].Warnings) != 3 {
				t.Errorf("got %s; want %q", got, want)
			}
		}
		m.publishYAML(next)
		<-ann.Done()
		m.failsWith(ann.Err(), "amqp:unauthorized-access")
	})
}
