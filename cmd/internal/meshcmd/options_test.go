package meshcmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/enroll"
)

func TestNumberOfArguments(t *testing.T) {
	for _, c := range []struct{ usage, line, want string }{
		{"NAME", "a", "ok"},
		{"NAME", "", `2: wrong number of arguments; use "sluice mesh show NAME"`},
		{"[NAME]", "", "ok"},
		{"[NAME]", "a b", `2: wrong number of arguments; use "sluice mesh show [NAME]"`},
	} {
		cmd := meshSubcommand(&cli.Command{Name: "show", ArgsUsage: c.usage}, func(*cli.Context, enroll.Dir, string) error { return nil })
		action := cmd.Action
		if got := commandtest.ExitOf(action(commandtest.Parse(t, cmd, c.line))); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestInitOptions(t *testing.T) {
	for line, want := range map[string]string{
		"--mesh-listen none":    `2: --mesh-listen "none" is not valid; use HOST:PORT, or :PORT for all interfaces`,
		"--listen 5672":         `2: --listen "5672" is not valid; use HOST:PORT, or :PORT for all interfaces`,
		"--client-listen :5671": "2: --client-listen needs --client-hosts",
	} {
		if got := commandtest.ExitOf(meshInit(commandtest.Parse(t, meshInitCommand(), "--address a.example "+line), enroll.Dir(t.TempDir()), "a")); got != want {
			t.Errorf("init %s:\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestMeshListenAddress(t *testing.T) {
	for line, want := range map[string]string{
		"--address a.example:7000":                     ":7000",
		"--address localhost:7000":                     "localhost:7000",
		"--address wss://a.example:7000/mesh":          ":55671",
		"--address a.example:7000 --mesh-listen :7001": ":7001",
	} {
		if s, err := newSiteConfig(commandtest.Parse(t, meshInitCommand(), line), enroll.Dir(t.TempDir())); err != nil || s.Mesh != want {
			t.Errorf("init %s: listens on %q, %v; want %q", line, s.Mesh, err, want)
		}
	}
}

func TestHTTPSProfileIsWrittenIfNeeded(t *testing.T) {
	for _, c := range []struct {
		discover bool
		scheme   string
		want     bool
	}{
		{false, "", false},
		{true, "", true},
		{false, "wss", true},
		{false, "ws", false},
	} {
		s := siteConfig{Peer: "a", Discover: c.discover, Via: enroll.Address{Scheme: c.scheme, Host: "a.example", Port: "443"}}
		if got := strings.Contains(string(s.text()), "name: mesh-https"); got != c.want {
			t.Errorf("%+v: got\n%s", c, s.text())
		}
	}
}

func TestInviteOptions(t *testing.T) {
	const onlySites = "2: --edge, --users and --client-hosts are for sites; remove them, or --client"
	for line, want := range map[string]string{
		"--client":                                "ok",
		"--client --edge":                         onlySites,
		"--client --users":                        onlySites,
		"--client --client-hosts a.example":       onlySites,
		"--edge --users --client-hosts a.example": "ok",
		"--expires 1d":                            "ok",
		"--expires 0d":                            `2: --expires "0d" is not valid; use a duration such as 15m, 12h or 30d`,
		"--expires -1h":                           `2: --expires "-1h" is not valid; use a duration such as 15m, 12h or 30d`,
		"--expires 65536d":                        `2: --expires "65536d" is not valid; use a duration such as 15m, 12h or 30d`,
	} {
		if _, err := newInvitation(commandtest.Parse(t, meshInviteCommand(), line), "a"); commandtest.ExitOf(err) != want {
			t.Errorf("invite %s:\n got %s\nwant %s", line, commandtest.ExitOf(err), want)
		}
	}
}

func TestUpdateOptions(t *testing.T) {
	const needsAddress = "2: --address needs HOST[:PORT] or a URL; to take a site's address away, revoke it and invite it again"
	for line, want := range map[string]string{
		"--address a.example": "ok",
		"--address ''":        needsAddress,
		"--address none":      needsAddress,
		"--users yes":         "ok",
		"--users no":          "ok",
		"--users true":        `2: --users "true" is not valid; use yes or no`,
	} {
		if _, err := newUpdate(commandtest.Parse(t, meshUpdateCommand(), line)); commandtest.ExitOf(err) != want {
			t.Errorf("update %s:\n got %s\nwant %s", line, commandtest.ExitOf(err), want)
		}
	}
}

func TestProxyOption(t *testing.T) {
	const invalid = "2: --proxy must be http[s]://[USER:PASSWORD@]HOST:PORT, with special characters percent-encoded"
	for value, want := range map[string]string{
		"proxy.example":                  "proxy.example:80",
		"http://proxy.example:3128/":     "proxy.example:3128",
		"http://proxy.example:port/":     invalid,
		"https://proxy.example":          "proxy.example:443",
		"socks5://proxy.example:3128/":   invalid,
		"http://:3128/":                  invalid,
		"http://proxy.example:3128/a":    invalid,
		"http://proxy.example:3128/#a":   invalid,
		"http://proxy.example:3128/?a=b": invalid,
	} {
		proxy, err := proxyFlag(commandtest.Parse(t, meshJoinCommand(), "--proxy "+value))
		got := commandtest.ExitOf(err)
		if err == nil {
			got = proxy.Address
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}

func TestApprovedClientHosts(t *testing.T) {
	for _, c := range []struct {
		asked, listen, approved string
		wantListen              string
		wantWarning             bool
	}{
		{"", "", "", "", false},
		{"a:7000", "", "", "", true},
		{"", ":7001", "", ":7001", true},
		{"", "none", "", "none", false},

		{"a:7000", "", "b:5671", ":7000", false},
		{"", "", "b:5671", "", false},
		{"a:7000", ":7001", "b:5671", ":7001", false},
		{"a:7000", "", "a:7000", "", false},
		{"a:5671", "", "b:5671", "", false},
	} {
		ctx := commandtest.Parse(t, meshJoinCommand(), "")
		s := siteConfig{ClientHosts: slices.Collect(strings.FieldsSeq(c.asked)), ClientListen: c.listen}
		s.approve(ctx, slices.Collect(strings.FieldsSeq(c.approved)))
		notes := fmt.Sprint(ctx.App.ErrWriter)
		if s.ClientListen != c.wantListen || strings.HasPrefix(notes, "warning: the site gets no listener for clients") != c.wantWarning {
			t.Errorf("%+v: listens on %q, and prints %q", c, s.ClientListen, notes)
		}
	}
}

func TestEdgeRouterAcceptsNoSites(t *testing.T) {
	const refused = "2: the token is for an edge router, which accepts no other sites; remove --address and --mesh-listen"
	token := enroll.Token{Name: "shop", Role: enroll.Edge, Via: enroll.Address{Host: "127.0.0.1", Port: "1"}}.Encode()
	// The file of --https-ca is missing, so a command line that passes the check fails before it connects.
	missing := filepath.Join(t.TempDir(), "missing.pem")
	for line, want := range map[string]string{"": "missing.pem", "--address a.example": refused, "--mesh-listen :7000": refused} {
		c := commandtest.Parse(t, meshJoinCommand(), line)
		if err := c.Set("https-ca", missing); err != nil {
			t.Fatal(err)
		}
		if got := commandtest.ExitOf(meshJoin(c, enroll.Dir(t.TempDir()), token)); !strings.Contains(got, want) {
			t.Errorf("join %s:\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestProxyPasswordInClearText(t *testing.T) {
	for options, refused := range map[string]bool{
		"--proxy http://u:p@proxy.example":                  true,
		"--proxy http://u:p@proxy.example --allow-insecure": false,
		"--proxy https://u:p@proxy.example":                 false,
		"--proxy http://u:p@localhost":                      false,
		"--proxy http://proxy.example":                      false,
	} {
		for _, cmd := range []*cli.Command{meshJoinCommand(), meshRenewCommand()} {
			_, err := clientOptions(commandtest.Parse(t, cmd, options))
			if (err != nil) != refused || (refused && !strings.Contains(err.Error(), "proxy.example:80 in clear text")) {
				t.Errorf("%s %s: %v", cmd.Name, options, err)
			}
		}
		if refused {
			continue
		}
		s, err := newSiteConfig(commandtest.Parse(t, meshJoinCommand(), options), enroll.Dir(t.TempDir()))
		if err != nil {
			t.Fatalf("%s: %v", options, err)
		}
		s.Peer = "paris"
		text := string(s.text())
		if strings.Contains(text, "allowInsecure") != strings.Contains(options, "insecure") || strings.Contains(text, "sslProfile: mesh-https") != strings.Contains(options, "https") {
			t.Errorf("%s:\n%s", options, text)
		}
	}
}
