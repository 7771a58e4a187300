package command

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/router/control/measure"
)

// ConnectCategory is the category of the options that all commands share that connect. They are
// explained once, by "sluice options".
const ConnectCategory = "connecting"

// ConnectFlags are the flags of all commands that connect to a router.
func ConnectFlags() []cli.Flag {
	flags := []cli.Flag{
		&cli.StringFlag{Name: "url", Aliases: []string{"u"}, Value: client.DefaultURL, EnvVars: []string{"SLUICE_URL"},
			Usage: "connect to `URL`: amqp[s]://HOST[:PORT], or ws[s]://HOST[:PORT][/PATH] over a WebSocket"},
		&cli.StringFlag{Name: "context", EnvVars: []string{"SLUICE_CONTEXT"}, Usage: "use the saved context `NAME`; \"none\" ignores the current one"},
		&cli.StringFlag{Name: "vhost", Usage: "connect to the virtual host `HOST` (default: the URL's host)"},
		&cli.StringFlag{Name: "user", Usage: "authenticate as `NAME`"},
		&cli.StringFlag{Name: "password", Usage: "authenticate with the password `TEXT`, env:NAME or file:PATH"},
		&cli.StringFlag{Name: "token-file", Usage: "authenticate with the OAuth 2 token in `FILE`"},
		&cli.StringFlag{Name: "sasl", Usage: "use the SASL `MECHANISM`: none, anonymous, scram, plain, external, oauthbearer or xoauth2 (default: depends on --user, --token-file and --cert)"},
		&cli.StringFlag{Name: "cacert", Usage: "trust the certificate authorities (CA) in `FILE`"},
		&cli.StringFlag{Name: "cert", Usage: "present the client certificate in `FILE`"},
		&cli.StringFlag{Name: "key", Usage: "read the private key of --cert from `FILE`"},
		&cli.StringFlag{Name: "key-password", Usage: "password of the private key: `TEXT`, env:NAME or file:PATH"},
		&cli.BoolFlag{Name: "no-hostname", Usage: "skip TLS host name verification"},
		&cli.BoolFlag{Name: "insecure", Usage: "skip server certificate verification"},
		&cli.DurationFlag{Name: "connect-timeout", Value: client.DefaultTimeout, Usage: "wait at most `TIME` for the connection"},
		&cli.IntFlag{Name: "max-frame-size", Value: 65536, Usage: "receive AMQP frames of up to `BYTES`"},
	}
	for _, f := range flags {
		switch f := f.(type) {
		case *cli.StringFlag:
			f.Category = ConnectCategory
		case *cli.BoolFlag:
			f.Category = ConnectCategory
		case *cli.DurationFlag:
			f.Category = ConnectCategory
		case *cli.IntFlag:
			f.Category = ConnectCategory
		}
	}
	return flags
}

// ConnectWords are the options by which a command connects, for others that are to reach the same router. Passwords that stand
// on the command line are left out.
func ConnectWords(c *cli.Context) string {
	var b strings.Builder
	for _, f := range ConnectFlags() {
		name := f.Names()[0]
		if !c.IsSet(name) || (name == "url" && urlFromEnvironment(c)) || (name == "context" && os.Getenv("SLUICE_CONTEXT") == c.String(name)) {
			continue
		}
		value := fmt.Sprint(c.Value(name))
		switch secret := name == "password" || name == "key-password"; {
		case secret && !strings.HasPrefix(value, "env:") && !strings.HasPrefix(value, "file:"):
		case c.Value(name) == true:
			b.WriteString(" --" + name)
		default:
			b.WriteString(" --" + name + " " + measure.Argument(value))
		}
	}
	return b.String()
}

// Connection returns where to connect, and as whom.
func Connection(c *cli.Context) (client.Options, error) { return ConnectionTo(c, "") }

// ConnectionTo returns the same; url replaces that of the options unless it is empty.
func ConnectionTo(c *cli.Context, url string) (client.Options, error) {
	size := c.Int("max-frame-size")
	if size < 512 || size > 1<<30 {
		return client.Options{}, Usagef("--max-frame-size must be from 512 to %d, but is %d", 1<<30, size)
	}
	s, err := newChosen(c, url != "")
	if url == "" && s.redirected() {
		Notef(c, "warning: SLUICE_URL overrides the URL of context %q, so any credentials go to %s; unset SLUICE_URL to use the context's server",
			c.String("context"), Concealed("url", s.text("url")))
	}
	return client.Options{
		// Whoever looks at the router's connections sees what this one is.
		ContainerID: fmt.Sprintf("sluice-%s-%d", c.Command.Name, os.Getpid()),
		URL:         cmp.Or(url, s.text("url")), Vhost: s.text("vhost"), User: s.text("user"), Password: s.text("password"), SASL: s.text("sasl"), TokenFile: s.text("token-file"),
		CACert: s.text("cacert"), Cert: s.text("cert"), Key: s.text("key"), KeyPassword: s.text("key-password"),
		Insecure: s.yes("insecure"), NoHostname: s.yes("no-hostname"),
		Timeout: c.Duration("connect-timeout"), FrameSize: uint32(size),
	}, err
}
