package sites

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

// blockOverlay fails the new overlay and enrolment connections of these sites, and lets AMQP connections pass. The sites then
// cannot catch up, as on a line that is too slow.
func (m *mesh) blockOverlay(sites ...string) { m.slowed.Store(sites) }

// siteSockets are the sockets of one site, to which blockOverlay applies.
type siteSockets struct {
	*mesh
	site string
}

func (s siteSockets) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := s.mesh.Dial(ctx, network, address)
	sites, _ := s.slowed.Load().([]string)
	if to, _, _ := strings.Cut(address, ":"); err == nil && (slices.Contains(sites, s.site) || slices.Contains(sites, to)) {
		return onlyAMQP{c}, nil
	}
	return c, err
}

type onlyAMQP struct{ net.Conn }

func (c onlyAMQP) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("sluice-crl/1")) || bytes.Contains(b, []byte("sluice-enroll/1")) { // ALPN names in the ClientHello
		return 0, syscall.ECONNRESET
	}
	return c.Conn.Write(b)
}

// retryTime is enough for the longest pauses of a connector and of its overlay connection.
const retryTime = 15 * time.Second

// missedChanges are the changes that a site must not route without.
var missedChanges = map[string]func(*mesh){
	"configuration": func(m *mesh) { m.publishYAML("user: [{name: ann, password: secret}]") },
	"revocation": func(m *mesh) {
		m.ok(m.dir("paris").Revoke("gone"))
		time.Sleep(5 * time.Second)
	},
}

func TestReturningSiteCatchesUpFirst(t *testing.T) {
	for change, apply := range missedChanges {
		for _, role := range []string{enroll.Interior, enroll.Edge} {
			t.Run(change+"/"+role+" dials", func(t *testing.T) {
				withMesh(t, func(m *mesh) {
					name := strings.Repeat("x", 63) // the longest name, for the longest open
					m.ok(m.join(m.invite("gone", enroll.Edge, "paris")))
					m.add(name, role, "paris")
					m.stop(name)
					apply(m)
					m.blockOverlay("paris")
					m.start(name)
					time.Sleep(time.Minute)
					m.connected("paris")
					if got := fmt.Sprint(m.routers[name].Inside().Problems()); !strings.Contains(got, "must first fetch") {
						t.Errorf("the problems do not give the reason: %s", got)
					}
					m.blockOverlay()
					time.Sleep(retryTime)
					m.connected("paris", name)
				})
			})
			t.Run(change+"/dialled by "+role, func(t *testing.T) {
				withMesh(t, func(m *mesh) {
					m.ok(m.join(m.invite("gone", enroll.Edge, "paris")))
					m.add("rome", enroll.Interior, "paris")
					m.add("oslo", role, "paris")
					m.publishYAML("user: [{name: bob, password: secret}]")
					m.stop("rome")
					apply(m)
					m.stop("oslo")
					m.stop("paris")
					m.blockOverlay("rome")
					m.start("rome")
					m.start("oslo", "host: paris", "host: rome", "peerIds: paris", "peerIds: rome")
					time.Sleep(time.Minute)
					m.connected("rome")
					m.blockOverlay()
					time.Sleep(retryTime)
					if change == "configuration" && role == enroll.Edge { // oslo has no password verifiers to give
						m.connected("rome")
						m.start("paris")
						time.Sleep(retryTime)
						m.connected("rome", "oslo", "paris")
						return
					}
					m.connected("rome", "oslo")
				})
			})
		}
	}
}

// A site that has missed nothing does not depend on the overlay, and a change does not interrupt a site that is connected.
func TestCurrentSiteIsNotHeldUp(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.publishYAML(onlyAnn)
		m.stop("rome")
		m.blockOverlay("paris")
		m.start("rome")
		m.connected("paris", "rome")
		id := m.routers["rome"].Inside().All()[0].ID
		m.blockOverlay()
		version := m.publishYAML(onlyAnn + "address: [{prefix: a}]")
		time.Sleep(retryTime)
		m.inForce(version, "rome")
		if now := m.routers["rome"].Inside().All()[0].ID; now != id {
			t.Errorf("connection %d has been replaced by %d", id, now)
		}
	})
}

// The long pause that a connector has reached during an outage does not apply to its attempt after the catch-up.
func TestCatchUpIsQuickAfterAnOutage(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.stop("rome")
		version := m.publishYAML(onlyAnn)
		m.stop("paris")
		m.start("rome")
		time.Sleep(time.Minute)
		m.blockOverlay("rome")
		m.start("paris")
		for deadline := time.Now().Add(retryTime); !strings.Contains(m.routers["rome"].Connectors()[0].Failure, "must first fetch"); {
			if time.Now().After(deadline) {
				t.Fatal("rome has not found out that it is behind")
			}
			time.Sleep(10 * time.Millisecond)
		}
		m.blockOverlay()
		time.Sleep(2 * time.Second)
		m.inForce(version, "rome")
		m.connected("rome", "paris")
	})
}

// An edge site that was offline together with its hub must not reach the mesh through that hub before it has caught up too.
func TestHubWaitsForItsStragglers(t *testing.T) {
	for _, slow := range []bool{false, true} {
		withMesh(t, func(m *mesh) {
			m.add("rome", enroll.Interior, "paris")
			m.add("shop", enroll.Edge, "rome")
			m.stop("shop")
			m.stop("rome")
			version := m.publishYAML("address: [{prefix: a}]")
			m.stop("paris")
			if slow {
				m.blockOverlay("shop")
			}
			m.start("rome")
			m.start("shop")
			m.connected("rome", "shop")
			id := m.routers["shop"].Inside().All()[0].ID
			m.start("paris")
			for range 300 {
				time.Sleep(100 * time.Millisecond)
				if len(m.routers["rome"].Inside().All()) == 2 {
					m.inForce(version, "shop")
				}
			}
			if slow {
				m.connected("rome", "paris")
				m.blockOverlay()
				time.Sleep(retryTime)
			} else if now := m.routers["shop"].Inside().All()[0].ID; now != id {
				t.Errorf("connection %d has been replaced by %d", id, now)
			}
			m.connected("rome", "paris", "shop")
		})
	}
}

// An edge site that stays ahead of its hub, and keeps trying, does not extend the time that the hub gives its stragglers.
func TestSiteAheadDoesNotProtectStragglers(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.add("shop", enroll.Edge, "rome")
		m.add("kiosk", enroll.Edge, "paris")
		m.stop("shop")
		m.stop("rome")
		m.publishYAML("address: [{prefix: a}]")
		backup := m.storedDocuments("paris")
		m.publishYAML("address: [{prefix: b}]")
		m.stop("kiosk")
		m.stop("paris")
		m.ok(os.WriteFile(m.dir("paris").Path(documentJSON), backup, 0o600))
		m.blockOverlay("shop", "kiosk")
		m.start("rome")
		m.start("shop")
		m.start("kiosk", "host: paris", "host: rome", "peerIds: paris", "peerIds: rome")
		m.connected("rome", "shop")
		m.start("paris")
		time.Sleep(30 * time.Second)
		m.connected("rome", "paris")
	})
}

// The only site with passwords is restored from a backup that is older than they are.
func TestRestoredHubRoutesWithoutLostPasswords(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		const users = "user: [{name: ann, password: second}]\n"
		m.addClient("app", "rome")
		m.addClient("gone", "rome")
		m.publishYAML("user: [{name: ann, password: first}]\n" + admitting("ann, app, gone"))
		m.stop("rome")
		m.stop("shop")
		backup := m.storedDocuments("paris")
		second := m.publishYAML(users + admitting("ann, app"))
		m.stop("paris")
		m.ok(os.WriteFile(m.dir("paris").Path(documentJSON), backup, 0o600))
		m.start("paris")
		time.Sleep(retryTime)
		m.connected("paris") // the passwords may still come
		time.Sleep(time.Minute)
		m.connected("paris", "kiosk")
		if got := fmt.Sprint(m.outdatedSites("paris")); !strings.Contains(got, `run "sluice mesh apply"`) {
			t.Errorf("the problems do not give the remedy: %s", got)
		}

		// Sites that have missed the change cannot get the passwords either.
		m.start("rome", m.forClients("rome", "")...)
		m.start("shop", m.forClients("shop", "")...)
		time.Sleep(time.Minute)
		m.connected("paris", "kiosk", "rome", "shop")
		m.inForce(second, "paris", "rome", "shop")
		m.login("rome", m.asClient("app"))
		m.refused("a client that has lost the permission", clientAt("rome"), m.asClient("gone"))
		m.loginFails("rome", m.asUser("ann", "first"), tryAgain)
		m.loginFails("rome", m.asUser("ann", "second"), tryAgain)

		m.publishYAML(users + admitting("ann, app"))
		m.login("rome", m.asUser("ann", "second"))
		if got := m.outdatedSites("rome"); got != nil {
			t.Errorf("problems remain: %s", got)
		}
	})
}

// The SASL outcomes auth and sys-temp, as go-amqp reports them.
const wrongPassword, tryAgain = "code 0x1", "code 0x4"

func (m *mesh) loginFails(site string, c credentials, text string) {
	m.Helper()
	_, err := m.connect(clientAt(site), c)
	m.failsWith(err, text)
}

func TestEarlyLoginFailsAsTemporary(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("app", "rome")
		m.publishYAML("user: [{name: bob, password: secret}]\n" + admitting("bob"))
		m.stop("rome")
		m.publishYAML("user: [{name: ann, password: secret}, {name: bob}]\n" + admitting("ann, app, bob"))
		ann, wrong := m.asUser("ann", "secret"), m.asUser("ann", "wrong")
		m.blockOverlay("rome", "oslo")
		m.start("rome", m.forClients("rome", "")...)
		m.ok(m.join(m.inviteWith(enroll.Invitation{Name: "oslo", Role: enroll.Interior, ClientHosts: []string{clientAt("oslo").String()}})))
		m.start("oslo", m.forClients("oslo", "")...)
		time.Sleep(time.Minute)
		m.loginFails("rome", ann, tryAgain)
		m.loginFails("oslo", ann, tryAgain)
		m.loginFails("rome", m.asClient("app"), "try again")
		m.login("rome", m.asUser("bob", "secret"))

		m.blockOverlay()
		time.Sleep(retryTime)
		for _, site := range []string{"rome", "oslo"} {
			m.login(site, ann)
			m.loginFails(site, wrong, wrongPassword)
		}

		m.stop("paris")
		m.stop("rome")
		m.start("rome", m.forClients("rome", "")...)
		m.loginFails("rome", wrong, tryAgain)
		time.Sleep(time.Minute)
		m.loginFails("rome", wrong, wrongPassword)
	})
}

// admitting returns a policy that admits the edge sites of withClientSites, and some users.
func admitting(users string) string {
	return `policy: {enableVhostPolicy: true}
vhost: [{hostname: $default, groups: {g: {users: "shop, kiosk, ` + users + `", remoteHosts: "*", sources: "*", targets: "*", allowDynamicSource: true, allowAnonymousSender: true}}}]
`
}

// A site whose own file conflicts with a new version rejoins the mesh, but not with its old access rules.
func TestRefusingSiteDropsOldAccess(t *testing.T) {
	const users = "user: [{name: ann, password: secret}, {name: bob, password: secret}]\n"
	for _, c := range []struct {
		name, own, shared string
		admitsAnn         bool
	}{
		{"address", "address: [{prefix: own}]", "address: [{prefix: own, priority: 1}]\n" + admitting("ann"), true},
		{"vhost", "vhost: [{hostname: own, groups: {}}]", strings.Replace(admitting("ann"), "vhost: [", "vhost: [{hostname: own, maxConnections: 1, groups: {}}, ", 1), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			withClientSites(t, func(m *mesh) {
				first := m.publishYAML(users + admitting("ann, bob"))
				start := func() { m.start("rome", append(m.forClients("rome", ""), localSections(c.own)...)...) }
				m.stop("rome")
				start()
				ann, bob := m.login("rome", m.asUser("ann", "secret")), m.login("rome", m.asUser("bob", "secret"))
				second := m.publishYAML(users + c.shared)
				if ann.isOpen() != c.admitsAnn || bob.isOpen() {
					t.Errorf("open: ann %v, bob %v", ann.isOpen(), bob.isOpen())
				}
				m.stop("rome")
				start()
				time.Sleep(time.Minute)
				m.inForce(first, "rome")
				m.connected("rome", "paris")
				m.refused("a user who has lost the permission", clientAt("rome"), m.asUser("bob", "secret"))
				if c.admitsAnn {
					m.login("rome", m.asUser("ann", "secret"))
				} else {
					m.loginFails("rome", m.asUser("ann", "secret"), "connect to another site")
				}

				corrected, _ := m.load("rome", config.Options{Elsewhere: true}, m.forClients("rome", "")...)
				_, err := m.routers["rome"].Reload(corrected)
				m.ok(err)
				time.Sleep(time.Second)
				m.inForce(second, "rome")
				m.login("rome", m.asUser("ann", "secret"))
			})
		})
	}
}
