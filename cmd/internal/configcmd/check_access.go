package configcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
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

// accessReport is what check --explain-access prints as an object.
type accessReport struct {
	User        string   `json:"user"`
	Allowed     bool     `json:"allowed"` // to connect, and to use the addresses of --send and --receive
	Explanation []string `json:"explanation"`
}

// reportAccess is explainAccess in the format that was asked for.
func reportAccess(c *cli.Context, cfg *config.Config, rules *policy.Rules) error {
	if !command.Structured(c) {
		return explainAccess(c, c.App.Writer, cfg, rules)
	}
	var text strings.Builder
	refusal := explainAccess(c, &text, cfg, rules)
	if command.StatusOf(refusal) == command.ExitUsage {
		return refusal
	}
	if refusal != nil {
		text.WriteString(refusal.Error())
	}
	r := accessReport{User: c.String("explain-access"), Allowed: refusal == nil}
	for line := range strings.Lines(text.String()) {
		r.Explanation = append(r.Explanation, strings.TrimSpace(line))
	}
	_, err := command.WriteValue(c, r)
	return cmp.Or(err, refusal)
}

// explainAccess prints what a user may do by the rules of a configuration.
func explainAccess(c *cli.Context, w io.Writer, cfg *config.Config, rules *policy.Rules) error {
	from, err := netip.ParseAddr(c.String("from"))
	if err != nil {
		return command.Usagef("--from %q is not valid; use an IP address, such as 10.0.0.1", c.String("from"))
	}
	caller := policy.Caller{Vhost: c.String("vhost"), User: c.String("explain-access"), Host: from, Local: from.IsLoopback()}
	caller.Groups = strings.FieldsFunc(c.String("groups"), func(r rune) bool { return r == ',' || r == ' ' })
	caller.MeshClient = slices.Contains(cfg.Mesh.UserNames(), caller.User)
	caller.Enrolled = caller.MeshClient
	if !rules.Enabled() {
		fmt.Fprintf(w, "%s may send to and receive from every address, because enableVhostPolicy is off in the policy section\n", caller.User)
		if caller.User == policy.Anonymous && !caller.Local {
			fmt.Fprintln(w, "  management: read only, because the user has not logged in")
		}
		if caller.MeshClient {
			fmt.Fprintln(w, "  management: read only, as for every client of the mesh")
		}
		return nil
	}
	d := rules.Decide(caller)
	if d.Refused != "" {
		return command.WithStatus(command.ExitMessages, fmt.Errorf("%s may not connect: %s", caller.User, d.Refused))
	}
	rights := d.Rights(&caller)
	if one, err := explainAddress(c, w, cfg, tenantsOf(cfg, cmp.Or(d.Vhost, caller.Vhost)), rights); one {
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

// tenantsOf returns the tenants that a vhost's clients get at the AMQP listeners for clients; "" is none.
func tenantsOf(cfg *config.Config, vhost string) []admission.Tenant {
	tenant, _ := admission.NewTenant(vhost) // an invalid name is no tenant
	switch {
	case tenant == "" || !slices.ContainsFunc(cfg.Listeners, func(l config.Listener) bool { return l.MultiTenant }):
		return []admission.Tenant{""}
	case slices.ContainsFunc(cfg.Listeners, func(l config.Listener) bool { return !l.MultiTenant && l.Role == config.RoleNormal && !l.HTTP }):
		return []admission.Tenant{tenant, ""}
	}
	return []admission.Tenant{tenant}
}

// explainAddress answers whether a user may use one address, if that is asked. Where that depends on
// the listener, it gives both answers and fails.
func explainAddress(c *cli.Context, w io.Writer, cfg *config.Config, tenants []admission.Tenant, r *access.Rights) (asked bool, err error) {
	for _, flag := range []string{"send", "receive"} {
		if !c.IsSet(flag) {
			continue
		}
		asked = true
		var allowed, refused []string
		for _, tenant := range tenants {
			answer, ok := answerAccess(cfg, tenant, r, flag == "send", c.String(flag))
			if ok {
				allowed = append(allowed, answer)
			} else {
				refused = append(refused, answer)
			}
			if len(allowed) > 0 && len(refused) > 0 {
				where := map[bool]string{true: "on multiTenant listeners, ", false: "on other listeners, "}
				allowed[0], refused[0] = where[!ok]+allowed[0], where[ok]+refused[0]
			}
		}
		if len(allowed) > 0 {
			fmt.Fprintln(w, allowed[0])
		}
		if len(refused) > 0 {
			return true, command.WithStatus(command.ExitMessages, errors.New(refused[0]))
		}
	}
	return asked, nil
}

func answerAccess(cfg *config.Config, tenant admission.Tenant, r *access.Rights, send bool, text string) (answer string, allowed bool) {
	to, allowed := "send to", r.May(send, text)
	if !send {
		to = "receive from"
		rt := admission.Router{Treatment: treatment.New(cfg).Of}
		subscribes, refusal := rt.CheckSubscription(r, tenant, text)
		if refusal != nil {
			return fmt.Sprintf("%s may not %s %q in %s: %s", r.User, to, text, r.By, refusal.Description), false
		}
		allowed = allowed || subscribes
	}
	if !allowed {
		return fmt.Sprintf("%s may not %s %q: %s does not allow it", r.User, to, text, r.By), false
	}
	return fmt.Sprintf("%s may %s %q: %s allows it", r.User, to, text, r.By), true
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
		return command.Plural(n, what)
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
		{g.AllowSharedSubscriptions, "shared subscriptions"}, {g.AllowTap, "taps"},
		{manages && r.LinkRoutes, "link routes to this client"}, {manages && g.AllowAdminStatusUpdate, "closing the connections of others"},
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
