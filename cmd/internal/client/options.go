package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/files"
	"sluice/router/control/tlsprofile"
)

// DefaultURL is where a router with the default configuration listens.
const DefaultURL = "amqp://127.0.0.1:5672"

// Options say where to connect, and as whom. The zero Options connect to
// DefaultURL without authentication.
type Options struct {
	URL         string // amqp://, amqps://, ws:// or wss://, with optional user, password and port
	Vhost       string // the host to ask for; "": that of the URL
	User        string
	Password    string // env:NAME, file:PATH, pass:TEXT or the password
	TokenFile   string // with a token of an identity provider; it is read for each connection
	SASL        string // "", none, anonymous, scram, plain, external, oauthbearer, xoauth2, or a mechanism of SCRAM; "": what the rest suggests
	CACert      string // PEM files
	Cert        string
	Key         string
	KeyPassword string        // like Password
	Insecure    bool          // do not verify the server's certificate
	NoHostname  bool          // verify it, but not that it is for the host
	Timeout     time.Duration // for connecting; 0: DefaultTimeout
	FrameSize   uint32        // max-frame-size; 0: go-amqp's 64 KiB
	ContainerID string        // "": random
	Meter       *Meter        // counts the bytes of connections; nil: none does
	Inbox       *Inbox        // decodes the messages of the only receiver; nil: go-amqp does
}

// DefaultTimeout is how long connecting may take.
const DefaultTimeout = 10 * time.Second

// target is what Options mean.
type target struct {
	url      *url.URL // without user and path
	sasl     string
	user     string
	password auth.Secret
	token    string      // the file of one
	tls      *tls.Config // nil for amqp://

	certificate bool // one is presented
}

// SplitURL splits a URL with a path into the URL of the peer and an address:
// amqp://host/queue is the address queue at amqp://host.
func SplitURL(text string) (peer, address string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return text, ""
	}
	address = strings.TrimPrefix(u.Path, "/")
	u.Path, u.RawPath = "", ""
	return u.String(), address
}

// resolve checks the options and reads the files they name.
func (o Options) resolve() (*target, error) {
	u, err := parseURL(cmp.Or(o.URL, DefaultURL))
	if err != nil {
		return nil, err
	}
	t := &target{sasl: strings.ToLower(o.SASL), user: o.User, token: o.TokenFile, url: &url.URL{Scheme: u.Scheme, Host: hostPort(u), Path: strings.TrimSuffix(u.Path, "/"), RawQuery: u.RawQuery}, certificate: o.Cert != ""}
	if err := t.credentials(o, u); err != nil {
		return nil, err
	}
	if ports[u.Scheme].tls {
		if t.tls, err = o.tlsConfig(u.Hostname()); err != nil {
			return nil, err
		}
	} else if o.CACert != "" || o.Cert != "" || o.Key != "" || o.Insecure {
		return nil, fmt.Errorf("--cacert, --cert, --key and --insecure need TLS; use %ss:// instead of %[1]s://", u.Scheme)
	}
	return t, nil
}

// ports are the schemes of URLs, and where servers usually listen for them.
var ports = map[string]struct {
	port string
	tls  bool
}{"amqp": {"5672", false}, "amqps": {"5671", true}, "ws": {"80", false}, "wss": {"443", true}}

// Scheme tells whether URLs with a scheme lead to AMQP.
func Scheme(name string) bool { return ports[name].port != "" }

// CheckURL returns what is wrong with a URL.
func CheckURL(text string) error {
	if _, err := parseURL(text); err != nil {
		return &Error{Err: err, Usage: true}
	}
	return nil
}

// parseURL reads a URL, which may be just HOST or HOST:PORT.
func parseURL(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "amqp://" + text
	}
	u, err := url.Parse(text)
	if start, at := strings.Index(text, "://")+len("://"), strings.LastIndexByte(text, '@'); at > start && strings.Contains(text[start:at], ":") {
		text = text[:start] + "xxxxx" + text[at:] // errors must not show the password
		if err != nil || strings.HasPrefix(u.Scheme, "amqp") && strings.Contains(u.Path, "@") {
			err = errors.New("check the host and port, and percent-encode punctuation in the password")
		}
	}
	if err != nil {
		var bad *url.Error
		if errors.As(err, &bad) {
			err = bad.Err
		}
		return nil, fmt.Errorf("%q is not a URL (%w); use amqp://HOST[:PORT] or amqps://HOST[:PORT]", text, err)
	}
	switch p := strings.Trim(u.Path, "/"); {
	case !Scheme(u.Scheme):
		return nil, fmt.Errorf("%q must begin with amqp:// or amqps://, or with ws:// or wss:// for a WebSocket", text)
	case u.Hostname() == "":
		return nil, fmt.Errorf("%q has no host; use %s://HOST[:PORT]", text, u.Scheme)
	case p != "" && strings.HasPrefix(u.Scheme, "amqp"):
		return nil, fmt.Errorf("the URL %s must not have an address; write %q after the options", text, p)
	}
	return u, nil
}

func hostPort(u *url.URL) string {
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme].port))
}

// credentials decides who we are.
func (t *target) credentials(o Options, u *url.URL) error {
	if u.User != nil && t.user == "" {
		t.user = u.User.Username()
		if p, ok := u.User.Password(); ok && o.Password == "" {
			t.password = auth.Secret(p)
		}
	}
	if o.Password != "" {
		secret, _, err := auth.ResolvePassword(o.Password, auth.PasswordForms{})
		if err != nil {
			return fmt.Errorf("--password: %w", err)
		}
		t.password = secret
	}
	if t.sasl == "" {
		switch {
		case t.token != "":
			t.sasl = token
		case t.user != "":
			t.sasl = password
		case o.Cert != "":
			t.sasl = "external"
		default:
			t.sasl = "anonymous"
		}
	}
	switch t.sasl {
	case "none", "anonymous":
	case "external":
		if o.Cert == "" {
			return errors.New("--sasl external needs a certificate; use --cert FILE --key FILE")
		}
	default:
		if mechanisms(t.sasl) == nil {
			return fmt.Errorf("--sasl %s is not known; use none, anonymous, scram, plain, external, oauthbearer or xoauth2", o.SASL)
		}
		if bearer := slices.Contains(sasl.BearerMechanisms, strings.ToUpper(t.sasl)); bearer && t.token == "" {
			return fmt.Errorf("--sasl %s needs a token; use --token-file FILE", o.SASL)
		}
		if t.user == "" && t.token == "" {
			return fmt.Errorf("--sasl %s needs a user; use --user NAME --password env:VARIABLE", o.SASL)
		}
	}
	return nil
}

// tlsConfig uses the profiles of the router, which know encrypted keys and can
// verify a chain without the name.
func (o Options) tlsConfig(host string) (*tls.Config, error) {
	if o.Key != "" && o.Cert == "" {
		return nil, errors.New("--key needs a certificate; use --cert FILE, too")
	}
	profile, err := tlsprofile.New(tlsprofile.Spec{
		Name: "command line", CACertFile: o.CACert, CertFile: o.Cert, PrivateKeyFile: o.Key, Password: o.KeyPassword,
	}, zerolog.Nop())
	if errors.Is(err, tlsprofile.ErrNoPassword) {
		return nil, fmt.Errorf("the private key in %s is encrypted; use --key-password env:VARIABLE or --key-password file:PATH", cmp.Or(o.Key, o.Cert))
	}
	if wrong := (*tlsprofile.SpecError)(nil); errors.As(err, &wrong) {
		option := map[string]string{"caCertFile": "--cacert", "certFile": "--cert", "privateKeyFile": "--key", "password": "--key-password"}
		return nil, fmt.Errorf("%s: %s", option[wrong.Attribute], files.Reason(wrong.Err))
	}
	if err != nil {
		return nil, err
	}
	c := profile.Client(host, !o.NoHostname)
	if o.Insecure {
		c.InsecureSkipVerify, c.VerifyConnection = true, nil
	}
	return c, nil
}
