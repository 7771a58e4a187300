package scenarios

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/transport"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/web"
	"sluice/router/listen"
	"sluice/tests/harness/slow"
)

const lifetime = 12 * time.Second

// A mesh is routers on an in-memory network, in fake time. Its first site is paris.
type mesh struct {
	*testing.T
	root    string
	ports   sync.Map
	routers map[string]*router.Router
}

func withMesh(t *testing.T, f func(*mesh)) {
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{T: t, root: t.TempDir(), routers: map[string]*router.Router{}}
		m.init("paris")
		f(m)
	})
}

func (m *mesh) Listen(_, address string) (net.Listener, error) {
	q := web.NewQueue(&net.UnixAddr{Name: address})
	m.ports.Store(address, q)
	return q, nil
}

func (m *mesh) Dial(_ context.Context, _, address string) (net.Conn, error) {
	q, ok := m.ports.Load(address)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	if err, ok := q.(error); ok {
		return nil, err
	}
	here, there := amqptest.NewPipe(1 << 20)
	q.(*web.Queue).Put(there)
	return here, nil
}

func (m *mesh) ok(err error) {
	if m.Helper(); err != nil {
		m.Fatal(err)
	}
}

func (m *mesh) says(got any, want string) {
	if m.Helper(); !strings.Contains(fmt.Sprint(got), want) {
		m.Errorf("got %v; want %q", got, want)
	}
}

func (m *mesh) dir(name string) enroll.Dir { return enroll.Dir(m.root + "/" + name) }

func at(name string) enroll.Address { return enroll.Address{Host: name, Port: "1"} }

func (m *mesh) conf(s enroll.Site, peer string, discover bool) []byte {
	text := fmt.Sprintf("router: {id: %s, mode: %s}\nsslProfile: [{name: m, meshDir: %q}]\n", s.Name, s.Role, m.dir(s.Name))
	role := "edge"
	if s.Role == enroll.Interior {
		role = "inter-router"
		text += "listener: [{host: " + s.Name + ", port: 1, role: inter-router, acceptEdges: true, sslProfile: m, requireSsl: true, saslMechanisms: EXTERNAL}]\n"
	}
	if peer != "" {
		text += fmt.Sprintf("connector: [{host: %s, port: 1, peerIds: %[1]s, role: %s, sslProfile: m, discoverSites: %v}]\n", peer, role, discover)
	}
	return []byte(text)
}

func (m *mesh) init(name string) {
	m.ok(m.dir(name).Init(name, at(name), lifetime, m.conf(enroll.Site{Name: name, Role: enroll.Interior}, "", false)))
	m.start(name)
}

func (m *mesh) invite(name, role, via string) enroll.Token {
	t, err := m.dir("paris").Invite(name, role, at(via), time.Now().Add(time.Hour))
	m.ok(err)
	return t
}

func (m *mesh) join(t enroll.Token, discover bool) error {
	_, err := m.dir(t.Name).Join(m.Context(), t, enroll.JoinOptions{
		Sockets: m, Address: at(t.Name), Config: func(s enroll.Site, peer string) []byte { return m.conf(s, peer, discover) },
	})
	return err
}

func (m *mesh) add(name, role, via string, discover bool) {
	m.ok(m.join(m.invite(name, role, via), discover))
	m.start(name)
}

func (m *mesh) load(name string, o config.Options, edits ...string) (*config.Config, config.Problems) {
	text, err := os.ReadFile(m.dir(name).Path(enroll.ConfigFile))
	m.ok(err)
	return config.LoadText("site.yaml", strings.NewReplacer(edits...).Replace(string(text)), o)
}

// start skips the router's own check of its identity, so that edits reach its peers.
func (m *mesh) start(name string, edits ...string) {
	c, problems := m.load(name, config.Options{Elsewhere: true}, edits...)
	if c == nil {
		m.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c, Sockets: m})
	m.ok(err)
	m.routers[name] = r
	m.Cleanup(func() { _ = r.Close() })
	time.Sleep(time.Second)
}

func (m *mesh) stop(name string) {
	m.ports.Delete(at(name).String())
	m.ok(m.routers[name].Close())
}

// connected checks a router's peers, and returns the IDs of the connections.
func (m *mesh) connected(name string, want ...string) (ids []uint64) {
	m.Helper()
	synctest.Wait()
	var got []string
	for _, c := range m.routers[name].Inside().All() {
		c.Driver.Do(func(*transport.Conn) { got, ids = append(got, c.Handler.Container), append(ids, c.ID) })
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		m.Fatalf("%s is connected to %v; want %v", name, got, want)
	}
	slices.Sort(ids)
	return ids
}

func TestRenewalAndRevocationAcrossHops(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		m.add("shop", enroll.Edge, "rome", false)
		before := m.connected("rome", "paris", "shop")
		time.Sleep(lifetime)
		if !slices.Equal(before, m.connected("rome", "paris", "shop")) {
			m.Error("renewal dropped a connection")
		}
		for name := range m.routers {
			if c, err := m.dir(name).Certificate(); err != nil || time.Until(c.NotAfter) < lifetime/2 {
				m.Errorf("%s has not renewed: %v", name, err)
			}
		}
		old, err := os.ReadFile(m.dir("rome").Path(enroll.CRLFile))
		m.ok(err)
		m.ok(m.dir("paris").Revoke("shop"))
		time.Sleep(2 * time.Second)
		m.connected("rome", "paris")

		m.ok(os.WriteFile(m.dir("rome").Path(enroll.CRLFile), old, 0o600))
		time.Sleep(2 * time.Second)
		for _, name := range []string{"shop", "paris", "rome"} {
			m.stop(name)
		}
		m.start("rome")
		m.start("shop")
		m.connected("rome")
		sites, _ := m.dir("rome").Sites()
		m.says(sites, "shop edge revoked")
	})
}

func TestMeshOutlivesItsCA(t *testing.T) {
	slow.Bulk(t) // many TLS handshakes
	withMesh(t, func(m *mesh) {
		m.add("shop", enroll.Edge, "paris", true) // before it can know of the others
		m.add("rome", enroll.Interior, "paris", true)
		m.add("oslo", enroll.Interior, "paris", true)
		time.Sleep(5 * time.Second)
		m.stop("paris")
		time.Sleep(2 * lifetime)
		m.connected("rome", "oslo", "shop")
		if !m.routers["rome"].Inside().Certificates()[0].Overdue {
			m.Error("the failing renewal is not reported")
		}
		m.start("paris") // every certificate has expired
		time.Sleep(15 * time.Second)
		m.connected("paris", "oslo", "rome", "shop")

		m.ok(m.dir("paris").Revoke("rome"))
		time.Sleep(3 * time.Second)
		m.connected("rome")
		m.connected("oslo", "paris", "shop")
		if list := m.routers["oslo"].Connectors(); len(list) != 1 {
			m.Errorf("connectors after the revocation: %v", list)
		}
	})
}

func TestCertificateFixesIDAndRole(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris"), false))
		for want, edits := range map[string][]string{
			"is for an edge router, but is used by an interior router": {"mode: edge", "mode: interior", "role: edge", "role: inter-router"},
			`is for router "shop", but the router's id is "rome"`:      {"id: shop", "id: rome"},
		} {
			_, problems := m.load("shop", config.Options{}, edits...)
			m.says(problems, `is for the edge router "shop"`)
			m.start("shop", edits...)
			m.connected("paris")
			m.says(m.routers["shop"].Connectors()[0].Failure, want)
			m.stop("shop")
		}
		m.start("shop")
		c := m.routers["paris"].Inside().Find(m.connected("paris", "shop")[0])
		c.Driver.Do(func(*transport.Conn) {
			if r := c.Handler.Rights; c.Role != config.RoleEdge || r == nil || r.ReadOnly == "" {
				m.Errorf("role %s, rights %v", c.Role, r)
			}
		})
	})
}

func TestJoinResumes(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.init("other")
		m.says(m.join(m.invite("rome", enroll.Interior, "other"), false), "not from the CA that the token pins")
		token := m.invite("rome", enroll.Interior, "paris")
		m.ok(m.join(token, false))
		order := []string{enroll.CAFile, enroll.CRLFile, enroll.CertFile, enroll.ConfigFile}
		for i := range len(order) + 1 {
			for _, name := range order[i:] {
				m.ok(os.Remove(m.dir("rome").Path(name)))
			}
			m.ok(m.join(token, false))
		}
		m.start("rome")
		m.connected("paris", "rome")
		m.ok(m.dir("paris").Revoke("rome"))
		m.says(m.join(m.invite("rome", enroll.Interior, "paris"), false), "will not be overwritten")
	})
}

func TestStrangersAreBounded(t *testing.T) {
	withMesh(t, func(m *mesh) {
		for _, c := range []struct{ protocol, input, want string }{
			{"sluice-enroll/1", "", "malformed"},
			{"sluice-enroll/1", "\x00\x00\x00\x02{}", "malformed"},
			{"sluice-enroll/1", "AMQP\x00\x01\x00\x00", "malformed"},
			{"sluice-crl/1", "", "certificate required"},
			{"amqp", "AMQP\x00\x01\x00\x00", "certificate required"},
		} {
			p, err := listen.Dialer{Sockets: m, TLS: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{c.protocol}}}.Dial(m.Context(), "paris:1")
			m.ok(err)
			timeout := time.Second // so that the request timeout cannot stand in for the limit on size
			if c.input == "" {
				timeout = 6 * time.Second
			}
			_ = p.Conn.SetDeadline(time.Now().Add(timeout))
			_, _ = io.WriteString(p.Conn, c.input) // the refusal may come first
			reply, err := io.ReadAll(p.Conn)
			m.says(fmt.Sprint(string(reply), err), c.want)
			_ = p.Conn.Close()
		}
	})
}
