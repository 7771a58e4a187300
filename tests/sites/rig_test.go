package sites

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/transport"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/logging"
	"sluice/router/control/web"
)

const lifetime = 24 * time.Hour

// A mesh is routers on an in-memory network, in fake time. Its first site is paris.
type mesh struct {
	*testing.T
	root    string
	ports   sync.Map
	slowed  atomic.Value // []string; see blockOverlay
	routers map[string]*router.Router
	logs    map[string]*logging.Logs // of the routers that need one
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
	here, there := amqptest.NewPipe(1 << 20)
	q.(*web.Queue).Put(there)
	return here, nil
}

func (m *mesh) ok(err error) {
	if m.Helper(); err != nil {
		m.Fatal(err)
	}
}

func (m *mesh) dir(name string) enroll.Dir { return enroll.Dir(m.root + "/" + name) }

func at(name string) enroll.Address { return enroll.Address{Host: name, Port: "1"} }

func (m *mesh) conf(s enroll.Site, peer string) []byte {
	text := fmt.Sprintf("router: {id: %s, mode: %s}\nsslProfile: [{name: m, uidFormat: n, meshDir: %q}]\n", s.Name, s.Role, m.dir(s.Name))
	role := "edge"
	if s.Role == enroll.Interior {
		role = "inter-router"
		text += "listener: [{host: " + s.Name + ", port: 1, role: inter-router, acceptEdges: true, sslProfile: m, requireSsl: true, saslMechanisms: EXTERNAL}]\n"
	}
	if peer != "" {
		text += fmt.Sprintf("connector: [{host: %s, port: 1, peerIds: %[1]s, role: %s, sslProfile: m}]\n", peer, role)
	}
	return []byte(text)
}

func (m *mesh) init(name string) {
	m.ok(m.dir(name).Init(name, at(name), lifetime, m.conf(enroll.Site{Name: name, Role: enroll.Interior}, "")))
	m.start(name)
}

func (m *mesh) invite(name, role, via string) enroll.Token {
	t, err := m.dir("paris").Invite(name, role, at(via), time.Now().Add(time.Hour))
	m.ok(err)
	return t
}

func (m *mesh) join(t enroll.Token) error {
	_, err := m.dir(t.Name).Join(m.Context(), t, enroll.JoinOptions{
		Sockets: m, Address: at(t.Name), Config: func(s enroll.Site, peer string) []byte { return m.conf(s, peer) },
	})
	return err
}

func (m *mesh) add(name, role, via string) {
	m.ok(m.join(m.invite(name, role, via)))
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
	r, err := router.Start(router.Options{Config: c, Sockets: siteSockets{m, name}, Logs: m.logs[name]})
	m.ok(err)
	m.routers[name] = r
	m.Cleanup(func() { _ = r.Close() })
	time.Sleep(time.Second)
}

func (m *mesh) stop(name string) {
	m.ports.Delete(at(name).String())
	m.ok(m.routers[name].Close())
}

// connected checks a router's peers.
func (m *mesh) connected(name string, want ...string) {
	m.Helper()
	synctest.Wait()
	var got []string
	for _, c := range m.routers[name].Inside().All() {
		c.Driver.Do(func(*transport.Conn) { got = append(got, c.Handler.Container) })
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		m.Fatalf("%s is connected to %v; want %v", name, got, want)
	}
}
