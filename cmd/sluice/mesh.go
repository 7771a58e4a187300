package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/render"
	"sluice/router/control/enroll"
	"sluice/router/control/files"
)

func meshCommand() *cli.Command {
	return &cli.Command{
		Name:         "mesh",
		Usage:        "create a mutual TLS mesh, and add or remove sites",
		ArgsUsage:    "init [NAME] | invite NAME | join TOKEN | list | revoke NAME",
		OnUsageError: usageError,
		Description: "\"init\" creates a CA and the first site, where \"invite\" and \"revoke\" run. \"join\" redeems a\n" +
			"token at a new site; TOKEN can be env:NAME, file:PATH or - for standard input. Both write\n" +
			"DIR/sluice.conf. An ADDRESS is HOST[:PORT], or the ws:// or wss:// URL of a reverse proxy.\n\n" +
			"Examples:\n" +
			"   sluice mesh init paris --address paris.example.com\n" +
			"   sluice mesh invite rome > rome.token\n" +
			"   sluice mesh join file:rome.token --proxy http://proxy.example.com:3128\n" +
			"   sluice mesh revoke rome",
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "dir", Value: "sluice-mesh", EnvVars: []string{"SLUICE_MESH_DIR"}, Usage: "keep the site's files in `DIR`"},
			&cli.StringFlag{Name: "address", Usage: "init, join: other sites connect to `ADDRESS`; \"none\" opens no port"},
			&cli.StringFlag{Name: "mesh-listen", Usage: "init, join: accept other sites on `HOST:PORT`, if not the port of --address"},
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:5672", Usage: "init, join: accept clients on `HOST:PORT`"},
			&cli.StringFlag{Name: "http", Value: "127.0.0.1:8672", Usage: "init, join: accept HTTP on `HOST:PORT`, or \"none\""},
			&cli.StringFlag{Name: "cert-lifetime", Value: "365d", Usage: "init: certificates are valid for `DURATION`"},
			&cli.BoolFlag{Name: "edge", Usage: "invite: the site is an edge router", DisableDefaultText: true},
			&cli.StringFlag{Name: "expires", Value: "1h", Usage: "invite: the token is valid for `DURATION`"},
			&cli.StringFlag{Name: "via", Usage: "invite, join: reach the mesh at `ADDRESS` instead of the first site's"},
			&cli.StringFlag{Name: "proxy", Usage: "join: use the HTTP proxy at `URL`, env:NAME or file:PATH"},
			&cli.StringFlag{Name: "https-ca", Usage: "join: trust the CAs in `FILE` for wss, instead of the system's"},
			&cli.BoolFlag{Name: "no-discover", Usage: "join: connect to one site only", DisableDefaultText: true},
		}, objectFlags()...),
		Action: runMesh,
	}
}

var meshVerbs = map[string]struct {
	arg, flags string
	run        func(c *cli.Context, dir enroll.Dir, arg string) error
}{
	"init":   {"[NAME]", "address mesh-listen listen http cert-lifetime", meshInit},
	"invite": {"NAME", "edge expires via", meshInvite},
	"join":   {"TOKEN", "address mesh-listen listen http via proxy https-ca no-discover", meshJoin},
	"list":   {"", "json output", meshList},
	"revoke": {"NAME", "", meshRevoke},
}

func runMesh(c *cli.Context) error {
	name, args, names := c.Args().First(), c.Args().Tail(), slices.Sorted(maps.Keys(meshVerbs))
	verb, ok := meshVerbs[name]
	switch {
	case name == "":
		return usagef("mesh needs a subcommand: %s", orList(names))
	case !ok:
		return usagef("mesh has no subcommand %.20q%s", name, known(name, names))
	case len(args) != len(strings.Fields(verb.arg)) && (len(args) > 0 || verb.arg[0] != '['):
		return usagef("wrong number of arguments; use %q", strings.TrimSpace("sluice mesh "+name+" "+verb.arg))
	case c.String("dir") == "":
		return usagef("--dir must name a directory")
	}
	for _, f := range c.Command.Flags {
		if flag := f.Names()[0]; c.IsSet(flag) && flag != "dir" && !slices.Contains(strings.Fields(verb.flags), flag) {
			return usagef("--%s does not apply to \"sluice mesh %s\"", flag, name)
		}
	}
	return verb.run(c, enroll.Dir(files.Whole(c.String("dir"))), c.Args().Get(1))
}

func meshInit(c *cli.Context, dir enroll.Dir, name string) error {
	lifetime, err := daysOrDuration(c, "cert-lifetime")
	if err != nil {
		return err
	}
	if c.String("address") == "none" {
		return usagef("the first site needs an address, at which others join")
	}
	conf, err := newSiteConfig(c, dir)
	if err != nil {
		return err
	}
	host, _ := os.Hostname()
	if conf.Address.Host == "" {
		if conf.Address, err = enroll.ParseAddress(host + ":" + conf.Address.Port); err != nil {
			return errors.New("this machine has no usable host name; use --address")
		}
	}
	short, _, _ := strings.Cut(host, ".")
	conf.Name, conf.Role = cmp.Or(name, short), enroll.Interior
	if err := dir.Init(conf.Name, conf.Address, lifetime, conf.text()); err != nil {
		return err
	}
	notef(c, "Created a mesh. Site %s holds its CA, and accepts other sites at %s.", conf.Name, conf.Address)
	noteStart(c, dir)
	return nil
}

func meshInvite(c *cli.Context, dir enroll.Dir, name string) error {
	ttl, err := daysOrDuration(c, "expires")
	if err != nil {
		return err
	}
	via, err := addressFlag(c, "via")
	if err != nil {
		return err
	}
	role, expires := enroll.Interior, time.Now().Add(ttl)
	if c.Bool("edge") {
		role = enroll.Edge
	}
	token, err := dir.Invite(name, role, via, expires)
	if err != nil {
		return err
	}
	notef(c, "This token admits the %s router %s via %s, once, until %s.\nKeep it secret, and run \"sluice mesh join TOKEN\" at that site.",
		role, name, token.Via, expires.UTC().Format(time.RFC3339))
	_, err = fmt.Fprintln(c.App.Writer, token.Encode())
	return err
}

func meshRevoke(c *cli.Context, dir enroll.Dir, name string) error {
	err := dir.Revoke(name)
	if err == nil {
		notef(c, "Revoked %s. This site's router tells the others within seconds, or when it next starts.", name)
	}
	return err
}

func meshList(c *cli.Context, dir enroll.Dir, _ string) error {
	sites, err := dir.Sites()
	if err != nil {
		return err
	}
	if done, err := writeValue(c, sites); done {
		return err
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "name\trole\tstate\taddress\texpires")
	for _, s := range sites {
		expires := "-"
		if !s.Expires.IsZero() {
			expires = s.Expires.Format(time.RFC3339)
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", s.Name, render.Line(s.Role), render.Line(string(s.State)), cmp.Or(s.Address.String(), "-"), expires)
	}
	return w.Flush()
}

func notef(c *cli.Context, format string, args ...any) {
	_, _ = fmt.Fprintln(c.App.ErrWriter, render.Text(fmt.Sprintf(format, args...)))
}

func noteStart(c *cli.Context, dir enroll.Dir) {
	path := dir.Path(enroll.ConfigFile)
	if !plainValue.MatchString(path) {
		path = "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	}
	notef(c, "Start its router with: sluice run -c %s", path)
}

func daysOrDuration(c *cli.Context, flag string) (time.Duration, error) {
	d, err := time.ParseDuration(c.String(flag))
	if days, ok := strings.CutSuffix(c.String(flag), "d"); ok {
		var n uint64
		n, err = strconv.ParseUint(days, 10, 16)
		d = time.Duration(n) * 24 * time.Hour
	}
	if err != nil || d <= 0 {
		return 0, usagef("--%s %q is not valid; use a duration such as 15m, 12h or 30d", flag, c.String(flag))
	}
	return d, nil
}

func addressFlag(c *cli.Context, flag string) (a enroll.Address, err error) {
	if err := a.UnmarshalText([]byte(c.String(flag))); err != nil {
		return a, usagef("--%s: %w", flag, err)
	}
	return a, nil
}
