package meshcmd

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/rs/zerolog"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/auth"
	"sluice/router/control/enroll"
	"sluice/router/control/files"
	"sluice/router/control/tlsprofile"
	"sluice/router/listen"
)

func meshJoinCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "join",
		Usage:     "redeem a token at a new site or client",
		ArgsUsage: "TOKEN",
		Description: "For a site, writes DIR/sluice.conf. For a client, writes its key and certificate, and saves a context.\n" +
			"TOKEN can be env:NAME, file:PATH or - for standard input, and may be surrounded by other text.\n" + aboutAddresses + "\n\n" +
			"Examples:\n" +
			"   sluice mesh join file:rome.token\n" +
			"   sluice mesh join - --proxy http://proxy.example.com:3128",
		Flags: append(siteFlags(),
			command.AllowInsecureFlag(command.AllowsOpenListeners+", and "+allowsProxyPassword), viaFlag(), meshProxyFlag(), httpsCAFlag(),
			&cli.BoolFlag{Name: "no-discover", Usage: "connect to one site only", DisableDefaultText: true}),
	}, meshJoin)
}

const allowsProxyPassword = "send the password of --proxy without TLS"

func meshProxyFlag() cli.Flag {
	return &cli.StringFlag{Name: "proxy", Usage: "use the HTTP proxy at `URL`, env:NAME or file:PATH"}
}

func httpsCAFlag() cli.Flag {
	return &cli.StringFlag{Name: "https-ca", Usage: "trust the CAs in `FILE` for wss and an https proxy, instead of the system's"}
}

// httpsRoots returns the CAs in the file of --https-ca, or nil if that option is not given.
func httpsRoots(c *cli.Context) (*x509.CertPool, error) {
	if c.String("https-ca") == "" {
		return nil, nil
	}
	p, err := tlsprofile.New(tlsprofile.Spec{CACertFile: c.String("https-ca")}, zerolog.Nop())
	if err != nil {
		return nil, command.Usagef("--https-ca: %s", strings.TrimPrefix(err.Error(), "caCertFile: "))
	}
	return p.Client("", true).RootCAs, nil
}

func meshJoin(c *cli.Context, dir enroll.Dir, arg string) error {
	text, err := tokenText(c, arg)
	if err != nil {
		return fmt.Errorf("cannot read the token: %s", files.Reason(err))
	}
	token, err := enroll.ParseToken(text)
	if err != nil {
		return err
	}
	if token.Role == enroll.Client {
		return joinClient(c, dir, token)
	}
	conf, err := newSiteConfig(c, dir)
	if err != nil {
		return err
	}
	if token.Role == enroll.Edge && (conf.Address.Host != "" || c.IsSet("mesh-listen")) {
		return command.Usagef("the token is for an edge router, which accepts no other sites; remove --address and --mesh-listen")
	}
	conf.Via = cmp.Or(conf.Via, token.Via)
	o := enroll.JoinOptions{Via: conf.Via, Proxy: conf.Proxy, Address: conf.Address, Config: func(self enroll.Site, peer string) []byte {
		conf.Site, conf.Peer = self, peer
		return conf.text()
	}}
	o.ClientHosts, o.Approved = conf.ClientHosts, func(hosts []string) { conf.approve(c, hosts) }
	if o.HTTPSRoots, err = httpsRoots(c); err != nil {
		return err
	}
	complete := dir.Has(enroll.ConfigFile)
	if err := checkProxyEncryption(c, o.Proxy); err != nil && !complete { // a pod repeats the command at every start
		return err
	}
	switch site, err := dir.Join(c.Context, token, o); {
	case err != nil:
		return explainJoin(err, o)
	case complete:
		command.Notef(c, "Site %s has joined with this token already. Its files are unchanged, and the mesh was not contacted.", site.Name)
	case site.Address.Host != "":
		command.Notef(c, "Joined as the %s router %s, which accepts other sites at %s.", site.Role, site.Name, site.Address)
	default:
		command.Notef(c, "Joined as the %s router %s, which makes only outgoing connections.", site.Role, site.Name)
	}
	if !complete {
		conf.noteClients(c)
	}
	noteStart(c, dir)
	return nil
}

// explainJoin replaces the advice in a connection error. The original advice names attributes of a connector, but the user
// of this command needs command-line options. Other errors are returned unchanged.
func explainJoin(err error, o enroll.JoinOptions) error {
	if !errors.Is(err, enroll.ErrConnect) {
		return err
	}
	cause, _, _ := strings.Cut(err.Error(), "; ")
	remedy := "check that the router there runs, or use --via or --proxy"
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		remedy = "use --https-ca with the CA of the HTTPS server"
	case o.Proxy != nil:
		remedy = "check --proxy and its credentials, that it allows CONNECT to port " + o.Via.Port + ", and that the router there runs"
	case o.Via.Scheme != "":
		remedy = "check the URL, and that the reverse proxy passes WebSocket upgrades to a running router"
	}
	return command.WithStatus(command.ExitConnection, fmt.Errorf("%s; %s", cause, remedy))
}

func proxyFlag(c *cli.Context) (*listen.HTTPProxy, error) {
	if c.String("proxy") == "" {
		return nil, nil
	}
	secret, _, err := auth.ResolvePassword(c.String("proxy"), auth.PasswordForms{})
	if err != nil {
		return nil, command.Usagef("--proxy: %s", files.Reason(err))
	}
	text := strings.TrimSpace(secret.Reveal())
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" || len(u.Path) > 1 || u.Fragment != "" || u.RawQuery != "" {
		return nil, command.Usagef("--proxy must be http[s]://[USER:PASSWORD@]HOST:PORT, with special characters percent-encoded")
	}
	password, _ := u.User.Password()
	port := cmp.Or(u.Port(), onlyIf(u.Scheme == "https", "443"), "80")
	proxy := &listen.HTTPProxy{Address: net.JoinHostPort(u.Hostname(), port), Username: u.User.Username(), Password: password}
	if u.Scheme == "https" {
		roots, err := httpsRoots(c)
		if err != nil {
			return nil, err
		}
		proxy.TLS = func() *tls.Config {
			return &tls.Config{MinVersion: tls.VersionTLS12, ServerName: u.Hostname(), RootCAs: roots}
		}
	}
	return proxy, nil
}

// exposesPassword reports whether the password for a proxy, which may be nil, would cross the network in clear text.
func exposesPassword(p *listen.HTTPProxy) bool {
	return p != nil && p.Password != "" && p.TLS == nil && isOpen(p.Address)
}

// checkProxyEncryption is called before the command connects through a proxy, which may be nil.
func checkProxyEncryption(c *cli.Context, p *listen.HTTPProxy) error {
	if !exposesPassword(p) || c.Bool("allow-insecure") {
		return nil
	}
	return command.Usagef("with this --proxy, the password would go to %s in clear text; "+
		"use https:// if the proxy supports TLS, or add --allow-insecure (SLUICE_ALLOW_INSECURE=true) if you trust the network", p.Address)
}
