package meshcmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
	"sluice/router/control/files"
	"sluice/router/control/measure"
)

func meshRenewCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:  "renew",
		Usage: "renew a client's certificate, and fetch a new CA",
		Description: "Run it daily on a client's machine. The certificate is renewed after a third of its lifetime, even if\n" +
			"it has expired. The command prints nothing unless it changes a file or fails.\n\n" +
			"Examples:\n" +
			"   sluice mesh renew --dir /etc/billing/mesh",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "via", Usage: "reach the mesh at `ADDRESS`, and remember it for later renewals"},
			meshProxyFlag(), httpsCAFlag(), command.AllowInsecureFlag(allowsProxyPassword),
		},
	}, meshRenew)
}

func meshCACommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "ca",
		Usage:     "export the CA's certificate, for clients with a password",
		ArgsUsage: "[FILE]",
		Description: "Run it at any site. It prints PEM, or writes FILE. A FILE that ends in .p12 becomes a PKCS #12\n" +
			"trust store for Java, with the password \"" + enroll.StorePassword + "\". Neither is a secret.\n\n" +
			"Examples:\n" +
			"   sluice mesh ca > ca.pem\n" +
			"   sluice mesh ca truststore.p12",
	}, meshCA)
}

func meshCA(c *cli.Context, dir enroll.Dir, path string) error {
	data, store, err := dir.ExportCA()
	switch {
	case err != nil:
		return err
	case path == "" || path == "-":
		_, err = c.App.Writer.Write(data)
		return err
	case strings.EqualFold(filepath.Ext(path), ".p12"):
		data = store
	}
	write := files.Create
	if old, err := files.Read(path, files.MaxPEM); err == nil {
		write = files.Replace
		if !enroll.IsExportedCA(old) { // a mistyped path must not overwrite a key
			return fmt.Errorf("%s exists, and has something other than a mesh's CA; remove it, or choose another name", path)
		}
	}
	if err := write(path, data, 0o644); err != nil {
		return fmt.Errorf("%s cannot be written: %s", path, files.Reason(err))
	}
	return nil
}

// clientVia reads --via for a client, whose default port is that of the listener for clients.
func clientVia(c *cli.Context) (enroll.Address, error) {
	if hosts, err := enroll.ParseClientHosts(c.String("via"), enroll.DefaultClientPort); err == nil && len(hosts) == 1 {
		return enroll.ParseAddress(hosts[0])
	}
	return addressFlag(c, "via")
}

func clientOptions(c *cli.Context) (o enroll.JoinOptions, err error) {
	if o.Via, err = clientVia(c); err != nil {
		return o, err
	}
	if o.Proxy, err = proxyFlag(c); err != nil {
		return o, err
	}
	if o.HTTPSRoots, err = httpsRoots(c); err != nil {
		return o, err
	}
	return o, checkProxyEncryption(c, o.Proxy)
}

func joinClient(c *cli.Context, dir enroll.Dir, token enroll.Token) error {
	for _, f := range siteFlags() {
		if name := f.Names()[0]; c.IsSet(name) {
			return command.Usagef("the token is for a client; remove --%s", name)
		}
	}
	if c.IsSet("no-discover") {
		return command.Usagef("the token is for a client; remove --no-discover")
	}
	o, err := clientOptions(c)
	if err != nil {
		return err
	}
	o.Via = cmp.Or(o.Via, token.Via)
	s, err := dir.JoinClient(c.Context, token, o)
	if err != nil {
		return explainJoin(err, o)
	}
	command.Notef(c, "Joined as the client %s. Its files are in %s:\n  PEM:      %s, %s, %s\n  PKCS #12: %s, %s (password %s)",
		s.Name, dir, enroll.ClientCertFile, enroll.ClientKeyFile, enroll.CAFile, enroll.KeyStoreFile, enroll.TrustStoreFile, enroll.StorePassword)
	command.Notef(c, "The certificate expires %s. Run this daily: sluice mesh renew --dir %s", s.Expires.UTC().Format(time.RFC3339), measure.Argument(string(dir)))
	if s.Host == "" {
		command.Notef(c, "warning: no context is saved, because no site has a listener for clients; repeat this command when one has")
		return nil
	}
	if err := saveClientContext(c, s, dir); err != nil { // a service account may have no home
		command.Notef(c, "warning: no context is saved for amqps://%s: %s", s.Host, files.Reason(err))
		return nil
	}
	command.Notef(c, "The context %s connects to amqps://%s. To use it: sluice send ADDRESS TEXT --context %[1]s", s.Name, s.Host)
	return nil
}

func saveClientContext(c *cli.Context, s enroll.ClientStatus, dir enroll.Dir) error {
	options := map[string]string{
		"url": "amqps://" + s.Host, "cacert": dir.Path(enroll.CAFile), "cert": dir.Path(enroll.ClientCertFile), "key": dir.Path(enroll.ClientKeyFile),
	}
	return command.EditContexts(c, func(all *command.Contexts) error {
		old, exists := all.Contexts[s.Name]
		switch {
		case s.Name == command.NoContext:
			return errors.New("a context cannot have that name")
		case !exists:
			all.Contexts[s.Name] = options
		case old["cert"] == options["cert"]:
			maps.Copy(old, options)
		default:
			return fmt.Errorf("there is a context %q already; remove it, and repeat this command", s.Name)
		}
		return nil
	})
}

func meshRenew(c *cli.Context, dir enroll.Dir, _ string) error {
	o, err := clientOptions(c)
	if err != nil {
		return err
	}
	s, err := dir.RenewClient(c.Context, o)
	if err != nil {
		return explainJoin(err, o)
	}
	if len(s.NewHosts) > 0 {
		command.Notef(c, "The mesh now takes clients at %s. This client can renew there too.", strings.Join(s.NewHosts, ", "))
	}
	followMesh(c, s, dir)
	if s.NewCA {
		command.Notef(c, "Updated %s and %s. Applications must read them again.", dir.Path(enroll.CAFile), enroll.TrustStoreFile)
	}
	if s.NewCertificate {
		command.Notef(c, "Renewed the certificate of %s, which now expires %s. Applications must read it again.", s.Name, s.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// followMesh points the client's saved context at another site if the site in its URL has stopped accepting clients.
func followMesh(c *cli.Context, s enroll.ClientStatus, dir enroll.Dir) {
	if len(s.GoneHosts) == 0 || s.Host == "" {
		return
	}
	command.Notef(c, "The mesh no longer takes clients at %s. Point applications that use it at %s.", strings.Join(s.GoneHosts, ", "), s.Host)
	all, err := command.ReadContexts()
	if err == nil {
		old := all.Contexts[s.Name]
		if old["cert"] != dir.Path(enroll.ClientCertFile) || !slices.Contains(s.GoneHosts, strings.TrimPrefix(old["url"], "amqps://")) {
			return
		}
		err = saveClientContext(c, s, dir)
	}
	if err != nil {
		command.Notef(c, "warning: the context %s is unchanged: %s", s.Name, files.Reason(err))
	}
}
