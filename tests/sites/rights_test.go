package sites

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/entities"
)

// A manager is a client of management.
type manager struct {
	*mesh
	conn    *goamqp.Conn
	session *goamqp.Session
	replies *goamqp.Receiver
}

// manager connects to an address, with the certificate of a site unless that is empty.
func (m *mesh) manager(address, site string, o goamqp.ConnOptions) *manager {
	m.Helper()
	socket, err := m.Dial(m.Context(), "tcp", address)
	m.ok(err)
	if site != "" {
		pair, err := tls.LoadX509KeyPair(m.dir(site).Path("site.pem"), m.dir(site).Path("site.key"))
		m.ok(err)
		socket = tls.Client(socket, &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true})
	}
	c := &manager{mesh: m}
	c.conn, err = goamqp.NewConn(m.Context(), socket, &o)
	m.ok(err)
	m.Cleanup(func() { _ = c.conn.Close() })
	c.session, err = c.conn.NewSession(m.Context(), nil)
	m.ok(err)
	c.replies, err = c.session.NewReceiver(m.Context(), "", &goamqp.ReceiverOptions{DynamicAddress: true, Credit: 100})
	m.ok(err)
	return c
}

// expect sends a request, checks the status of the reply, and returns its body.
func (c *manager) expect(status int, to, operation, typ string, body map[string]any) any {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	sender, err := c.session.NewSender(ctx, to, nil)
	c.ok(err)
	replyTo := c.replies.Address()
	c.ok(sender.Send(ctx, &goamqp.Message{
		Properties:            &goamqp.MessageProperties{ReplyTo: &replyTo},
		ApplicationProperties: map[string]any{"operation": operation, "type": typ},
		Value:                 body,
	}, nil))
	reply, err := c.replies.Receive(ctx, nil)
	c.ok(err)
	if fmt.Sprint(reply.ApplicationProperties["statusCode"]) != fmt.Sprint(status) {
		c.Errorf("%s %s at %s: %v; want status %d", operation, typ, to, reply.ApplicationProperties, status)
	}
	return reply.Value
}

// clientListeners is an edit that gives paris listeners for anonymous clients (port 2), certificates (3) and passwords (4).
func (m *mesh) clientListeners() []string {
	m.ok(os.WriteFile(m.root+"/users", []byte("ann:{plain}secret\nbob:{plain}secret\n"), 0o600))
	m.ok(os.WriteFile(m.root+"/fewer", []byte("ann:{plain}secret\n"), 0o600))
	return []string{"listener: [", `listener: [{host: paris, allowInsecure: true, port: 2},
  {host: paris, port: 3, sslProfile: m, requireSsl: true, authenticatePeer: true, saslMechanisms: EXTERNAL},
  {host: paris, port: 4, requireSsl: false, saslMechanisms: PLAIN, saslUsersFile: ` + m.root + "/users},\n  "}
}

// policyFor is an edit that admits users to everything.
func policyFor(users, settings string) []string {
	return []string{"sslProfile: [", `policy: {enableVhostPolicy: true}
vhost: [{hostname: $default, groups: {all: {users: "` + users + `", remoteHosts: "*", sources: "*", targets: "*",
  allowDynamicSource: true, allowAnonymousSender: true` + settings + "}}}]\nsslProfile: ["}
}

func password(user string) goamqp.ConnOptions {
	return goamqp.ConnOptions{SASLType: goamqp.SASLTypePlain(user, "secret")}
}

func TestEdgeCertificateIsReadOnly(t *testing.T) {
	for name, c := range map[string]struct {
		policy []string
		status int
	}{
		"no policy":       {nil, 403},
		"policy":          {policyFor("shop", ""), 403},
		"changes allowed": {policyFor("shop", ", allowManagementChanges: true"), 201},
	} {
		t.Run(name, func(t *testing.T) {
			withMesh(t, func(m *mesh) {
				m.stop("paris")
				m.start("paris", append(m.clientListeners(), c.policy...)...)
				m.ok(m.join(m.invite("shop", enroll.Edge, "paris")))
				client := m.manager("paris:3", "shop", goamqp.ConnOptions{SASLType: goamqp.SASLTypeExternal("")})
				client.expect(200, "$management", "GET-TYPES", "org.amqp.management", map[string]any{})
				client.expect(c.status, "$management", "CREATE", "router.config.address", map[string]any{"prefix": "a"})

				m.start("shop", "connector: [", "listener: [{host: shop, allowInsecure: true, port: 2}]\nconnector: [")
				behind := m.manager("shop:2", "", goamqp.ConnOptions{})
				behind.expect(c.status, "_topo/0/paris/$management", "CREATE", "router.config.address", map[string]any{"prefix": "b"})
			})
		})
	}
}

func TestOnlyUsersOpenOtherSites(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.stop("paris")
		m.start("paris", m.clientListeners()...)
		m.add("rome", enroll.Interior, "paris")
		m.add("shop", enroll.Edge, "paris")
		time.Sleep(2 * time.Second)
		anonymous, ann := m.manager("paris:2", "", goamqp.ConnOptions{}), m.manager("paris:4", "", password("ann"))
		// Its own router does not screen a peer that claims to be a router, so the target must refuse it.
		relay := m.manager("paris:2", "", goamqp.ConnOptions{Properties: map[string]any{"qd.conn-id": int32(1)}})
		for _, typ := range []string{"listener", "connector"} {
			for site, to := range map[string]string{"rome": "_topo/0/rome/$management", "shop": "_edge/shop/$management"} {
				body := map[string]any{"host": site + "-" + typ, "port": "9", "allowInsecure": true}
				anonymous.expect(403, to, "CREATE", typ, body)
				relay.expect(403, to, "CREATE", typ, body)
				ann.expect(201, to, "CREATE", typ, body)
			}
			anonymous.expect(201, "$management", "CREATE", typ, map[string]any{"host": "paris-" + typ, "port": "9", "allowInsecure": true})
		}
	})
}

func TestDisconnectsArePredicted(t *testing.T) {
	for name, c := range map[string]struct {
		edit []string
		want string
	}{
		"no change":     {nil, ""},
		"all admitted":  {policyFor("anonymous, ann, bob, shop", ""), ""},
		"edge site":     {policyFor("anonymous, ann, bob", ""), "edge router shop"},
		"local tools":   {policyFor("ann, bob, shop", ""), "local tools, user anonymous"},
		"limit":         {policyFor("anonymous, ann, bob, shop", ", maxConnectionsPerUser: 1"), "user ann"},
		"removed user":  {[]string{"/users}", "/fewer}"}, "user bob"},
		"peerIds added": {[]string{"port: 2}", "port: 2, peerIds: other}"}, "user anonymous"},
	} {
		t.Run(name, func(t *testing.T) {
			withMesh(t, func(m *mesh) {
				listeners := m.clientListeners()
				m.stop("paris")
				m.start("paris", listeners...)
				m.add("shop", enroll.Edge, "paris")
				tool := m.manager("paris:2", "", goamqp.ConnOptions{ContainerID: "user anonymous"})
				for _, user := range []string{"ann", "ann", "bob"} {
					o := password(user)
					o.ContainerID = "user " + user
					m.manager("paris:4", "", o)
				}
				running, _ := m.load("paris", config.Options{Elsewhere: true}, listeners...)
				listeners[1] = strings.NewReplacer(c.edit...).Replace(listeners[1])
				next, problems := m.load("paris", config.Options{Elsewhere: true}, append(listeners, c.edit...)...)
				if next == nil {
					m.Fatal(problems)
				}
				logins := tool.expect(200, "$management", "GET-LOGINS", "org.amqp.management", map[string]any{})
				effects, err := entities.PreviewDisconnects(running, next, nil, nil, []byte(logins.(string)))
				m.ok(err)
				var named []string
				stay := []string{"shop", "user ann", "user ann", "user anonymous", "user bob"}
				for _, e := range effects {
					named = append(named, e.What)
					if i := slices.Index(stay, strings.TrimPrefix(e.What, "edge router ")); i >= 0 {
						stay = slices.Delete(stay, i, i+1)
					}
				}
				if slices.Sort(named); strings.Join(named, ", ") != c.want {
					m.Errorf("predicted %v; want %q", effects, c.want)
				}
				_, err = m.routers["paris"].Reload(next)
				m.ok(err)
				time.Sleep(time.Second)
				m.ports.Delete("paris:1") // the edge site stops retrying
				time.Sleep(time.Second)
				m.connected("paris", stay...)
			})
		})
	}
}
