package router

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// askManagement sends a request, and returns the status and its description.
func (p *actor) askManagement(operation, typ string, body encoding.Map) string {
	p.T.Helper()
	replies := amqptest.Receiving("replies", 0, "")
	replies.Source.Dynamic = true
	to := p.Attach(replies).Source.Address
	p.Attach(amqptest.Sending("requests", 1, "$management"))
	p.Write(amqptest.Flow(0, 0, 1))
	p.WantAnything()
	p.transfer(1, noState, p.encode(messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: to},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: operation}, {Key: "type", Value: "org.apache.qpid.dispatch." + typ}},
		Body:                  body,
	}))
	reply, err := messaging.DecodeMessage(p.Until("the reply", "transfer").Payload)
	noError(p.T, err)
	status, _ := reply.ApplicationProperties.Get("statusCode")
	text, _ := reply.ApplicationProperties.Get("statusDescription")
	return fmt.Sprint(status, " ", text)
}

// The peers of a scene are on another machine.
func TestTranscriptRemoteManagement(t *testing.T) {
	playScene(t, func(s *scene) {
		const open = `
router: {id: R, mode: interior}
listener:
  - {host: 127.0.0.1, port: 5672, authenticatePeer: true, saslMechanisms: PLAIN, saslUsersFile: DIR/users}
  - {host: 127.0.0.1, port: 5673, authenticatePeer: true, saslMechanisms: PLAIN, saslUsersFile: DIR/users, role: edge}
`
		const policed = open + `policy: {enableVhostPolicy: true}
vhost:
  hostname: $default
  groups:
    apps: {users: "app, shop", remoteHosts: "*", targets: "*", allowDynamicSource: true}
    $operators: {users: ops, remoteHosts: "*", targets: $management, allowDynamicSource: true}
`
		s.writeFile("users", "app:{plain}p\nops:{plain}p\nshop:{plain}p\n")
		s.run(open)
		serial := 0
		try := func(user, port, operation, typ string) {
			serial++
			body := encoding.Map{{Key: "prefix", Value: fmt.Sprint("p", serial)}}
			if strings.HasSuffix(typ, "linkRoute") {
				body = encoding.Map{{Key: "pattern", Value: "orders.#"}, {Key: "direction", Value: "in"}}
			}
			p := s.user(user, "p", port)
			s.note("%s: %s %s: %s", user, operation, typ, p.askManagement(operation, typ, body))
			p.Drop()
			s.peers = nil
			s.skip()
		}
		for _, title := range []string{"without a policy", "with a policy"} {
			s.note("# %s", title)
			try("app", "5672", "GET-TYPES", "management")
			try("app", "5672", "CREATE", "router.config.address")
			try("app", "5672", "CREATE", "router.connection.linkRoute")
			try("ops", "5672", "CREATE", "router.config.address")
			try("shop", "5673", "CREATE", "router.config.address")
			try("shop", "5673", "CREATE", "router.connection.linkRoute")
			try("shop", "5673", "RELOAD", "router.connection.linkRoute")
			s.reload(policed)
		}
	})
}

func TestMetricsAtAWebSocketPort(t *testing.T) {
	const (
		forwarded = "X-Forwarded-For: 192.0.2.1\r\n"
		balancer  = "proxyProtocolFrom: 127.0.0.1\n"
	)
	policy := func(users, targets string) string {
		return fmt.Sprintf("policy {\nenableVhostPolicy: yes\n}\nvhost {\nhostname: $default\ngroups: {\ng: {\nusers: %s\nremoteHosts: *\ntargets: %s\n}\n}\n}\n", users, targets)
	}
	public := policy("anonymous", "scores")
	for name, c := range map[string]struct {
		listener, policy, header string
		want                     int
	}{
		"local":                     {"", public, "", http.StatusOK},
		"through a reverse proxy":   {"", public, forwarded, http.StatusForbidden},
		"behindProxy":               {"behindProxy: yes\n", public, "", http.StatusForbidden},
		"a balancer says 127.0.0.1": {balancer, public, "", http.StatusForbidden},
		"an unverified login":       {"", policy("ops", "$management"), forwarded + "Authorization: Basic b3BzOng=\r\n", http.StatusForbidden},
		"with the right":            {"", policy("anonymous", "$management"), forwarded, http.StatusOK},
		"without a policy":          {"", "", forwarded, http.StatusOK},
		"without WebSockets":        {"websockets: no\n", public, forwarded, http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, "listener {\nhost: 127.0.0.1\nport: 0\nhttp: yes\nauthenticatePeer: no\n"+c.listener+"}\n"+c.policy)
			conn, err := net.Dial("tcp", r.HTTPAddrs()[0].String())
			noError(t, err)
			defer func() { _ = conn.Close() }()
			request := "GET /metrics HTTP/1.1\r\nHost: localhost\r\n" + c.header + "\r\n"
			if c.listener == balancer {
				request = "PROXY TCP4 127.0.0.1 127.0.0.1 1234 80\r\n" + request
			}
			_, err = io.WriteString(conn, request)
			noError(t, err)
			answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
			noError(t, err)
			body, err := io.ReadAll(answer.Body)
			noError(t, err)
			noError(t, answer.Body.Close())
			if answer.StatusCode != c.want || (c.want != http.StatusOK && !strings.Contains(string(body), "websockets: no")) {
				t.Errorf("got %d %.200s, want %d", answer.StatusCode, body, c.want)
			}
		})
	}
}
