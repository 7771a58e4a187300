package guards

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/entities"
)

// ask sends a management request and returns the reply.
func (p *peer) ask(body any, properties ...string) []byte {
	p.Helper()
	p.message("$management", &messaging.Message{
		Properties: &messaging.Properties{To: "$management", ReplyTo: p.replyTo()}, ApplicationProperties: pairs(properties...), Body: body,
	})
	return p.want(transfer)
}

// predict returns the disconnects that "check --diff" would name.
func (r *rig) predict(running, next *config.Config) string {
	reply := r.connect(login{plain: true}).ask(pairs(), "operation", "GET-LOGINS", "type", "org.amqp.management")
	logins := reply[bytes.Index(reply, []byte(`[{"id"`)):]
	effects, err := entities.PreviewDisconnects(running, next, nil, nil, logins)
	must(r.T, err)
	return fmt.Sprint(slices.DeleteFunc(effects, func(e entities.Effect) bool { return e.What == "local tools" }))
}

const loginRequired = "authenticatePeer: yes, "

// withCAs is an edit that gives the sslProfile another caCertFile, and no CRL.
func withCAs(file string) []string { return []string{"DIR/ca, crlFile: DIR/crl", "DIR/" + file} }

// A reload closes a connection, after "check --diff" has said so, exactly if the listener would now refuse it.
func TestReloadClosesWhatItWouldRefuse(t *testing.T) {
	credentials := newCredentials(t)
	secure := transport{tls: true}
	alice, holder := login{user: "alice"}, login{cert: &credentials.good}
	page := login{header: http.Header{"Origin": {"https://shop.example"}}}
	for _, c := range []struct {
		name string
		transport
		login
		roles, before, after string
		edits                []string
		why                  string // empty if the connection stays
	}{
		{name: "another setting", roles: allRoles, after: "idleTimeoutSeconds: 90"},
		{name: "login", roles: allRoles, after: loginRequired, why: "now requires a login"},
		{name: "login without SASL", login: login{noSASL: true}, after: loginRequired, why: "now requires a login"},
		{name: "login that the peer has", login: alice, roles: allRoles, after: loginRequired},
		{name: "no login any more", login: alice, before: loginRequired},
		{name: "no ANONYMOUS", after: "saslMechanisms: PLAIN", why: "now requires a login"},
		{name: "TLS", login: alice, roles: allRoles, after: "requireSsl: yes", why: "now requires TLS"},
		{name: "encryption", after: "requireEncryption: yes", why: "now requires TLS"},
		{name: "TLS that the peer has", transport: secure, roles: allRoles, after: "requireSsl: yes"},
		{name: "certificate", transport: secure, login: alice, after: certificates, why: "now requires a client certificate"},
		{name: "no passwords", login: alice, after: loginRequired + "saslMechanisms: EXTERNAL", why: "this way of logging in"},
		{name: "no certificates", transport: secure, login: holder, before: certificates, after: loginRequired, why: "this way of logging in"},
		{name: "passwords too", transport: secure, login: holder, before: certificates, after: loginRequired + "saslMechanisms: EXTERNAL PLAIN"},
		{name: "revoked", transport: secure, login: holder, roles: allRoles, before: certificates, after: certificates, edits: []string{"DIR/crl", "DIR/newer"}, why: "has been revoked"},
		{name: "another is revoked", transport: secure, login: holder, roles: allRoles, before: certificates, after: certificates, edits: []string{"DIR/crl", "DIR/copy"}},
		{name: "CA removed", transport: secure, login: holder, roles: allRoles, before: certificates, after: certificates, edits: withCAs("other"), why: "no longer trusted"},
		{name: "CA added", transport: secure, login: holder, roles: allRoles, before: certificates, after: certificates, edits: withCAs("both")},
		{name: "CA removed, no certificate", transport: secure, login: alice, before: loginRequired, after: loginRequired, edits: withCAs("other")},
		{name: "WebSocket, CA removed", transport: transport{ws: true, tls: true}, login: holder, before: certificates, after: certificates, edits: withCAs("other"), why: "no longer trusted"},
		{name: "role", roles: "inter-router edge", edits: []string{"role: inter-router", "role: normal", "role: edge", "role: normal"}, why: "another role"},
		{name: "role for brokers", edits: []string{"role: normal", "role: route-container"}},
		{name: "HTTP", edits: []string{"http: false", "http: true"}, why: "AMQP without WebSocket"},
		{name: "tenant", after: "multiTenant: yes, policyVhost: acme", why: "another vhost or tenant"},
		{name: "balancer removed", transport: transport{proxy: true}, login: login{from: "192.0.2.7", user: "alice"}, edits: []string{"proxyProtocolFrom: 127.0.0.1, ", ""}, why: "at this address"},
		{name: "WebSocket, another setting", transport: transport{ws: true}, after: "idleTimeoutSeconds: 90"},
		{name: "WebSocket, login", transport: transport{ws: true}, after: loginRequired, why: "now requires a login"},
		{name: "WebSocket, login that the peer has", transport: transport{ws: true}, login: alice, after: loginRequired},
		{name: "WebSocket, TLS", transport: transport{ws: true}, after: "requireSsl: yes", why: "now requires TLS"},
		{name: "WebSocket, revoked", transport: transport{ws: true, tls: true}, login: holder, before: certificates, after: certificates, edits: []string{"DIR/crl", "DIR/newer"}, why: "has been revoked"},
		{name: "WebSocket, turned off", transport: transport{ws: true}, after: "websockets: no", why: "no longer accepts WebSocket connections"},
		{name: "origin removed", transport: transport{ws: true}, login: page, before: "websocketOrigins: shop.example", after: "websocketOrigins: a.example", why: "no longer in websocketOrigins"},
		{name: "origin added", transport: transport{ws: true}, login: page, before: "websocketOrigins: shop.example", after: "websocketOrigins: a.example shop.example"},
	} {
		if c.roles == "" {
			c.roles = "normal"
		}
		for role := range strings.FieldsSeq(c.roles) {
			for _, how := range []string{"changed", "renamed"} {
				t.Run(c.name+"/"+role+"/"+how, func(t *testing.T) {
					r := &rig{T: t, credentials: credentials, role: role, transport: c.transport, settings: settings{listener: c.before}}
					r.start()
					p := r.connect(c.login)
					p.want(begin)
					running, edits := r.config(), c.edits
					if how == "renamed" {
						renamed := fmt.Sprint("name: renamed, host: 127.0.0.1, port: ", r.addr(false).(*net.TCPAddr).Port)
						edits = append(slices.Clone(edits), "name: tested, host: 127.0.0.1, port: 0", renamed)
					}
					r.listener = c.after
					predicted := r.predict(running, r.config(edits...))
					if !strings.Contains(predicted, c.why) || (c.why == "") != (predicted == "[]") {
						t.Errorf("the prediction is %s, want %q", predicted, c.why)
					}
					if r.reload(edits...); c.why == "" {
						p.alive()
					} else {
						p.want(c.why)
					}
				})
			}
		}
	}
}

// A peer that has passed SASL under the old rules is refused at its open.
func TestReloadDuringHandshake(t *testing.T) {
	credentials := newCredentials(t)
	for _, c := range []struct {
		login
		before, after string
		edits         []string
		want          string
	}{
		{after: loginRequired, want: "now requires a login"},
		{after: "idleTimeoutSeconds: 90", want: begin},
		{login{cert: &credentials.good}, certificates, certificates, []string{"DIR/crl", "DIR/newer"}, "has been revoked"},
	} {
		r := &rig{T: t, credentials: credentials, role: "normal", transport: transport{tls: true}, settings: settings{listener: c.before}}
		r.start()
		p := &peer{rig: r}
		p.conn, p.err = r.socket(c.login)
		init := &frames.SASLInit{Mechanism: "ANONYMOUS", InitialResponse: []byte{}}
		if c.cert != nil {
			init.Mechanism = "EXTERNAL"
		}
		p.write(frames.AppendFrame(amqptest.Header(frames.ProtoSASL), frames.TypeSASL, 0, init))
		p.want(outcome)
		r.listener = c.after
		r.reload(c.edits...)
		p.write(amqptest.Header(frames.ProtoAMQP))
		p.send(amqptest.Open("peer"))
		p.send(amqptest.Begin())
		p.want(c.want)
	}
}

// The router reads a changed crlFile without a reload.
func TestChangedCRLFileClosesOnlyTheRevoked(t *testing.T) {
	r := &rig{T: t, credentials: newCredentials(t), role: "normal", transport: transport{tls: true}}
	r.listener = loginRequired + "saslMechanisms: EXTERNAL PLAIN"
	r.start()
	holder, bob := r.connect(login{cert: &r.good}), r.connect(login{user: "bob"})
	holder.want(begin)
	bob.want(begin)
	must(t, os.Rename(filepath.Join(r.dir, "newer"), filepath.Join(r.dir, "crl")))
	holder.want("the certificate of CN=alice has been revoked")
	bob.alive()
}

// A reload applies the removal of a CA at once, but not a caCertFile that is missing or half written. Without a reload, a removal
// takes ten seconds, which package tlsprofile tests in fake time.
func TestChangedCAFileClosesOnlyItsClients(t *testing.T) {
	r := &rig{T: t, credentials: newCredentials(t), role: "normal", transport: transport{tls: true}}
	r.listener = loginRequired + "saslMechanisms: EXTERNAL PLAIN"
	r.start(withCAs("both")...)
	removed, kept := r.connect(login{cert: &r.good}), r.connect(login{cert: &r.foreign})
	removed.want(begin)
	kept.want(begin)
	path := filepath.Join(r.dir, "both")
	both, err := os.ReadFile(path)
	must(t, err)
	unchanged := r.config(withCAs("both")...)
	for _, damage := range []func() error{
		func() error { return os.WriteFile(path, both[:len(both)*3/4], 0o600) },
		func() error { return os.WriteFile(path, nil, 0o600) },
		func() error { return os.Remove(path) },
	} {
		must(t, damage())
		_, _ = r.running.Reload(unchanged) // reads the file at once, and may report it
		removed.alive()
	}
	must(t, os.Rename(filepath.Join(r.dir, "other"), path))
	_, err = r.running.Reload(unchanged)
	must(t, err)
	removed.want("no longer trusted")
	kept.alive()
}

// publicSockets open every port on loopback. Connections to a listener with another host seem to have arrived at 192.0.2.1.
type publicSockets struct{}

func (publicSockets) Dial(context.Context, string, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

func (publicSockets) Listen(_, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil || strings.HasPrefix(address, "127.") {
		return l, err
	}
	return publicListener{l}, nil
}

type publicListener struct{ net.Listener }

func (l publicListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return publicConn{c}, nil
}

type publicConn struct{ net.Conn }

func (publicConn) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5671} }

func TestNarrowedHost(t *testing.T) {
	credentials := newCredentials(t)
	for hosts, why := range map[string]string{
		"0.0.0.0 192.0.2.2":           "at this address",
		"0.0.0.0 192.0.2.1":           "",
		"192.0.2.1 0.0.0.0 192.0.2.2": "at this address",
		"192.0.2.1 192.0.2.2":         "",
	} {
		t.Run(hosts, func(t *testing.T) {
			r := &rig{T: t, credentials: credentials, role: "normal", transport: transport{tls: true}, settings: settings{listener: loginRequired}}
			var configs []*config.Config
			for host := range strings.FieldsSeq(hosts) {
				configs = append(configs, r.config("tested, host: 127.0.0.1, port: 0", "tested, host: "+host+", port: 5671"))
			}
			var err error
			r.running, err = router.Start(router.Options{Config: configs[0], Sockets: publicSockets{}})
			must(t, err)
			t.Cleanup(func() { must(t, r.running.Close()) })
			p := r.connect(login{user: "alice"})
			p.want(begin)
			for _, next := range configs[1:] {
				_, err = r.running.Reload(next)
				must(t, err)
			}
			if why == "" {
				p.alive()
			} else {
				p.want(why)
			}
		})
	}
}

// A client that deletes its own open listener through management, and so leaves only a secure one, gets the reply. It can do
// nothing more, and is disconnected like the listener's other clients.
func TestManagementShutsItsOwnClientOut(t *testing.T) {
	r := &rig{T: t, credentials: newCredentials(t), role: "normal", settings: settings{listener: loginRequired}}
	r.start()
	other, operator := r.connect(login{plain: true}), r.connect(login{plain: true})
	other.want(begin)
	if reply := operator.ask(pairs(), "operation", "DELETE", "type", "org.apache.qpid.dispatch.listener", "name", "plain"); !bytes.Contains(reply, []byte("No Content")) {
		t.Errorf("got %q", reply)
	}
	other.want("now requires a login")
	operator.send(amqptest.Receiving("late", 2, "q"))
	operator.want(attach)
	operator.verdict(detach, "link disallowed")
	operator.want("now requires a login")
}

func TestJobOfClosedWorkerGoesBack(t *testing.T) {
	r := &rig{T: t, credentials: newCredentials(t), role: "normal", settings: settings{sections: "address: {prefix: jobs, workQueue: yes, acceptWhen: queued}"}}
	r.start()
	anonymous := r.connect(login{})
	anonymous.receive(amqptest.Receiving("in", 0, "jobs"))
	r.connect(login{plain: true}).message("jobs", &messaging.Message{Body: "the job"})
	anonymous.want("the job")
	r.listener = loginRequired
	r.reload()
	anonymous.want("now requires a login")
	alice := r.connect(login{user: "alice"})
	alice.receive(amqptest.Receiving("in", 0, "jobs"))
	alice.want("the job")
}
