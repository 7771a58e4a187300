package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"net/netip"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/admission"
	"sluice/router/control/config"
	"sluice/router/control/policy"
	"sluice/router/control/treatment"
)

func accessFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "explain-access", Usage: "show the permissions of `USER` and the rules that grant them; unauthenticated clients are anonymous"},
		&cli.StringFlag{Name: "from", Usage: "with --explain-access: the user connects from this `IP` address", Value: "127.0.0.1"},
		&cli.StringFlag{Name: "groups", Usage: "with --explain-access: comma-separated `GROUPS` in the user's token"},
		&cli.StringFlag{Name: "vhost", Usage: "with --explain-access or --diff: use the virtual host `HOST`"},
		&cli.StringFlag{Name: "send", Usage: "with --explain-access: check only whether the user may send to `ADDRESS`"},
		&cli.StringFlag{Name: "receive", Usage: "with --explain-access: check only whether the user may receive from `ADDRESS`"},
	}
}

// explainAccess prints what a user may do by the rules of a configuration.
func explainAccess(c *cli.Context, cfg *config.Config, rules *policy.Rules) error {
	from, err := netip.ParseAddr(c.String("from"))
	if err != nil {
		return usagef("--from %q is not valid; use an IP address, such as 10.0.0.1", c.String("from"))
	}
	caller := policy.Caller{Vhost: c.String("vhost"), User: c.String("explain-access"), Host: from, Local: from.IsLoopback()}
	caller.Groups = strings.FieldsFunc(c.String("groups"), func(r rune) bool { return r == ',' || r == ' ' })
	w := c.App.Writer
	if !rules.Enabled() {
		fmt.Fprintf(w, "%s may send to and receive from every address, because enableVhostPolicy is off in the policy section\n", caller.User)
		if caller.User == policy.Anonymous && !caller.Local {
			fmt.Fprintln(w, "  management: read only, because the user has not logged in")
		}
		return nil
	}
	d := rules.Decide(caller)
	if d.Refused != "" {
		return &statusError{exitMessages, fmt.Errorf("%s may not connect: %s", caller.User, d.Refused)}
	}
	rights := d.Rights(&caller)
	if one, err := explainAddress(c, cfg, tenantOf(cfg, cmp.Or(d.Vhost, caller.Vhost)), rights); one {
		return err
	}
	for _, v := range cfg.Vhosts {
		for i := range v.Groups {
			if g := &v.Groups[i]; v.Hostname == d.Vhost && g.Name == d.Group {
				fmt.Fprintf(w, "%s may connect as a member of group %q in vhost %q (%v)\n", caller.User, g.Name, v.Hostname, g.Pos)
				explainGroup(w, &d, &v, g, rights)
			}
		}
	}
	return nil
}

// tenantOf returns the tenant of a vhost's clients, if all AMQP listeners for clients are multiTenant.
func tenantOf(cfg *config.Config, vhost string) (tenant admission.Tenant) {
	for _, l := range cfg.Listeners {
		if l.MultiTenant {
			tenant, _ = admission.NewTenant(vhost) // an invalid name is no tenant
		} else if l.Role == config.RoleNormal && !l.HTTP {
			return ""
		}
	}
	return tenant
}

// explainAddress answers whether a user may use one address, if that is asked.
func explainAddress(c *cli.Context, cfg *config.Config, tenant admission.Tenant, r *access.Rights) (asked bool, err error) {
	for _, flag := range []string{"send", "receive"} {
		if !c.IsSet(flag) {
			continue
		}
		asked = true
		text, to := c.String(flag), map[string]string{"send": "send to", "receive": "receive from"}[flag]
		allowed := r.May(flag == "send", text)
		if flag == "receive" {
			rt := admission.Router{Treatment: treatment.New(cfg).Of}
			subscribes, refusal := rt.CheckSubscription(r, tenant, text)
			if refusal != nil {
				return true, &statusError{exitMessages, fmt.Errorf("%s may not %s %q in %s: %s", r.User, to, text, r.By, refusal.Description)}
			}
			allowed = allowed || subscribes
		}
		if !allowed {
			return true, &statusError{exitMessages, fmt.Errorf("%s may not %s %q: %s does not allow it", r.User, to, text, r.By)}
		}
		fmt.Fprintf(c.App.Writer, "%s may %s %q: %s allows it\n", r.User, to, text, r.By)
	}
	return asked, nil
}

func explainGroup(w io.Writer, d *policy.Decision, v *config.Vhost, g *config.Group, r *access.Rights) {
	line := func(what, format string, args ...any) {
		fmt.Fprintf(w, "  %-12s %s\n", what+":", fmt.Sprintf(format, args...))
	}
	names := func(list []string, patterns bool) string {
		if len(list) == 0 {
			return "nothing"
		}
		text := strings.ReplaceAll(strings.Join(list, ", "), "${user}", r.User)
		if patterns {
			text += " (patterns)"
		}
		return text
	}
	number := func(n int, what string) string {
		if n >= math.MaxInt32 {
			return "any number of " + what + "s"
		}
		return plural(n, what)
	}
	line("receive from", "%s", names(g.Sources, g.SourcePatterns))
	line("send to", "%s", names(g.Targets, g.TargetPatterns))
	line("connections", "at most %d for each user, %d from each host and %d for the vhost", d.PerUser(), d.PerHost(), v.MaxConnections)
	line("links", "%s and %s for each connection", number(g.MaxSenders, "sender"), number(g.MaxReceivers, "receiver"))
	manages := r.May(true, address.Management) && r.DynamicSource
	switch {
	case !manages:
		line("management", "no access")
	case r.ReadOnly:
		line("management", "read only")
	default:
		line("management", "read and change")
	}
	var may, not []string
	for _, p := range []struct {
		may  bool
		what string
	}{
		{g.AllowDynamicSource, "temporary addresses for replies"}, {g.AllowAnonymousSender, "senders without an address"}, {g.AllowUserIDProxy, "messages with the user-id of others"},
		{g.AllowWaypointLinks, "waypoint links (they take messages from an address, and send them on)"}, {g.AllowFallbackLinks, "fallback links (they get messages that have no other receiver)"},
		{g.AllowSharedSubscriptions, "shared subscriptions"},
		{manages && g.AllowDynamicLinkRoutes, "link routes to this client"}, {manages && g.AllowAdminStatusUpdate, "closing the connections of others"},
	} {
		if p.may {
			may = append(may, p.what)
		} else {
			not = append(not, p.what)
		}
	}
	if may != nil {
		line("allowed", "%s", strings.Join(may, ", "))
	}
	if not != nil {
		line("not allowed", "%s", strings.Join(not, ", "))
	}
}
