package compat

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/Azure/go-amqp"

	"sluice/amqp/amqptest"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/logging"
	"sluice/router/control/web"
)

// A storedMesh runs the site directories of a release in this process. Its time is fake, and its network is in memory, because
// the certificates and tokens expire, and the signed addresses have fixed ports.
type storedMesh struct {
	stored
	t       *testing.T
	ports   sync.Map // port → *web.Queue
	routers map[string]*router.Router
	configs map[string]*config.Config
}

func checkStoredSites(t *testing.T, s stored, _ version) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(s.Written) + time.Minute)
		m := &storedMesh{stored: s, t: t, routers: map[string]*router.Router{}, configs: map[string]*config.Config{}}
		defer m.stopAll()
		m.checkRosters()
		for _, site := range []string{"paris", "rome", "shop"} { // alone, a site has only what it has stored
			m.start(site)
			m.checkSiteAlone(site)
			m.stopAll()
		}
		m.start("paris", "rome", "shop")
		m.deliver("rome", "shop")
		m.checkTokens()
		m.stopAll()
		m.checkRenewal()
	})
}

// Listen implements listen.Sockets.
func (m *storedMesh) Listen(_, address string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(address)
	queue := web.NewQueue(&net.UnixAddr{Name: address})
	m.ports.Store(port, queue)
	return queue, err
}

// Dial implements listen.Sockets.
func (m *storedMesh) Dial(_ context.Context, _, address string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(address)
	queue, ok := m.ports.Load(port)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	here, there := amqptest.NewPipe(1 << 20)
	queue.(*web.Queue).Put(there)
	return here, nil
}

func (m *storedMesh) dir(name string) enroll.Dir { return enroll.Dir(filepath.Join(m.home, name)) }

// start starts the routers of sites, and gives them time to connect.
func (m *storedMesh) start(sites ...string) {
	m.t.Helper()
	for _, site := range sites {
		c, problems := config.LoadText(enroll.ConfigFile, readFile(m.t, string(m.dir(site)), enroll.ConfigFile), config.Options{})
		if c == nil {
			m.t.Fatalf("%s: %v", site, problems)
		}
		if warnings := m.dir(site).Warnings(); len(warnings) > 0 {
			m.t.Errorf("%s: %q", site, warnings)
		}
		r, err := router.Start(router.Options{Config: c, Sockets: m, Logs: logging.New(logging.Options{Stderr: io.Discard, Stdout: io.Discard})})
		must(m.t, err)
		m.routers[site], m.configs[site] = r, c
	}
	time.Sleep(30 * time.Second)
}

func (m *storedMesh) stopAll() {
	m.ports.Clear()
	for _, r := range m.routers {
		must(m.t, r.Close())
	}
	clear(m.routers)
}

func (m *storedMesh) asJSON(value any) any {
	text, err := json.Marshal(value)
	must(m.t, err)
	return parseJSON(m.t, string(text))
}

func (m *storedMesh) checkRosters() {
	for _, site := range []string{"paris", "rome"} {
		list, _, err := m.dir(site).List()
		must(m.t, err)
		wantIncluded(m.t, "the roster at "+site, m.asJSON(list), m.Rosters[site])
	}
}

// dial connects to a site's listener with this name.
func (m *storedMesh) dial(site, listener string) net.Conn {
	listeners := m.configs[site].Listeners
	socket, err := m.Dial(m.t.Context(), "", listeners[slices.IndexFunc(listeners, func(l config.Listener) bool { return l.Name == listener })].Address())
	must(m.t, err)
	return socket
}

// withSession connects over a socket, and returns the error of that or of use.
func (m *storedMesh) withSession(socket net.Conn, login amqp.SASLType, use func(context.Context, *amqp.Session) error) error {
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	conn, err := amqp.NewConn(ctx, socket, &amqp.ConnOptions{SASLType: login})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	s, err := conn.NewSession(ctx, nil)
	if err != nil {
		return err
	}
	return use(ctx, s)
}

// query returns a site's entities of a type, in the form of "sluice manage query".
func (m *storedMesh) query(site, entityType string) any {
	var rows []map[string]any
	must(m.t, m.withSession(m.dial(site, "amqp"), nil, func(ctx context.Context, s *amqp.Session) error {
		replies, err := s.NewReceiver(ctx, "", &amqp.ReceiverOptions{DynamicAddress: true})
		must(m.t, err)
		requests, err := s.NewSender(ctx, "$management", nil)
		must(m.t, err)
		must(m.t, requests.Send(ctx, &amqp.Message{
			Properties:            &amqp.MessageProperties{ReplyTo: new(replies.Address())},
			ApplicationProperties: map[string]any{"operation": "QUERY", "entityType": entityType},
			Value:                 map[string]any{"attributeNames": []any{}},
		}, nil))
		reply, err := replies.Receive(ctx, nil)
		must(m.t, err)
		table := reply.Value.(map[string]any)
		for _, values := range table["results"].([]any) {
			row := map[string]any{}
			for i, name := range table["attributeNames"].([]any) {
				row[name.(string)] = values.([]any)[i]
			}
			rows = append(rows, row)
		}
		return nil
	}))
	return m.asJSON(rows)
}

// deliver sends a message from one site to another.
func (m *storedMesh) deliver(from, to string) {
	m.t.Helper()
	must(m.t, m.withSession(m.dial(to, "amqp"), nil, func(ctx context.Context, s *amqp.Session) error {
		in, err := s.NewReceiver(ctx, "orders", nil)
		must(m.t, err)
		return m.withSession(m.dial(from, "amqp"), nil, func(ctx context.Context, s *amqp.Session) error {
			out, err := s.NewSender(ctx, "orders", nil)
			must(m.t, err)
			_, err = out.SendWithReceipt(ctx, amqp.NewMessage(nil), nil)
			must(m.t, err)
			_, err = in.Receive(ctx, nil)
			return err
		})
	}))
}

// dialClient connects to the listener for remote clients. An empty password stands for the certificate in the user's directory.
func (m *storedMesh) dialClient(user, password string) (net.Conn, amqp.SASLType) {
	settings := &tls.Config{ServerName: "127.0.0.1", RootCAs: x509.NewCertPool()}
	settings.RootCAs.AppendCertsFromPEM([]byte(readFile(m.t, m.home, "billing/ca.pem")))
	login := amqp.SASLTypePlain(user, password)
	if password == "" {
		certificate, err := tls.LoadX509KeyPair(m.dir(user).Path(enroll.ClientCertFile), m.dir(user).Path(enroll.ClientKeyFile))
		must(m.t, err)
		settings.Certificates, login = []tls.Certificate{certificate}, amqp.SASLTypeExternal("")
	}
	return tls.Client(m.dial("paris", "clients"), settings), login
}

// attach logs in like dialClient, and attaches a sender.
func (m *storedMesh) attach(user, password, target string) error {
	conn, login := m.dialClient(user, password)
	return m.withSession(conn, login, func(ctx context.Context, s *amqp.Session) error {
		_, err := s.NewSender(ctx, target, nil)
		return err
	})
}

func (m *storedMesh) wantError(what string, err error, part string) {
	m.t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		m.t.Errorf("%s: got the error %v, want %q", what, err, part)
	}
}

// wantRevoked checks that paris has refused a site or client because of its revocation, and not for some other reason.
func (m *storedMesh) wantRevoked(name string) {
	m.t.Helper()
	synctest.Wait()
	log := fmt.Sprint(m.routers["paris"].Inside().Logs.Recent(1000))
	if !regexp.MustCompile(`CN=` + name + `\S* has been revoked`).MatchString(log) {
		m.t.Errorf("paris does not refuse %s as revoked: %s", name, log)
	}
}

func (m *storedMesh) checkSiteAlone(site string) {
	if m.since("0.3") {
		m.wantMeshSettings(m.t, site, func(entityType string) any { return m.query(site, entityType) })
		documents, err := m.dir(site).Documents()
		must(m.t, err)
		if documents.Find(documents.Newest().Previous) == nil {
			m.t.Errorf("%s has no configuration to roll back to", site)
		}
	}
	if site != "paris" {
		return
	}
	if m.since("0.3") {
		must(m.t, m.attach("alice", "secret", "orders"))
		must(m.t, m.attach("zoë", "other secret", "payroll"))
		must(m.t, m.attach("billing", "", "orders"))
		m.wantError("a wrong password", m.attach("alice", "wrong", "orders"), "auth")
		m.wantError("a forbidden address", m.attach("alice", "secret", "payroll"), "amqp:unauthorized-access")
		revoked, _ := m.dialClient("fired", "")
		_, err := revoked.Read(make([]byte, 1)) // a write could fail before the client has read the TLS alert
		_ = revoked.Close()
		m.wantError("a revoked client", err, "certificate")
		m.wantRevoked("fired")
	}
	m.start("closed")
	m.wantRevoked("closed")
}

// join redeems a stored token for a directory.
func (m *storedMesh) join(name, dir string) error {
	token, err := enroll.ParseToken(readFile(m.t, m.home, name+".token"))
	must(m.t, err)
	options := enroll.JoinOptions{Sockets: m}
	if token.Role == enroll.Client {
		_, err = m.dir(dir).JoinClient(m.t.Context(), token, options)
		return err
	}
	options.Config = func(enroll.Site, string) []byte { // that of shop, with another name and port for clients
		local := fmt.Sprintf("port: %s\n", m.configs["shop"].Listeners[0].Port)
		return []byte(strings.NewReplacer("id: shop", "id: "+name, string(m.dir("shop")), string(m.dir(dir)), local, "port: 1\n").
			Replace(readFile(m.t, m.home, "shop/sluice.conf")))
	}
	_, err = m.dir(dir).Join(m.t.Context(), token, options)
	return err
}

func (m *storedMesh) checkTokens() {
	must(m.t, m.join("oslo", "oslo"))
	m.start("oslo")
	m.deliver("oslo", "rome")
	m.wantError("a used token", m.join("oslo", "thief"), "used")
	if m.since("0.3") {
		must(m.t, m.join("late", "late"))
		must(m.t, m.attach("late", "", "orders"))
	} else { // in later meshes, the rotation has ended this token anyway
		m.wantError("a token that was used before", m.join("shop", "burglar"), "used")
	}
}

// checkRenewal shows that the CA's key and its record of the sites and clients are whole.
func (m *storedMesh) checkRenewal() {
	time.Sleep(200 * 24 * time.Hour)
	m.start("paris", "rome", "shop")
	time.Sleep(5 * time.Minute)
	for site := range m.routers {
		certificate, err := m.dir(site).Certificate()
		must(m.t, err)
		if age := time.Since(certificate.NotBefore); age > 24*time.Hour {
			m.t.Errorf("%s has not renewed its certificate for %v", site, age)
		}
	}
	if m.since("0.3") {
		before := readFile(m.t, m.home, "billing/client.pem")
		_, err := m.dir("billing").RenewClient(m.t.Context(), enroll.JoinOptions{Sockets: m})
		must(m.t, err)
		if readFile(m.t, m.home, "billing/client.pem") == before {
			m.t.Error("billing has not renewed its certificate")
		}
		must(m.t, m.attach("billing", "", "orders"))
		_, err = m.dir("fired").RenewClient(m.t.Context(), enroll.JoinOptions{Sockets: m})
		m.wantError("the renewal of a revoked client", err, "revoked")
	}
	m.deliver("shop", "rome")
}
