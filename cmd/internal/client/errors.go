package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/cmd/internal/platform"
	"sluice/cmd/internal/render"
)

// Error is a failure to connect. Its text is one line.
type Error struct {
	Err   error
	Usage bool // the options are wrong, and no connection was tried
}

func (e *Error) Error() string { return oneLine(e.Err) }
func (e *Error) Unwrap() error { return e.Err }

// explain says what failed, and what to do about it.
func (t *target) explain(err error) error {
	what := fmt.Sprintf("cannot connect to %s", t.url)
	var dns *net.DNSError
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	var conn *goamqp.ConnError
	var refused *sasl.OutcomeError
	var none *noWebSocket
	var noToken *tokenError
	switch {
	case errors.As(err, &noToken):
		return noToken
	case errors.As(err, &none) && none.mayNeedTLS:
		return fmt.Errorf("%s: the server refuses the request (%s), probably because it requires TLS; use wss://", what, none.status)
	case errors.As(err, &none):
		return fmt.Errorf("%s: the server does not accept AMQP over WebSocket (%s); check the path of the URL, and set websockets: yes in the listener", what, none.status)
	case strings.Contains(err.Error(), "malformed HTTP"):
		return fmt.Errorf("%s: the port does not speak HTTP; use %s://", what, strings.Replace(t.url.Scheme, "ws", "amqp", 1))
	case errors.Is(err, platform.ErrConnRefused):
		return fmt.Errorf("%s: connection refused; no program listens on this port. \"sluice run\" starts a router", what)
	case strings.Contains(err.Error(), string(frames.AMQP091)), strings.Contains(err.Error(), "protocol version 0.9.1"): // of the login, and of go-amqp
		return fmt.Errorf("%s: the server speaks AMQP 0.9.1, like RabbitMQ, and not AMQP 1.0; check the host and the port", what)
	case errors.Is(err, errHTTP):
		return fmt.Errorf("%s: the port speaks HTTP, not AMQP; use %s://, or another port", what, strings.Replace(t.url.Scheme, "amqp", "ws", 1))
	case errors.As(err, &dns):
		return fmt.Errorf("%s: the host name %s has no IP address; check the spelling", what, dns.Name)
	case errors.As(err, &authority):
		return fmt.Errorf("%s: the server's certificate is signed by an unknown authority; to trust that authority, use --cacert FILE with its certificate", what)
	case errors.As(err, &name):
		return fmt.Errorf("%s: the server's certificate is for another host name; use that name in the URL, or --no-hostname (%w)", what, name)
	case errors.As(err, &invalid):
		return fmt.Errorf("%s: %s", what, notValid(invalid, time.Now()))
	case errors.As(err, &record), strings.Contains(err.Error(), "HTTP response to HTTPS client"):
		return fmt.Errorf("%s: the port does not speak TLS; use %s://", what, strings.TrimSuffix(t.url.Scheme, "s"))
	case strings.Contains(err.Error(), "tls: certificate required"):
		return fmt.Errorf("%s: the server requires a client certificate; use --cert FILE --key FILE", what)
	case strings.Contains(err.Error(), "remote error: tls:") && t.certificate:
		return fmt.Errorf("%s: the server refused the client certificate: %s", what, alertOf(err))
	case errors.As(err, &conn) && conn.RemoteErr != nil:
		return fmt.Errorf("%s: the server closed the connection: %s%s", what, Describe(conn.RemoteErr), hint(conn.RemoteErr))
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%s: the server did not answer in time; use --connect-timeout to wait longer", what)
	case errors.As(err, &refused) && refused.Code != frames.SASLCodeAuth:
		return fmt.Errorf("%s: %w", what, refused)
	case errors.As(err, &refused) && t.token != "":
		return fmt.Errorf("%s: the server refused the token (%s); it may have expired, or be made for another server. The server's log says why", what, refused.Mechanism)
	case errors.As(err, &refused) && t.user != "" && t.password == "":
		return fmt.Errorf("%s: authentication failed (%s): no password was given; use --password env:VARIABLE", what, refused.Mechanism)
	case errors.As(err, &refused):
		return fmt.Errorf("%s: authentication failed (%s); check the user and the password", what, refused.Mechanism)
	case errors.Is(err, errNotOffered) && t.sasl == "anonymous":
		return fmt.Errorf("%s: the server requires a login; %s", what, t.otherwise())
	case errors.Is(err, errNotOffered):
		return fmt.Errorf("%s: the server does not offer SASL %s; %s", what, strings.Join(mechanisms(t.sasl), " or "), t.otherwise())
	case errors.Is(err, errNoSASL):
		return fmt.Errorf("%s: %w; use --sasl none", what, err)
	case errors.Is(err, io.EOF), errors.Is(err, platform.ErrConnReset), errors.Is(err, platform.ErrBrokenPipe):
		hint := "it may require a login (--user)"
		switch {
		case t.url.Scheme == "amqp":
			hint += " or TLS (amqps://)"
		case !t.certificate:
			hint += " or a certificate (--cert FILE --key FILE)"
		}
		return fmt.Errorf("%s: the server closed the connection at once; %s", what, hint)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// notValid says what is wrong with a certificate of the server.
func notValid(e x509.CertificateInvalidError, now time.Time) string {
	whose := "the server's certificate"
	if e.Cert != nil && e.Cert.IsCA {
		whose = fmt.Sprintf("the CA certificate %q of the server", e.Cert.Subject)
	}
	switch {
	case e.Reason != x509.Expired || e.Cert == nil:
		return whose + " is not valid: " + strings.TrimPrefix(e.Error(), "x509: ")
	case now.Before(e.Cert.NotBefore):
		return whose + " is valid only from " + e.Cert.NotBefore.UTC().Format(minutes) + "; check the clock of this computer"
	}
	return whose + " expired on " + e.Cert.NotAfter.UTC().Format(minutes) + "; replace it, or check the clock of this computer"
}

const minutes = "2 January 2006 15:04 UTC"

// errHTTP is an answer in HTTP.
var errHTTP = errors.New("the server answered in HTTP")

// otherwise says how to log in if the server does not offer the mechanism that was
// tried.
func (t *target) otherwise() string {
	const user, certificate = "use --user NAME --password env:VARIABLE", "--cert FILE --key FILE"
	switch {
	case t.sasl == "anonymous" && t.tls == nil:
		return user + ", or " + t.url.Scheme + "s:// with " + certificate
	case t.sasl == "anonymous":
		return user + ", or " + certificate
	case t.tls == nil:
		return "it may do so over TLS: use " + t.url.Scheme + "s://"
	case t.sasl == "external":
		return user
	case t.certificate:
		return "use --sasl external to log in with the certificate"
	}
	return "use " + certificate + ", or --sasl anonymous to log in without a user"
}

// alertOf returns what the peer said in a TLS alert.
func alertOf(err error) string {
	_, alert, _ := strings.Cut(err.Error(), "remote error: tls: ")
	return alert
}

// Describe returns an AMQP error as "description (condition)".
func Describe(e *goamqp.Error) string {
	if e == nil {
		return "no reason given"
	}
	if e.Description == "" {
		return render.Line(string(e.Condition))
	}
	return fmt.Sprintf("%s (%s)", strings.TrimSuffix(oneLine(errors.New(e.Description)), "."), render.Line(string(e.Condition)))
}

// A Failure is the end of something on an open connection. Its text is one line.
type Failure struct {
	Kind Kind
	text string
}

func (f *Failure) Error() string { return f.text }

// Kind says what has failed.
type Kind uint8

const (
	Other   Kind = iota
	Lost         // the connection
	Refused      // a link or a message: the router does not want it
)

// ExplainAttach says why there is no link to an address; the anonymous terminus
// has none.
func ExplainAttach(err error, address string) *Failure {
	return explainAttach(err, linkTo(address))
}

func explainAttach(err error, link string) *Failure {
	refused := "the router refused " + link
	// RabbitMQ refuses a link by the end of its session.
	if se := new(goamqp.SessionError); errors.As(err, &se) && se.RemoteErr != nil {
		return &Failure{Refused, refused + ": " + Describe(se.RemoteErr)}
	}
	return explain(err, link, refused)
}

// ExplainReplies says why there is no link for the replies to requests.
func ExplainReplies(err error, address string) *Failure {
	f := explainAttach(err, "the link for replies")
	if text, is := strings.CutSuffix(f.text, byRules); is && f.Kind == Refused {
		remedy := "set allowDynamicSource: yes in the user's group of the vhost"
		if strings.HasSuffix(address, "$management") {
			remedy = "connect as a user who may manage the router; only if everyone in this user's group is an operator, " +
				"set allowDynamicSource: yes in that group, and add $management to its targets"
		}
		f.text = text + "; " + remedy
	}
	return f
}

// Explain says why an open link to an address failed.
func Explain(err error, address string) *Failure {
	message := "a message"
	if address != "" {
		message = fmt.Sprintf("a message to %q", address)
	}
	return explain(err, linkTo(address), message+" was rejected")
}

func linkTo(address string) string {
	if address == "" {
		return "a link without an address (anonymous link)"
	}
	return fmt.Sprintf("the link to %q", address)
}

func explain(err error, link, refused string) *Failure {
	var le *goamqp.LinkError
	var se *goamqp.SessionError
	var ce *goamqp.ConnError
	var amqp *goamqp.Error
	switch {
	case errors.As(err, &ce) && ce.RemoteErr != nil:
		return &Failure{Lost, "the router closed the connection: " + Describe(ce.RemoteErr) + hint(ce.RemoteErr)}
	case errors.As(err, &ce):
		return &Failure{Lost, "the connection was lost"}
	case errors.As(err, &se) && se.RemoteErr != nil:
		return &Failure{Other, "the router ended the session: " + Describe(se.RemoteErr)}
	case errors.As(err, &le) && le.RemoteErr != nil:
		return &Failure{Refused, "the router closed " + link + ": " + Describe(le.RemoteErr)}
	case errors.As(err, &le) && le.Error() != new(goamqp.LinkError).Error(): // go-amqp exposes a local cause only as text
		return &Failure{Other, "this command closed " + link + ": " + oneLine(le)}
	case errors.As(err, &le):
		return &Failure{Other, "the router closed " + link + ", and gave no reason; its log may say why"}
	case errors.As(err, &amqp):
		return &Failure{Refused, refused + ": " + Describe(amqp) + hint(amqp)}
	}
	return &Failure{Other, oneLine(err)}
}

// byRules follows a refusal by the rules for users.
const byRules = "; the router's log names the user and the rule"

// Reason returns an AMQP error, with what may help.
func Reason(e *goamqp.Error) string {
	if e == nil {
		return Describe(e)
	}
	return Describe(e) + hint(e)
}

// hint says what may be the cause of a refusal by the router itself. Brokers behind it speak for
// themselves.
func hint(e *goamqp.Error) string {
	switch {
	case e.Condition == goamqp.ErrCondNotFound && (e.Description == "Node not found" || strings.Contains(e.Description, "unavailable address")):
		return "; perhaps the router's configuration has \"distribution: unavailable\" for this address"
	case strings.Contains(e.Description, "disallowed by local policy"):
		return byRules
	case strings.HasPrefix(e.Description, "user_id proxy violation"): // the router's text begins with Qpid Dispatch's
		return "; to send a message whose user-id names another user, you need a policy that has allowUserIdProxy: yes in your group"
	case e.Condition == "qd:no-route-to-dest" && !strings.Contains(e.Description, "router"):
		return `; "sluice stat linkroutes" shows whether the broker is connected`
	}
	return ""
}

// oneLine joins the lines of an error, and escapes what a peer may have put into it.
func oneLine(err error) string {
	return render.Line(strings.Join(strings.FieldsFunc(err.Error(), func(c rune) bool { return c == '\n' || c == '\r' }), "; "))
}
