package policy

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp"
	"sluice/router/access"
	"sluice/router/control/config"
)

func configOf(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := config.LoadText("a.yaml", text, config.Options{ID: "R", Elsewhere: true})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

func keeperOf(t *testing.T, text string) *Keeper {
	t.Helper()
	c := configOf(t, text)
	r, err := NewRules(c.Policy, c.Vhosts)
	if err != nil {
		t.Fatal(err)
	}
	return New(r)
}

// connect opens a connection from ::1, whose peer has the given name.
func connect(t *testing.T, k *Keeper, vhost, user, peer string) *Guest {
	t.Helper()
	g, refused, reason := k.Open(Caller{Vhost: vhost, User: user, Host: ip("::1")}, peer, func(*access.Rights, *amqp.Error) {})
	if refused != nil {
		t.Fatal(reason)
	}
	return g
}

const (
	policyOn   = "policy: {enableVhostPolicy: true}\n"
	openGroups = `groups: {g: {users: "*", remoteHosts: "*"}}`
)

func TestKeeper_MaxConnections(t *testing.T) {
	k := keeperOf(t, "policy: {maxConnections: 2}")
	got := []bool{k.Accept(), k.Accept(), k.Accept()}
	k.Left()
	got = append(got, k.Accept(), k.Accept())
	if !slices.Equal(got, []bool{true, true, false, true, false}) || k.Processed.Load() != 5 || k.Denied.Load() != 2 || k.Current.Load() != 2 {
		t.Errorf("accepted %v; %d processed, %d denied, %d current", got, k.Processed.Load(), k.Denied.Load(), k.Current.Load())
	}
}

// A limit of 4 is near from the third connection on.
func TestGuest_NearLimit(t *testing.T) {
	for _, text := range []string{
		"policy: {maxConnections: 4}",
		policyOn + "vhost: {hostname: a, maxConnections: 4, " + openGroups + "}",
		policyOn + "vhost: {hostname: a, maxConnectionsPerUser: 4, " + openGroups + "}",
		policyOn + "vhost: {hostname: a, maxConnectionsPerHost: 4, " + openGroups + "}",
	} {
		k := keeperOf(t, text)
		var got []bool
		for range 3 {
			k.Accept()
			got = append(got, connect(t, k, "a", "ann", "peer").NearLimit())
		}
		if !slices.Equal(got, []bool{false, false, true}) {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestKeeper_StatisticsOfEachVhost(t *testing.T) {
	k := keeperOf(t, policyOn+"vhost: [{hostname: a, "+openGroups+"}, {hostname: b, "+openGroups+"}]")
	peers := strings.Fields("9 8 7 6 5 4 3 2 1")
	for _, peer := range peers {
		connect(t, k, "a", "ann", peer)
	}
	bob, other := connect(t, k, "b", "bob", "0"), connect(t, k, "b", "cy", "gone")
	bob.Refused(amqp.RoleSender)
	bob.Refused(amqp.RoleReceiver)
	bob.Refused(amqp.RoleReceiver)
	bob.TooLarge()
	bob.TooManySessions()
	if got := fmt.Sprint(bob.Denied()) + ", " + fmt.Sprint(other.Denied()); got != "1 2 true, 0 0 false" {
		t.Errorf("denied links: %s", got)
	}
	other.Close()
	want := []Statistics{
		{Vhost: "a", Approved: 9, Current: 9, PerUser: map[string][]string{"ann": peers}, PerHost: map[string][]string{"::1": peers}},
		{
			Vhost: "b", Approved: 2, Current: 1, PerUser: map[string][]string{"bob": {"0"}}, PerHost: map[string][]string{"::1": {"0"}},
			SessionsDenied: 1, SendersDenied: 1, ReceiversDenied: 2, MessagesTooLarge: 1,
		},
	}
	if diff := cmp.Diff(want, k.Statistics()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if v := k.hosts["b"]; !cmp.Equal(v.perUser, map[string]int{"bob": 1}) || !cmp.Equal(v.perHost, map[string]int{"::1": 1}) {
		t.Errorf("after a close, the vhost counts %v and %v", v.perUser, v.perHost)
	}

	k.Load(keeperOf(t, "policy: {}").Rules())
	bob.TooLarge()
	if _, _, denied := bob.Denied(); denied || k.LinksDenied.Load() != 3 || k.SizeDenied.Load() != 2 {
		t.Errorf("without vhosts: denied %v, %d links, %d messages", denied, k.LinksDenied.Load(), k.SizeDenied.Load())
	}
}

func TestGuest_Regroup(t *testing.T) {
	k := keeperOf(t, policyOn+`vhost: {hostname: a, maxConnections: 1, maxMessageSize: 5, groups: {g: {users: "*", remoteHosts: "*"},
  staff: {remoteHosts: "*", maxFrameSize: 1024, maxSessions: 2, maxSessionWindow: 4096}}}`)
	g := connect(t, k, "a", "ann", "peer")
	var changes []string
	g.Change = func(r *access.Rights, err *amqp.Error) { changes = append(changes, fmt.Sprint(r.By, " ", err == nil)) }
	g.Regroup([]string{"staff"})
	g.Regroup([]string{"staff"})
	if got := g.Terms().Limits; got != (Limits{MaxFrameSize: 1024, MaxSessions: 2, SessionBytes: 4096, MaxMessageSize: 5}) {
		t.Errorf("limits: %+v", got)
	}
	g.Close()
	g.Regroup(nil)
	if diff := cmp.Diff([]string{`vhost "a", group "staff" true`}, changes); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestKeeper_RefusalsSayWhy(t *testing.T) {
	_, refused, reason := keeperOf(t, "policy: {}").Open(Caller{Vhost: "a/b", MultiTenant: true}, "peer", nil)
	if want := `the hostname "a/b" cannot be the name of a tenant: it must not begin with _ or contain /`; refused == nil || refused.Description != want || reason != want {
		t.Errorf("an invalid tenant: %v, %q", refused, reason)
	}
	d := keeperOf(t, policyOn+"vhost: {hostname: a}").Rules().Decide(Caller{Vhost: "a", Connector: true})
	if want := `a connector of this router has made the connection, but vhost "a" has no group "$connector"`; d.Refused != want {
		t.Errorf("a connector: %q", d.Refused)
	}
	if _, err := NewRules(config.Policy{}, []config.Vhost{{Hostname: "a", Tenant: true}}); !errors.Is(err, errTenantWithoutPolicy) {
		t.Errorf("a tenant without a policy: %v", err)
	}
}

func TestRights_ByOriginOfTheLogin(t *testing.T) {
	off := keeperOf(t, "policy: {}").Rules()
	on := keeperOf(t, policyOn+`vhost: {hostname: $default, groups: {g: {users: "*", remoteHosts: "*", allowDynamicLinkRoutes: true}}}`).Rules()
	for _, c := range []struct {
		rules              *Rules
		caller             Caller
		change, linkRoutes bool
	}{
		{off, Caller{User: "ann", Local: true}, true, true},
		{off, Caller{User: "ann"}, false, true}, // for an edge router; a client also needs the right to make changes
		{off, Caller{User: "ann", Enrolled: true, MeshClient: true}, false, false},
		{on, Caller{User: "ann", Local: true}, true, true},
		{on, Caller{User: "ann"}, false, true},
		{on, Caller{User: "ann", Enrolled: true}, false, true},
		{on, Caller{User: "ann", Enrolled: true, MeshClient: true}, false, false},
	} {
		c.caller.Host = ip("192.0.2.1")
		p, _ := c.rules.Admit(c.caller)
		if change, routes := p.Decide(access.ChangeRouter, "").Err == nil, p.Decide(access.CreateLinkRoute, "").Err == nil; change != c.change || routes != c.linkRoutes {
			t.Errorf("policy %v, %+v: may change %v, may make link routes %v", c.rules.Enabled(), c.caller, change, routes)
		}
	}
}

func TestRules_TenantsAndEntries(t *testing.T) {
	r := keeperOf(t, policyOn+"vhost: [{hostname: t, tenant: true}, {hostname: a}, {hostname: b}]").Rules()
	if got := []bool{r.IsTenant("t"), r.IsTenant("a"), r.IsTenant("none")}; !slices.Equal(got, []bool{true, false, false}) {
		t.Errorf("tenants: %v", got)
	}
	plain, multi := config.Listener{Role: config.RoleNormal}, config.Listener{Role: config.RoleNormal, MultiTenant: true}
	pinned, closed := multi, multi
	pinned.PolicyVhost, closed.AuthenticatePeer = "b", true
	for i, c := range []struct {
		vhost     string
		listeners []config.Listener
		want      []bool // MultiTenant of each entry
	}{
		{"a", []config.Listener{plain, multi}, []bool{true, false}},
		{"t", []config.Listener{plain, multi}, []bool{false}},
		{"a", []config.Listener{plain, pinned}, []bool{false}},
		{"a", []config.Listener{plain, closed}, []bool{false}},
	} {
		var got []bool
		for _, e := range r.Entries(Caller{Vhost: c.vhost, User: Anonymous}, c.listeners) {
			got = append(got, e.MultiTenant)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("row %d: got %v, want %v", i, got, c.want)
		}
	}
}

func TestBook_HostnamePatterns(t *testing.T) {
	c := configOf(t, `policy: {enableVhostPolicy: true, enableVhostNamePatterns: true}`+"\n"+`vhost: [{hostname: "*.org"}, {hostname: "#"}, {hostname: ""}]`)
	b, k, err := begin(c)
	if err != nil {
		t.Fatal(err)
	}
	vhostOf := func(host string) string { return k.Rules().Decide(Caller{Vhost: host}).Vhost }
	if err := b.SetVhost(config.Vhost{Hostname: "*.org", MaxConnections: 1}); err != nil || vhostOf("a.org") != "*.org" || vhostOf("") != "" {
		t.Errorf("after a change: %v, vhosts %q and %q", err, vhostOf("a.org"), vhostOf(""))
	}
	if err := b.SetVhost(config.Vhost{Hostname: "*/org"}); err == nil {
		t.Error("a second pattern for the same hosts is accepted")
	}
	if err := b.DeleteVhost("*.org"); err != nil || vhostOf("a.org") != "#" {
		t.Errorf("after a deletion: %v, vhost %q", err, vhostOf("a.org"))
	}
	if v := keeperOf(t, policyOn+`vhost: {hostname: "*.org"}`).Rules().Decide(Caller{Vhost: "a.org"}).Vhost; v != "" {
		t.Errorf("without enableVhostNamePatterns, vhost %q matches", v)
	}
}

func TestBook_PolicyOfTenantsIsNotLostByAccident(t *testing.T) {
	const tenant, plain = "vhost: {hostname: a, tenant: true}", "vhost: {hostname: a}"
	for _, c := range []struct {
		before, after string
		refused       bool
	}{{tenant, plain, true}, {tenant, "policy: {enableVhostPolicy: false}\n" + plain, false}, {plain, "router: {}", false}, {tenant, policyOn, false}} {
		b, _, err := begin(configOf(t, policyOn+c.before))
		if err != nil {
			t.Fatal(err)
		}
		after, problems := config.LoadText("a.yaml", c.after, config.Options{})
		if err = problems.Err(); err == nil {
			err = b.load(after)
		}
		if (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
