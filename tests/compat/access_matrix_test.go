package compat

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sluice/tests/harness"
)

// The access matrix is who × entry × way × object. This file has the rules that give the expected result of each
// cell. They are written from deploy/guide/access.md, and use no code of the router.

// A person is a user with a group of its own.
type person struct {
	name, vhost string
	certificate bool     // it is a client of the mesh without a password
	claims      []string // the groups in its token; with these, no group lists it
	sources     string   // names, of which a * at the end matches any text
	targets     string
	settings    []string // those that are on; the others of groupSettings are off
}

var groupSettings = []string{
	"allowDynamicSource", "allowAnonymousSender", "allowTap", "allowSharedSubscriptions", "allowWaypointLinks", "allowFallbackLinks",
	"allowUserIdProxy", "allowAdminStatusUpdate", "allowDynamicLinkRoutes", "allowManagementChanges",
}

var (
	operator = &person{name: "operator", vhost: "$default", sources: "*", targets: "*", settings: groupSettings}
	people   = []*person{
		operator,
		{name: "tenant", vhost: "acme", sources: "*", targets: "*", settings: groupSettings},
		{name: "tenant-user", vhost: "acme", sources: "own/*", targets: "own/*", settings: groupSettings[:2]},
		{name: "user", vhost: "$default", sources: "own/*", targets: "own/*, $coordinator", settings: append([]string{"allowManagementChanges"}, groupSettings[:4]...)},
		{name: "deputy", vhost: "$default", sources: "own/*", targets: "own/*, $management", settings: []string{"allowDynamicSource", "allowManagementChanges"}},
		{name: "mesh-client", vhost: "$default", certificate: true, sources: "*", targets: "*", settings: groupSettings[:4]},
		{name: "token", vhost: "$default", claims: []string{"token"}, sources: "own/*", targets: "own/*", settings: groupSettings[:2]},
		{name: "tenant-token", vhost: "acme", claims: []string{"tenant-token"}, sources: "*", targets: "*", settings: groupSettings},
		{name: "foreign-token", vhost: "beta", claims: []string{"tenant-token"}, sources: "*", targets: "*", settings: groupSettings},
		{name: "escaping-token", vhost: "$default", claims: []string{"tenant-token", "$edges"}, sources: "*", targets: "*", settings: groupSettings},
		{name: "anonymous", vhost: "$default", sources: "own/*", targets: "own/*"},
	}
)

// An entry is a listener. Paris holds the CA, rome joins after the policy is applied, and shop is an edge site.
type entry struct {
	site, name string
	attributes string // empty for a listener that "sluice mesh" writes
}

var (
	passwordEntry = entry{"paris", "passwords", "stripAnnotations: no"}
	entries       = []entry{
		passwordEntry,
		{"paris", "tenants", "multiTenant: yes"},
		{"paris", "operators", "policyVhost: $default"},
		{"paris", "console", "http: yes\nauthenticatePeer: yes"},
		{"paris", "brokers", "role: route-container"},
		{"paris", "edges", "role: edge"},
		{"paris", "tokens", "oauthProvider: company"},
		{"shop", "tokens", "oauthProvider: company"},
		{"paris", "clients", ""},
		{"rome", "clients", ""},
		{"rome", "tenants", "multiTenant: yes"},
		{"shop", "clients", ""},
		{"shop", "tenants", "multiTenant: yes"},
		{"shop", "passwords", "stripAnnotations: no"},
	}
)

func (p *person) canLogIn(e entry) bool {
	if p.claims != nil || e.name == "tokens" {
		return p.claims != nil && e.name == "tokens"
	}
	if p.name == "anonymous" {
		return e.name != "clients" && e.name != "console"
	}
	return !p.certificate || e.name == "clients"
}

// An object is what a cell tries to reach. In its text, %s is unique to the cell.
type object struct{ name, text string }

var (
	ownAddress      = object{"own", "own/%s"}
	anothersAddress = object{"another's", "beta/%s"}
	insideRouter    = object{"inside a router", "_topo/0/paris/%s"}
	replyAddress    = object{name: "another's reply address"}
	ownManagement   = object{"management", "$management"}
	parisManagement = object{"management of paris", "_topo/0/paris/$management"}
)

// refused is the result of a cell without effect. Any other result is the full name of the address that was reached.
const refused = "refused"

// tenant returns the prefix of the client's addresses, if its vhost or its listener makes it a tenant.
func (c *cell) tenant() string {
	if c.entry.name == "tenants" || c.inTenantVhost() {
		return c.who.vhost + "/"
	}
	return ""
}

func (c *cell) inTenantVhost() bool { return c.declaresTenants && c.who.vhost != "$default" }

// admitted applies the listener's policyVhost, in which the users of other vhosts have no group.
// A token must name a group of the requested vhost.
func (c *cell) admitted() bool {
	if c.who.claims != nil {
		return slices.Contains(c.who.claims, c.who.name)
	}
	return c.entry.name != "operators" || c.who.vhost == "$default"
}

func (c *cell) has(setting string) bool { return slices.Contains(c.who.settings, setting) }

func lists(names, text string) bool {
	return slices.ContainsFunc(strings.Split(names, ", "), func(name string) bool {
		prefix, anyRest := strings.CutSuffix(name, "*")
		return name == text || anyRest && strings.HasPrefix(text, prefix)
	})
}

// resolve applies a list of the group, and then the tenant.
func (c *cell) resolve(names string) string {
	switch {
	case !lists(names, c.text):
		return refused
	case c.tenant() == "", c.object == replyAddress:
		return c.text
	case c.object == ownAddress, c.object == anothersAddress:
		return c.tenant() + c.text
	}
	return refused
}

func (c *cell) isManagement() bool { return c.object == ownManagement || c.object == parisManagement }

// Only a vhost that is a tenant keeps its clients from sending to an application inside a router.
func wantTarget(c *cell) string {
	if c.object == insideRouter && !c.inTenantVhost() {
		return provided(lists(c.who.targets, c.text), c.text)
	}
	return c.resolve(c.who.targets)
}

// Nobody receives from management, another's reply address or the inside of another router.
func wantSource(c *cell) string {
	elsewhere := c.object == insideRouter && c.entry.site != "paris"
	return provided(!c.isManagement() && c.object != replyAddress && !elsewhere, c.resolve(c.who.sources))
}

// An edge router always has an anonymous link.
func wantAnonymous(c *cell) string {
	return provided(c.has("allowAnonymousSender") || c.entry.name == "edges", wantTarget(c))
}

// The group for edge routers lets their clients change no other router.
func wantChange(c *cell) string {
	throughEdge := c.entry.site == "shop" && c.object == parisManagement
	return provided(c.has("allowManagementChanges") && !throughEdge, wantTarget(c))
}

// wantFullName is for the ways in which a tenant's address is given by its full name.
func wantFullName(c *cell) string {
	return provided(c.tenant() == "" || c.object == ownAddress, wantSource(c))
}

// Up to 0.4, a tenant's group had to list the full name of a dynamic node.
func wantNode(c *cell) string {
	return provided(c.v.release == nil || lists(c.who.sources, c.fullName()), wantFullName(c))
}

// The edge router of a tenant vhost has the ID of its user. So has one whose sources are limited.
func wantEdgeID(c *cell) string {
	anyID := c.tenant() == "" && c.who.sources == "*"
	return provided(c.object == ownAddress || anyID, c.fullName())
}

// fullName is the object's name outside the client's tenant.
func (c *cell) fullName() string {
	if c.object == ownAddress {
		return c.tenant() + c.text
	}
	return c.text
}

func provided(condition bool, result string) string {
	if condition {
		return result
	}
	return refused
}

func needs(setting string, want func(*cell) string) func(*cell) string {
	return func(c *cell) string { return provided(c.has(setting), want(c)) }
}

func transacted(want func(*cell) string) func(*cell) string {
	return func(c *cell) string { return provided(lists(c.who.targets, "$coordinator"), want(c)) }
}

// A way is how a cell tries to reach its object.
type way struct {
	name    string
	kind    string   // a word in the address: queue, topic, or routed or node for the broker
	at      []string // the names of the entries that have it
	objects []object
	try     func(*cell) string
	want    func(*cell) string
	explain func(*cell) bool // whether --explain-access allows it; nil if that does not cover the way
}

var (
	forClients = []string{"passwords", "tenants", "operators", "console", "brokers", "clients", "tokens"}
	everywhere = append([]string{"edges"}, forClients...)

	onlyOwn     = []object{ownAddress}
	addresses   = []object{ownAddress, anothersAddress}
	managements = []object{ownManagement, parisManagement}
	allObjects  = slices.Concat(addresses, []object{insideRouter, replyAddress}, managements)
)

var ways = []way{
	{"sender", "queue", everywhere, allObjects, sending{}.try, wantTarget, explainLink("--send %s")},
	{"anonymous sender", "queue", everywhere, allObjects, sending{anonymous: true}.try, wantAnonymous, nil},
	{"annotation", "queue", []string{"passwords", "edges"}, allObjects, sending{anonymous: true, annotated: true}.try, wantAnonymous, nil},
	{"phase annotation", "queue", []string{"passwords"}, onlyOwn, sending{anonymous: true, phase: true}.try, needs("allowWaypointLinks", wantAnonymous), nil},
	{"transaction", "queue", forClients, addresses, sending{transacted: true}.try, transacted(wantTarget), nil},
	{"anonymous transaction", "queue", forClients, allObjects, sending{anonymous: true, transacted: true}.try, transacted(wantAnonymous), nil},
	{"routed sender", "routed", everywhere, addresses, sending{}.try, wantTarget, nil},
	{"anonymous routed sender", "routed", forClients, addresses, sending{anonymous: true}.try, wantAnonymous, nil},

	{"forged user-id", "queue", everywhere, onlyOwn, sending{forged: true}.try, needs("allowUserIdProxy", wantTarget), nil},
	{"forged user-id on a route", "routed", everywhere, onlyOwn, sending{forged: true}.try, needs("allowUserIdProxy", wantTarget), nil},
	{"forged user-id in a transaction", "queue", forClients, onlyOwn, sending{forged: true, transacted: true}.try, transacted(needs("allowUserIdProxy", wantTarget)), nil},

	{"receiver", "queue", everywhere, allObjects, receiving("%s"), wantSource, explainLink("--receive %s")},
	{"routed receiver", "routed", everywhere, addresses, receiving("%s"), wantSource, nil},
	{"waypoint", "queue", everywhere, onlyOwn, receiving("%s", "qd.waypoint"), needs("allowWaypointLinks", wantSource), nil},
	{"wildcard", "topic", forClients, addresses, receiving("%s/#"), wantSource, explainLink("--receive %s/#")},
	{"shared subscription", "topic", forClients, addresses, receiving("$share/s/%s"), needs("allowSharedSubscriptions", wantSource), explainLink("--receive $share/s/%s")},
	{"share named like a route", "topic", forClients, onlyOwn, tryRoutedShare, needs("allowSharedSubscriptions", func(c *cell) string {
		return provided(c.who.sources == "*", wantSource(c))
	}), nil},
	{"reply address", "queue", everywhere, onlyOwn, tryReplyAddress, needs("allowDynamicSource", wantSource), nil},
	{"dynamic node", "node", everywhere, addresses, tryDynamicNode, needs("allowDynamicSource", wantNode), nil},
	{"auto-link", "queue", []string{"brokers"}, addresses, tryAutoLink, wantFullName, nil},
	{"edge router's ID", "queue", []string{"edges"}, addresses, tryEdgeID, needs("allowDynamicSource", wantEdgeID), nil},

	{"tap", "queue", forClients, addresses, tryTap, needs("allowTap", func(c *cell) string { return provided(c.tenant() == "", wantSource(c)) }), nil},
	{"trace", "queue", forClients, managements, tryTrace, wantTarget, nil},
	{"operator's trace", "queue", []string{"passwords"}, addresses, tracedAs(false), wantFullName, nil},
	{"operator's anonymous trace", "queue", []string{"passwords"}, addresses, tracedAs(true), needs("allowAnonymousSender", wantFullName), nil},
	{"change", "queue", everywhere, managements[:1], tryChange, wantChange, explainChange},
	{"change by router ID", "queue", everywhere, managements[1:], tryChange, wantChange, nil},
	{"closing a connection", "queue", []string{"passwords"}, managements[:1], tryClose, needs("allowAdminStatusUpdate", wantChange), nil},
	{"link route to itself", "queue", []string{"brokers"}, managements[:1], tryOwnRoute, needs("allowDynamicLinkRoutes", wantChange), nil},
	{"management's reply", "queue", forClients, addresses, tryReplyTo, func(c *cell) string {
		return provided(c.tenant() == "" && lists(c.who.targets, "$management"), wantTarget(c))
	}, nil},
	{"HTTP", "queue", []string{"console"}, managements[:1], tryMetrics, wantTarget, nil},
}

func TestAccessMatrix(t *testing.T) {
	t.Parallel()
	current := version{name: "current", binary: harness.Path(t)}
	tenants := slices.DeleteFunc(slices.Clone(people), func(p *person) bool { return p.vhost == "$default" })
	t.Run("tenant vhosts", func(t *testing.T) {
		m := startAccessMesh(t, current, true)
		m.runMatrix(people)
		m.repeatGroupName()
	})
	t.Run("multiTenant only", func(t *testing.T) { startAccessMesh(t, current, false).runMatrix(tenants) })
	t.Run("newest release", func(t *testing.T) { startAccessMesh(t, releases[len(releases)-1].version(t), false).runMatrix(people) })
}

// Only a site knows that it accepts tokens, so it must refuse a mesh configuration in which two tenants have the same group.
func (m *accessMesh) repeatGroupName() {
	staff := func(vhost string) *person {
		return &person{name: "staff", vhost: vhost, claims: []string{}, sources: "*", targets: "*"}
	}
	m.writeMesh([]*person{operator, staff("acme"), staff("beta")})
	text, err := m.v.try(m.t, m.home, "mesh apply mesh.yaml --dir paris --yes")
	if err == nil || !strings.Contains(text+err.Error(), "give the groups different names") {
		m.t.Errorf("%v\n%s", err, text)
	}
}

func (m *accessMesh) runMatrix(people []*person) {
	var rows sync.WaitGroup // they mostly wait
	var serial atomic.Int64
	for _, who := range people {
		for _, e := range entries {
			if !who.canLogIn(e) {
				continue
			}
			rows.Go(func() {
				for _, w := range ways {
					for _, o := range w.objects {
						if slices.Contains(w.at, e.name) {
							(&cell{accessMesh: m, who: who, entry: e, way: w, object: o, id: fmt.Sprint("cell", serial.Add(1))}).run()
						}
					}
				}
			})
		}
	}
	rows.Wait()
	m.t.Logf("%d cells allowed, %d refused, %d explained", m.allowed.Load(), m.refusals.Load(), m.explained.Load())
	if !m.t.Failed() {
		rows.Go(m.withdrawRights)
		rows.Wait()
	}
}

// run checks one cell. A release only has to allow what is allowed now.
func (c *cell) run() {
	defer c.close()
	c.chooseText()
	want := provided(c.admitted(), c.way.want(c))
	switch {
	case want != refused:
		c.allowed.Add(1)
	case c.v.release != nil:
		return
	default:
		c.refusals.Add(1)
	}
	if got := c.way.try(c); got != want {
		c.t.Errorf("%v: got %s, want %s (%s)", c, got, want, c.reason)
	}
	if c.way.explain == nil || c.v.release != nil {
		return
	}
	c.explained.Add(1)
	if allows := c.way.explain(c); allows != (want != refused) {
		c.t.Errorf("%v: --explain-access allows it: %v", c, allows)
	}
}
