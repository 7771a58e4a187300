package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp/frames"
	"sluice/amqp/sasl"
)

func TestConnectionFailureAdvice(t *testing.T) {
	alert := errors.New("remote error: tls: bad certificate")
	refused := &sasl.OutcomeError{Mechanism: "PLAIN", Code: frames.SASLCodeAuth}
	const checkBoth = "authentication failed (PLAIN); check the user and the password"
	for _, c := range []struct {
		target target
		err    error
		want   string
	}{
		{target{certificate: true}, alert, "the server refused the client certificate: bad certificate"},
		{target{}, alert, "remote error: tls: bad certificate"},

		{target{}, &goamqp.ConnError{RemoteErr: &goamqp.Error{Condition: "c", Description: "full"}}, "the server closed the connection: full (c)"},
		{target{}, &goamqp.ConnError{}, "amqp: connection closed"},

		{target{user: "alice", password: "p"}, refused, checkBoth},
		{target{user: "alice", password: "p"}, &sasl.OutcomeError{Mechanism: "PLAIN", Code: frames.SASLCodeSys}, "the peer refused the login with PLAIN: system error"},
		{target{user: "alice"}, refused, "authentication failed (PLAIN): no password was given; use --password env:VARIABLE"},
		{target{}, refused, checkBoth},
		{target{token: "file"}, refused, "the server refused the token (PLAIN); it may have expired, or be made for another server. The server's log says why"},

		{target{sasl: "anonymous"}, errNotOffered,
			"the server requires a login; use --user NAME --password env:VARIABLE, or amqps:// with --cert FILE --key FILE"},
		{target{sasl: "anonymous", tls: &tls.Config{}}, errNotOffered,
			"the server requires a login; use --user NAME --password env:VARIABLE, or --cert FILE --key FILE"},
	} {
		c.target.url = &url.URL{Scheme: "amqp", Host: "h"}
		if got, want := c.target.explain(c.err).Error(), "cannot connect to amqp://h: "+c.want; got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}

func TestReasonForAnInvalidCertificate(t *testing.T) {
	end := time.Date(2020, time.March, 1, 0, 0, 0, 0, time.UTC)
	cert := &x509.Certificate{NotAfter: end}
	for want, err := range map[string]x509.CertificateInvalidError{
		"expired on 1 March 2020 00:00 UTC; replace it, or check the clock of this computer": {Reason: x509.Expired, Cert: cert},
		"is not valid: certificate specifies an incompatible key usage":                      {Reason: x509.IncompatibleUsage, Cert: cert},
		"is not valid: certificate has expired or is not yet valid: detail":                  {Reason: x509.Expired, Detail: "detail"},
	} {
		if got := notValid(err, end.Add(time.Hour)); got != "the server's certificate "+want {
			t.Errorf("got %q, want it to end in %q", got, want)
		}
	}
}

func TestReplyLinkFailure(t *testing.T) {
	no := &goamqp.Error{Condition: "c", Description: "no"}
	policy := &goamqp.Error{Condition: "c", Description: "disallowed by local policy"}
	for _, c := range []struct {
		err  error
		kind Kind
		want string
	}{
		{&goamqp.SessionError{RemoteErr: no}, Refused, "the router refused the link for replies: no (c)"},
		{&goamqp.SessionError{}, Other, "amqp: session closed"},
		{no, Refused, "the router refused the link for replies: no (c)"},
		{policy, Refused, "the router refused the link for replies: disallowed by local policy (c); set allowDynamicSource: yes in the user's group of the vhost"},
		{&goamqp.ConnError{RemoteErr: policy}, Lost,
			"the router closed the connection: disallowed by local policy (c); the router's log names the user and the rule"},
	} {
		if got := ExplainReplies(c.err, "q"); got.Kind != c.kind || got.Error() != c.want {
			t.Errorf("got kind %d, %q; want kind %d, %q", got.Kind, got, c.kind, c.want)
		}
	}
}

func TestHintsForRefusals(t *testing.T) {
	const unavailable = `; perhaps the router's configuration has "distribution: unavailable" for this address`
	for _, c := range []struct {
		condition         goamqp.ErrCond
		description, want string
	}{
		{"amqp:not-found", "Node not found", unavailable},
		{"amqp:not-found", "Deliveries cannot be sent to an unavailable address", unavailable},
		{"amqp:not-found", "no such queue", ""},
		{"amqp:not-allowed", "Node not found", ""},
		{"qd:no-route-to-dest", "No route to the destination node", `; "sluice stat linkroutes" shows whether the broker is connected`},
		{"qd:no-route-to-dest", "No route to the router", ""},
		{"amqp:unauthorized-access", `user_id proxy violation: user "ann" may not send a message with the user-id "bob"`,
			"; to send a message whose user-id names another user, you need a policy that has allowUserIdProxy: yes in your group"},
		{"amqp:unauthorized-access", "user_id proxy violation",
			"; to send a message whose user-id names another user, you need a policy that has allowUserIdProxy: yes in your group"},
	} {
		if got := hint(&goamqp.Error{Condition: c.condition, Description: c.description}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
