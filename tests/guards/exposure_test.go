package guards

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/oauth/oauthtest"
)

const otherMachine = "127.0.0.2"

// An entrance says how peers get in at a listener on all interfaces. None of them sets authenticatePeer: yes or requireSsl: yes,
// unless the way to log in demands that.
type entrance struct {
	name     string
	listener map[string]any
	router   string // attributes of the router section
	sections string
	login    *login         // the peer that must be admitted, or nil if the listener must not open
	refusal  string         // why it must not open, if not for the lack of a login
	open     bool           // peers without a login are admitted too
	roots    *x509.CertPool // if not nil, the CA of the listener's certificate
	kinds    []string       // if not nil, the only kinds of listener that offer this login
}

func entrances(t *testing.T, c *credentials) []entrance {
	issuer := oauthtest.New("")
	idp := httptest.NewServer(issuer)
	t.Cleanup(idp.Close)
	issuer.URL = idp.URL
	provider := fmt.Sprintf("oauthProvider: {name: idp, issuer: %q, audiences: %s}", idp.URL, oauthtest.Audience)
	token := &login{user: "alice", password: issuer.Token("alice", nil)}

	service := &rig{T: t, credentials: c, role: "normal", settings: settings{listener: authenticate}}
	service.start()
	_, port, _ := net.SplitHostPort(service.addr(false).String())

	sasldb, err := filepath.Abs("../../router/control/auth/sasldb/testdata/small.sasldb")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(c.dir, "qdrouterd.conf"), []byte("sasldb_path: "+sasldb+"\n"), 0o600))
	site, siteCA := siteWithAlice(t)

	forClients := []string{"normal", "normal over HTTP", "route-container"}
	type attributes = map[string]any
	alice, users := &login{user: "alice"}, filepath.Join(c.dir, "users")
	return []entrance{
		{name: "nothing"},
		{name: "only a certificate", listener: attributes{"sslProfile": "tls"}},
		{name: "only a password mechanism", listener: attributes{"saslMechanisms": "PLAIN"}},
		{name: "users without TLS", listener: attributes{"saslUsersFile": users}, refusal: "passwords to 0.0.0.0:0 in clear text"},
		{name: "users", listener: attributes{"saslUsersFile": users, "requireSsl": false}, login: alice},
		{name: "users over TLS", listener: attributes{"saslUsersFile": users, "sslProfile": "tls"}, login: alice},
		{name: "Cyrus without TLS", router: "saslConfigDir: DIR", refusal: "passwords to 0.0.0.0:0 in clear text"},
		{name: "Cyrus", listener: attributes{"requireSsl": false}, router: "saslConfigDir: DIR", login: &login{user: "test@domain.com", password: "secret"}},
		{name: "token without TLS", listener: attributes{"oauthProvider": "idp"}, sections: provider, refusal: "tokens to 0.0.0.0:0 in clear text", kinds: forClients},
		{name: "token", listener: attributes{"oauthProvider": "idp", "requireSsl": false}, sections: provider, login: token, kinds: forClients},
		{name: "token or $cbs", listener: attributes{"oauthProvider": "idp", "saslMechanisms": "PLAIN ANONYMOUS", "requireSsl": false}, sections: provider, login: token, kinds: forClients},
		{name: "service", listener: attributes{"saslPlugin": "s", "requireSsl": false}, sections: "authServicePlugin: {name: s, host: 127.0.0.1, port: " + port + "}", login: alice},
		{name: "client certificate", listener: attributes{"saslMechanisms": "EXTERNAL", "sslProfile": "tls"}, login: &login{cert: &c.good}},
		{name: "certificate or password", listener: attributes{"saslMechanisms": "EXTERNAL PLAIN", "sslProfile": "tls", "saslUsersFile": users}, login: alice},
		{name: "mesh user", listener: attributes{"meshClients": true, "sslProfile": "mesh"}, sections: site, login: alice, roots: siteCA, kinds: []string{"normal"}},
		{name: "authenticatePeer: no", listener: attributes{"authenticatePeer": false}, login: new(login), open: true},
		{name: "optional users", listener: attributes{"authenticatePeer": false, "saslUsersFile": users, "requireSsl": false}, login: alice, open: true},
		{name: "required users without TLS", listener: attributes{"authenticatePeer": true, "saslUsersFile": users}, refusal: "passwords to 0.0.0.0:0 in clear text"},
		{name: "allowInsecure with users", listener: attributes{"allowInsecure": true, "saslUsersFile": users}, login: alice},
		{name: "allowInsecure with Cyrus", listener: attributes{"allowInsecure": true}, router: "saslConfigDir: DIR", login: &login{user: "test@domain.com", password: "secret"}},
		{name: "allowInsecure with tokens", listener: attributes{"allowInsecure": true, "oauthProvider": "idp"}, sections: provider, login: token, kinds: forClients},
		{name: "allowInsecure with optional users", listener: attributes{"allowInsecure": true, "authenticatePeer": false, "saslUsersFile": users}, login: alice, open: true},
		{name: "allowInsecure", listener: attributes{"allowInsecure": true}, login: new(login), open: true},
		{name: "ANONYMOUS", listener: attributes{"saslMechanisms": "ANONYMOUS"}, login: new(login), open: true},
	}
}

// siteWithAlice creates the site R, whose mesh has the user alice. It returns the site's sslProfile as an item of a list.
func siteWithAlice(t *testing.T) (profile string, ca *x509.CertPool) {
	dir := enroll.Dir(filepath.Join(t.TempDir(), "site"))
	must(t, dir.InitWith("R", enroll.Address{Host: "localhost", Port: "3"}, 24*time.Hour, []string{"localhost:5671"}, []byte("#\n")))
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	must(t, os.WriteFile(file, []byte("user: {name: alice}"), 0o600))
	m, _, problems := config.LoadMesh(file, nil)
	if m == nil {
		t.Fatal(problems)
	}
	verifiers, err := auth.BuildUsers(nil, []auth.NewUser{{Name: "alice", Password: "pw"}}, nil)
	must(t, err)
	_, err = dir.Publish(enroll.Draft{Content: m.Encode(), Users: m.UserNames(), Verifiers: verifiers})
	must(t, err)
	text, err := os.ReadFile(dir.Path(enroll.CAFile))
	must(t, err)
	ca = x509.NewCertPool()
	ca.AppendCertsFromPEM(text)
	return fmt.Sprintf("- {name: mesh, meshDir: %q, uidFormat: 'n'}", dir), ca
}

// A port is a router at which a test opens the listener of an entrance.
type port struct {
	*rig
	entrance
}

// attributes returns the settings of the listener, as names and values in turn.
func (p port) attributes() []string {
	list := []string{"host", "0.0.0.0", "port", "0", "role", p.role, "http", fmt.Sprint(p.ws)}
	for name, value := range p.listener {
		list = append(list, name, fmt.Sprint(value))
	}
	return list
}

// load returns the router's configuration, with or without the entrance's listener.
func (p port) load(withListener bool, o config.Overrides) (*config.Config, error) {
	listeners := "- {name: plain, host: 127.0.0.1, port: 0}\n"
	if withListener {
		listeners += "- name: made\n"
		for list := p.attributes(); len(list) > 0; list = list[2:] {
			listeners += fmt.Sprintf("  %s: %q\n", list[0], list[1])
		}
	}
	text := fmt.Sprintf("router: {id: R, mode: interior, shutdownTimeoutSeconds: 0, %s}\nlistener:\n%s"+
		"sslProfile:\n- {name: tls, certFile: DIR/cert, privateKeyFile: DIR/key, caCertFile: DIR/ca}\n%s", p.router, listeners, p.sections)
	c, problems := config.LoadText("router.yaml", strings.ReplaceAll(text, "DIR", p.dir), config.Options{Overrides: o})
	return c, problems.Err()
}

func (p port) run(c *config.Config, err error) error {
	if err != nil {
		return err
	}
	if p.running, err = router.Start(router.Options{Config: c}); err == nil {
		p.Cleanup(func() { must(p.T, p.running.Close()) })
	}
	return err
}

// waysToOpen try to open a port. The options and Go code name no login, so they apply only to two entrances.
var waysToOpen = []struct {
	name  string
	plain bool
	open  func(port) error
}{
	{"file", false, func(p port) error { return p.run(p.load(true, config.Overrides{})) }},
	{"reload", false, func(p port) error {
		must(p.T, p.run(p.load(false, config.Overrides{})))
		c, err := p.load(true, config.Overrides{})
		if err == nil {
			_, err = p.running.Reload(c)
		}
		return err
	}},
	{"management", false, func(p port) error {
		must(p.T, p.run(p.load(false, config.Overrides{})))
		operator := p.connect(login{plain: true})
		operator.message("$management", createRequest(operator.replyTo(), "listener", p.attributes()...))
		if reply := string(operator.want(transfer)); !strings.Contains(reply, "Created") {
			return errors.New(reply)
		}
		return nil
	}},
	{"option", true, func(p port) error {
		o := config.Overrides{Listen: []string{"0.0.0.0:0"}, AllowInsecure: p.open}
		if p.ws {
			o.Listen, o.HTTP = nil, "0.0.0.0:0"
		}
		return p.run(p.load(false, o))
	}},
	{"Go", true, func(p port) error {
		c, err := p.load(false, config.Overrides{})
		l := &c.Listeners[0]
		l.Host, l.Role, l.HTTP, l.AllowInsecure = "0.0.0.0", config.Role(p.role), p.ws, p.open
		return p.run(c, err)
	}},
}

// Every way to open a port, with and without each way to log in: a peer on another machine gets in without a login, or without
// TLS, only where the configuration asks for that.
func TestClosedByDefault(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux for several loopback addresses")
	}
	c := newCredentials(t)
	kinds := []string{"normal", "normal over HTTP", "inter-router", "edge", "route-container"}
	for i, e := range entrances(t, c) {
		for j, way := range waysToOpen {
			for k, kind := range kinds {
				role, _, overHTTP := strings.Cut(kind, " ")
				switch {
				case e.kinds != nil && !slices.Contains(e.kinds, kind), way.plain && e.name != "nothing" && e.name != "allowInsecure":
					continue
				case testing.Short() && e.kinds == nil && (i+j+k)%len(kinds) != 0: // one kind for each entrance and way
					continue
				}
				t.Run(e.name+"/"+way.name+"/"+kind, func(t *testing.T) {
					own := *c
					own.roots = cmp.Or(e.roots, c.roots)
					p := port{&rig{T: t, credentials: &own, role: role, transport: transport{ws: overHTTP, tls: e.listener["sslProfile"] != nil}}, e}
					p.check(way.open(p))
				})
			}
		}
	}
}

// check tries the port from another machine. The argument is the result of opening it.
func (p port) check(opened error) {
	if p.login == nil {
		if opened == nil || !strings.Contains(opened.Error(), cmp.Or(p.refusal, "anyone who can reach 0.0.0.0:0")) {
			p.Fatalf("a listener without a safe way to log in: %v", opened)
		}
		return
	}
	must(p.T, opened)
	admitted := func(l login) bool {
		l.from = otherMachine
		peer := p.connect(l)
		if l.user == "" && p.listener["oauthProvider"] != nil { // a client of $cbs may connect, but gets no link without a token
			return peer.until(begin) != nil && peer.mayAttach()
		}
		return peer.until(begin) != nil
	}
	if !admitted(*p.login) {
		p.Error("the login is refused")
	}
	for _, l := range []login{{}, {noSASL: true}} {
		if got := admitted(l); got != p.open {
			p.Errorf("without a login (skipping SASL: %v): admitted %v", l.noSASL, got)
		}
	}
	if p.tls {
		p.tls = false
		if admitted(*p.login) || admitted(login{}) {
			p.Error("admitted without TLS")
		}
	}
}

// mayAttach reports whether the router accepts a link with a dynamic source.
func (p *peer) mayAttach() bool {
	p.send(dynamic())
	return replyAddress.Match(p.until(attach))
}
