package enroll

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"sluice/router/listen"
)

// DefaultPort is the port for connections between sites.
const DefaultPort = "55671"

// An Address says how to reach a site.
type Address struct {
	Scheme     string // "ws" or "wss" for a WebSocket; empty for TCP
	Host, Port string
	Path       string // of the WebSocket
}

// Names and addresses come from other machines and end up in configuration files, so they are restricted to harmless
// characters.
var (
	validName = regexp.MustCompile(`^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$`)
	validHost = regexp.MustCompile(`^[\w.-]*[A-Za-z][\w.-]*$`)
	validPath = regexp.MustCompile(`^/[\w./~-]*$`)
)

const maxAddress = 300

// ParseAddress parses HOST[:PORT] or a ws:// or wss:// URL.
func ParseAddress(text string) (Address, error) {
	invalid := fmt.Errorf("%.100q is not an address that other sites can connect to; use HOST[:PORT], ws://HOST[:PORT]/PATH or wss://HOST[:PORT]/PATH", text)
	if ip, _ := netip.ParseAddr(text); ip.Is6() {
		text = "[" + text + "]"
	}
	if !strings.Contains(text, "://") {
		text = "amqps://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return Address{}, invalid
	}
	a := Address{Host: u.Hostname(), Path: cmp.Or(u.Path, "/")}
	port := DefaultPort
	switch {
	case u.Scheme == "amqps" && a.Path == "/":
		a.Path = ""
	case u.Scheme == "ws" || u.Scheme == "http":
		a.Scheme = "ws"
		port = "80"
	case u.Scheme == "wss" || u.Scheme == "https":
		a.Scheme = "wss"
		port = "443"
	default:
		return Address{}, invalid
	}
	a.Port = cmp.Or(u.Port(), port)
	ip, _ := netip.ParseAddr(a.Host)
	isHost := (ip.IsValid() && !ip.IsUnspecified() && ip.Zone() == "") || validHost.MatchString(a.Host)
	if n, err := strconv.ParseUint(a.Port, 10, 16); err != nil || n == 0 || !isHost || (a.Path != "" && !validPath.MatchString(a.Path)) || len(a.String()) > maxAddress {
		return Address{}, invalid
	}
	return a, nil
}

func (a Address) hostPort() string { return net.JoinHostPort(a.Host, a.Port) }

// String returns the address in the form that ParseAddress reads, or "" for the zero Address.
func (a Address) String() string {
	switch {
	case a.Host == "":
		return ""
	case a.Scheme == "":
		return a.hostPort()
	}
	return a.Scheme + "://" + a.hostPort() + a.Path
}

// MarshalText implements encoding.TextMarshaler.
func (a Address) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Address) UnmarshalText(text []byte) (err error) {
	*a = (Address{})
	if len(text) > 0 {
		*a, err = ParseAddress(string(text))
	}
	return err
}

// endToEnd returns the TLS configuration that reaches the router, rather than a reverse proxy.
func endToEnd(d listen.Dialer) *tls.Config { return cmp.Or(d.TunnelTLS, d.TLS) }

func checkName(name string) error {
	if !validName.MatchString(name) || name == "all" {
		return fmt.Errorf("%.100q cannot be the name of a site; use up to 63 letters and digits, with '.', '-' or '_' between them, other than \"all\"", name)
	}
	return nil
}

// Profiles returns the sslProfile and tunnelSslProfile of a connector to a, given the name of the profile with meshDir.
func (a Address) Profiles(mesh string) (outer, tunnel string) {
	switch a.Scheme {
	case "ws":
		return "", mesh
	case "wss":
		return mesh + "-https", mesh
	}
	return mesh, ""
}
