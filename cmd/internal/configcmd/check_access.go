package configcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/policy"
	"sluice/router/control/treatment"
	"sluice/router/peer/admission"
)

func accessFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "explain-access", Usage: "show the permissions of `USER` and the rules that grant them; unauthenticated clients are anonymous"},
		&cli.StringFlag{Name: "from", Usage: "with --explain-access: the user connects from this `IP` address", Value: "127.0.0.1"},
		&cli.StringFlag{Name: "groups", Usage: "with --explain-access: comma-separated `GROUPS` in the user's token"},
		&cli.StringFlag{Name: "vhost", Usage: "with --explain-access or --diff: use the virtual host `HOST`"},
		&cli.StringFlag{Name: "listener", Usage: "with --explain-access: the user connects to the listener with this `NAME` or port"},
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
	callers, err := explainedCallers(c, cfg, rules)
	if err != nil {
		return err
	}
	var principals []access.Principal
	var d policy.Decision
	for _, caller := range callers {
		p, decision := rules.Admit(caller)
		if decision.Refused == "" {
			principals = append(principals, p)
		}
		d = decision // they have one vhost and group
	}
	if principals == nil {
		return command.WithStatus(command.ExitMessages, fmt.Errorf("%s may not connect: %s", callers[0].User, d.Refused))
	}
	if one, err := explainAddress(c, w, cfg, principals); one {
		return err
	}
	if !rules.Enabled() {
		explainOpenRouter(w, principals)
		return nil
	}
	edge := callers[len(callers)-1]
	edge.EdgeListener = true
	asEdge, _ := rules.Admit(edge)
	for _, v := range cfg.Vhosts {
		for i := range v.Groups {
			if g := &v.Groups[i]; v.Hostname == d.Vhost && g.Name == d.Group {
				fmt.Fprintf(w, "%s may connect as a member of group %q in vhost %q (%v)\n", callers[0].User, g.Name, v.Hostname, g.Pos)
				explainGroup(w, &d, &v, g, principals, asEdge)
			}
		}
	}
	return nil
}

const policyOff = "enableVhostPolicy is off in the policy section"

func explainOpenRouter(w io.Writer, principals []access.Principal) {
	fmt.Fprintf(w, "%s may send to and receive from every address, because %s\n", principals[0].User, policyOff)
	if principals[0].Tenant != "" {
		fmt.Fprintln(w, "  tenant:", byListener(principals, describeTenant))
	}
	fmt.Fprintln(w, "  management:", byListener(principals, describeManagement))
}

// places are where the principals apply, if a user has two.
var places = [2]string{"on multiTenant listeners, ", "on other listeners, "}

// byListener returns one description, or both with their places if they differ.
func byListener(principals []access.Principal, describe func(access.Principal) string) string {
	first := describe(principals[0])
	last := describe(principals[len(principals)-1])
	if first == last {
		return first
	}
	return places[0] + first + "; " + places[1] + last
}

func describeTenant(p access.Principal) string {
	if p.Tenant == "" {
		return "no"
	}
	return fmt.Sprintf("yes (its addresses are below %q)", p.Tenant)
}

func describeManagement(p access.Principal) string {
	if p.Manage().Err != nil {
		return "no access"
	}
	if refusal := p.Decide(access.ChangeRouter, "").Err; refusal != nil {
		return strings.TrimPrefix(refusal.Description, "management is ")
	}
	return "read and change"
}

func allows(p access.Principal, action access.Action) bool { return p.Decide(action, "").Err == nil }

// explainAddress answers whether a user may use one address, if that is asked. Where that depends on
// the listener, it gives both answers and fails.
func explainAddress(c *cli.Context, w io.Writer, cfg *config.Config, principals []access.Principal) (asked bool, err error) {
	for _, flag := range []string{"send", "receive"} {
		if !c.IsSet(flag) {
			continue
		}
		asked = true
		first, firstOK := answerAccess(cfg, principals[0], flag == "send", c.String(flag))
		last, lastOK := answerAccess(cfg, principals[len(principals)-1], flag == "send", c.String(flag))
		allowed := places[0] + first
		refused := places[1] + last
		switch {
		case firstOK && first == last:
			allowed = last
			refused = ""
		case firstOK && lastOK:
			allowed = last + "\n" + allowed
			refused = ""
		case !firstOK && !lastOK:
			allowed = ""
			refused = first
		case lastOK:
			allowed, refused = refused, allowed
		}
		if allowed != "" {
			fmt.Fprintln(w, allowed)
		}
		if refused != "" {
			return true, command.WithStatus(command.ExitMessages, errors.New(refused))
		}
	}
	return asked, nil
}

func answerAccess(cfg *config.Config, p access.Principal, send bool, text string) (answer string, allowed bool) {
	rt := admission.Router{Identity: address.Identity{ID: cfg.Router.ID}, Meshed: true, Treatment: treatment.FromConfig(cfg).Of}
	v := rt.PreviewLink(p, send, text)
	use := fmt.Sprintf("receive from %q", text)
	if send {
		use = fmt.Sprintf("send to %q", text)
	}
	if v.Err == nil && p.Tenant != "" && v.Address != text {
		use += fmt.Sprintf(" (%q outside the tenant)", v.Address)
	}
	switch {
	case v.Err == nil && !cfg.Policy.Enabled:
		return fmt.Sprintf("%s may %s, because %s", p.User, use, policyOff), true
	case v.Err == nil:
		return fmt.Sprintf("%s may %s: %s allows it", p.User, use, p.Rights.By), true
	case v.Rule == "":
		return fmt.Sprintf("%s may not %s: %s", p.User, use, v.Err.Description), false
	case v.Err.Description == "link disallowed by local policy": // which explains nothing
		return fmt.Sprintf("%s may not %s: %s does not allow it", p.User, use, v.Rule), false
	}
	return fmt.Sprintf("%s may not %s in %s: %s", p.User, use, v.Rule, v.Err.Description), false
}

func explainGroup(w io.Writer, d *policy.Decision, v *config.Vhost, g *config.Group, principals []access.Principal, asEdge access.Principal) {
	widest := principals[len(principals)-1]
	line := func(what, format string, args ...any) {
		fmt.Fprintf(w, "  %-12s %s\n", what+":", fmt.Sprintf(format, args...))
	}
	names := func(list []string, patterns bool) string {
		if len(list) == 0 {
			return "nothing"
		}
		text := strings.ReplaceAll(strings.Join(list, ", "), "${user}", widest.User)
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
	if principals[0].Tenant != "" {
		line("tenant", "%s", byListener(principals, describeTenant))
	}
	line("receive from", "%s", names(g.Sources, g.SourcePatterns))
	line("send to", "%s", names(g.Targets, g.TargetPatterns))
	line("connections", "at most %d for each user, %d from each host and %d for the vhost", d.PerUser(), d.PerHost(), v.MaxConnections)
	line("links", "%s and %s for each connection", number(g.MaxSenders, "sender"), number(g.MaxReceivers, "receiver"))
	if n := g.MaxMessagesPerSecond; n > 0 {
		line("rate", "at most %s per second for each user", command.Plural(n, "message"))
	}
	if g.RequireUserID {
		line("user-id", "required in every message")
	}
	line("management", "%s", byListener(principals, describeManagement))
	manages := widest.Manage().Err == nil
	routes, routesText := manages && allows(widest, access.CreateLinkRoute), "link routes to this client"
	if routes && !allows(widest, access.ChangeRouter) {
		routes, routesText = false, routesText+" (unless it is an edge router)"
	}
	shares, sharesText := allows(widest, access.Share), "shared subscriptions"
	if shares && !allows(asEdge, access.Share) {
		sharesText += " (unless it is an edge router)"
	}
	var may, not []string
	for _, p := range []struct {
		may  bool
		what string
	}{
		{g.AllowDynamicSource, "temporary addresses for replies"}, {g.AllowAnonymousSender, "senders without an address"}, {allows(widest, access.NameUser), "messages with the user-id of others"},
		{g.AllowWaypointLinks, "waypoint links (they take messages from an address, and send them on)"}, {g.AllowFallbackLinks, "fallback links (they get messages that have no other receiver)"},
		{shares, sharesText}, {g.AllowTap && widest.Tenant == "", "taps"},
		{routes, routesText},
		{manages && allows(widest, access.CloseConnection), "closing the connections of others"},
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
