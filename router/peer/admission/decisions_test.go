package admission

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/broker/transaction"
	"sluice/router/forward"
	"sluice/router/forward/table"

	"github.com/rs/zerolog"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\ngot  %+v\nwant %+v", what, got, want)
	}
}

// routerWith returns a router that has the addresses with these keys. An address's name chooses its treatment.
func routerWith(keys ...string) *Router {
	treatment := func(name address.Address) forward.Treatment {
		t := forward.Treatment{Priority: -1}
		switch {
		case strings.Contains(name.Text, "news"):
			t.Distribution, t.Topic = forward.Multicast, true
		case strings.Contains(name.Text, "gone"):
			t.Distribution, t.Default = forward.Unavailable, true
		case name.Text == "waypoint":
			t.Ingress = 1
		case name.Text == "jobs":
			t.WorkQueue = true
		default:
			t.Default = true
		}
		return t
	}
	rt := &Router{Identity: address.Identity{ID: "A"}, Table: table.New(treatment), Treatment: treatment}
	for _, key := range keys {
		name, _ := address.ParseKey(key)
		rt.Table.Acquire(name)
	}
	return rt
}

// found describes the result of a lookup.
func found(a *forward.Address, refusal *amqp.Error) string {
	switch {
	case refusal != nil:
		return string(refusal.Condition)
	case a == nil:
		return "nobody"
	}
	return a.Key
}

func TestPlacesOfMessages(t *testing.T) {
	rt := routerWith("M0q", "M0waypoint", "M1waypoint", "M0gone", "RB", "Linside")
	for to, want := range map[string]string{"q": "M0q", "waypoint": "M1waypoint", "gone": "amqp:not-found", "other": "nobody", "_topo/0/B/x": "RB"} {
		equal(t, to, found(rt.Place([]byte(to), '0')), want)
		equal(t, "preview of "+to, found(rt.Preview().Place(to, '0')), want)
	}
	equal(t, "a preview makes no work queue", found(rt.Preview().Place("jobs", '0')), "nobody")
	equal(t, "a message does", found(rt.Place([]byte("jobs"), '0')), "M0jobs")
	_, refusal := rt.Preview().Target("_topo/0/B/x")
	equal(t, "a standalone router has no way to others", refusal != nil, true)

	rt.Meshed, rt.Inside = true, func(string, string) *forward.Address {
		return rt.Table.Find(address.Address{Class: address.Local, Text: "inside"})
	}
	equal(t, "a message from an edge router", found(rt.enter([]byte("_topo/0/B/x"), '0')), "Linside")
	equal(t, "a client's message", found(rt.Place([]byte("_topo/0/B/x"), '0')), "Linside")
	inside, _ := NewClient(rt, links.Budgets{}, new(links.Peer), links.Endpoint).resolve("_topo/0/B/x", true)
	equal(t, "a client's link", inside.Key, "Linside")

	equal(t, "the link to a work queue counts its jobs", newJobSender(rt.find(address.Parse("jobs", rt.Identity))) != nil, true)
	equal(t, "other links do not", newJobSender(rt.find(address.Parse("q", rt.Identity))), nil)
	equal(t, "a treatment without link routes", rt.treatmentOf("q").Default, true)
	equal(t, "pauses", pauses{rt}.Any(), false)
}

func TestOnlyRealDynamicTargetsEscapeUnavailable(t *testing.T) {
	rt := routerWith("M0gone/_$temp.used")
	c := NewClient(rt, links.Budgets{}, new(links.Peer), links.Endpoint)
	for _, test := range []struct {
		target messaging.Target
		want   string
	}{
		{messaging.Target{Address: "gone/_$temp.a"}, "amqp:not-found"},
		{messaging.Target{Address: "gone/_$temp.used"}, "amqp:not-found"},
		{messaging.Target{Address: "gone/_$temp.b", Dynamic: true}, "M0gone/_$temp.b"},
		{messaging.Target{Address: "gone/_$temp.b"}, "M0gone/_$temp.b"},
	} {
		a, refusal := c.resolveTarget(&test.target, nil)
		equal(t, test.target.Address, found(a, refusal), test.want)
	}
}

func TestSubscriptionsInSources(t *testing.T) {
	rt := routerWith()
	for _, c := range []struct {
		address, capabilities string
		want                  *subscription.Spec
	}{
		{"news/a", "", nil},
		{"news/*", "", &subscription.Spec{Tenant: "acme/", Address: "news/*"}},
		{"$share/s/news/a", "", &subscription.Spec{Tenant: "acme/", Address: "news/a", Share: "s"}},
		{"news/a", "shared", &subscription.Spec{Tenant: "acme/", Address: "news/a", Share: "link", Container: "c"}},
		{"news/a", "shared global", &subscription.Spec{Tenant: "acme/", Address: "news/a", Share: "link"}},
		{"q", "topic", &subscription.Spec{Tenant: "acme/", Address: "q", Implicit: true}},
		{"q", "queue", nil},
		{"q", "topic qd.waypoint", nil},
		{"q", "topic qd.fallback", nil},
		{"q/*", "topic", nil},
		{"", "topic", nil},
	} {
		source := &messaging.Source{Address: c.address}
		for name := range strings.FieldsSeq(c.capabilities) {
			source.Capabilities = append(source.Capabilities, amqp.Symbol(name))
		}
		s, _ := rt.parseSubscription(source, "acme/", "link|2", "c")
		equal(t, c.address+" "+c.capabilities, s.spec(), c.want)
	}
	equal(t, "capabilities", common([]amqp.Symbol{"x", capGlobal}, capShared, capGlobal), []amqp.Symbol{capGlobal})
	everything := &subscription.Spec{Tenant: "acme/", Address: "#"}
	equal(t, "everything, for its tenant", Tenant("acme/").visible(everything), "#")
	equal(t, "everything, for others", Tenant("").visible(everything), "acme/*/#")
}

func TestNamesInTermini(t *testing.T) {
	for capability, want := range map[amqp.Symbol]byte{"qd.waypoint": '1', "qd.waypoint.3": '3', "qd.waypoint-3": '0', "qd.waypoint.x": '0', "qd.fallback": 'F'} {
		equal(t, string(capability), phase(forward.Treatment{}, true, []amqp.Symbol{capability}), want)
	}
	for text, want := range map[string]bool{"$management": true, "_topo/0/B/$management": true, "a/$management": false, "_topo/0/B/x": false} {
		equal(t, text, managed(text), want)
	}
	a := &frames.Attach{Role: amqp.RoleReceiver, Source: &messaging.Source{Address: "acme/from"}, Target: messaging.TargetField{Target: &messaging.Target{Address: "acme/to"}}}
	Tenant("acme/").answer(a)
	Tenant("acme/").answer(nil)
	equal(t, "a receiver's address", wanted(a), "from")
	a.Role = amqp.RoleSender
	equal(t, "a sender's address", wanted(a), "to")
}

func TestRuleBehindARefusal(t *testing.T) {
	c := NewConnection(routerWith(), nil, zerolog.Nop(), nil, nil)
	denied := amqp.Errorf(amqp.CondUnauthorizedAccess, "no")
	equal(t, "without rights", fmt.Sprint(c.TakeRule(transport.Refusal{Err: denied, Messages: 1})), fmt.Sprint("", false))
	c.SetRights(&access.Rights{By: "group"})
	equal(t, "without a callback", c.denyLink(amqp.RoleSender, access.Verdict{Err: denied, Rule: "group"}), denied)
	equal(t, "another refusal", fmt.Sprint(c.TakeRule(transport.Refusal{Err: notFound()})), fmt.Sprint("", false))
	var counted []amqp.Role
	c.OnDenied = func(r amqp.Role) { counted = append(counted, r) }
	for rule, byGroup := range map[string]bool{"group": true, "tenant": false} {
		_ = c.denyLink(amqp.RoleReceiver, access.Verdict{Err: denied, Rule: rule})
		equal(t, rule, fmt.Sprint(c.TakeRule(transport.Refusal{Err: denied})), fmt.Sprint(rule, byGroup))
	}
	equal(t, "only the group's refusal is counted", counted, []amqp.Role{amqp.RoleReceiver})
}

func TestRightsOfAPeer(t *testing.T) {
	rt := routerWith()
	connect := func(class links.Class) *Connection {
		c := NewConnection(rt, NewClient(rt, links.Budgets{}, new(links.Peer), class), zerolog.Nop(), nil, nil)
		c.Authenticated(nil, "ada", "PLAIN")
		r := *access.NewGrant([]string{"q"}, []string{"r"}).Rights("group")
		r.User, r.Proxy, r.EdgeProxy = "ada", false, true
		c.SetRights(&r)
		return c
	}
	c, edge := connect(links.Endpoint), connect(links.EdgeUplink)
	equal(t, "user", []string{c.UserName(), c.Principal().User}, []string{"ada", "ada"})
	equal(t, "sources", []bool{c.mayReceive("q"), c.mayReceive("r")}, []bool{true, false})
	equal(t, "only an edge router names others on link routes", []bool{routedGuard{c}.ChecksUserID(), routedGuard{edge}.ChecksUserID()}, []bool{true, false})
	equal(t, "but not on other links", edge.checkUserID([]byte("bob"), false) != nil, true)
	renamed, refusal := c.decideTo([]byte("r"))
	equal(t, "an address without a tenant keeps its name", renamed == "" && refusal == nil, true)
	equal(t, "accounts", []bool{(&Request{conn: c}).Leftovers() == c.leftovers(), (&Request{conn: edge}).Leftovers() == edge.leftovers()}, []bool{true, false})

	open := NewConnection(rt, nil, zerolog.Nop(), nil, nil)
	open.Container = "E"
	equal(t, "any edge ID without peerIds", (&Request{conn: open}).Downlink("F"), nil)
	open.VerifiedID = true
	equal(t, "only its own with them", []bool{(&Request{conn: open}).Downlink("E") == nil, (&Request{conn: open}).Downlink("F") == nil}, []bool{true, false})
}

func TestStateOfAClient(t *testing.T) {
	rt := routerWith()
	c := NewClient(rt, links.Budgets{MaxMessageSize: 100}, new(links.Peer), links.Endpoint)
	c.LimitMessages(200)
	equal(t, "a higher limit", c.budgets, links.Budgets{MaxMessageSize: 100})
	c.LimitMessages(50)
	equal(t, "a lower limit", c.budgets, links.Budgets{MaxMessageSize: 50, Strict: true})
	equal(t, "no transactions", fmt.Sprint(c.Transactions()), "0 0")
	equal(t, "no timeout", c.transactions.timeout(), 0)
	c.AllowTransactions(true, transaction.Limits{Timeout: time.Minute})
	equal(t, "timeout", c.transactions.timeout(), time.Minute)
	equal(t, "open", c.Opened(nil, &frames.Open{ContainerID: "c"}) == nil && c.routed.Container == "c" && c.Active(), true)
	c.ForRouter()
	equal(t, "for a router", c.routed.Router && c.routed.Transactions == nil, true)

	equal(t, "a standalone router confirms nothing", c.confirms(), false)
	rt.Confirm = func(string, *links.Side, func()) bool { return false }
	equal(t, "a client in a mesh", c.confirms(), true)
	for name, p := range map[string]*links.Peer{"router": {Router: true}, "service": {Private: true}, "broker": {Broker: true}} {
		equal(t, name, NewClient(rt, links.Budgets{}, p, links.Endpoint).confirms(), false)
	}

	past := Past{Way: new(links.Way)}
	past.In.Deliveries.Store(1)
	past.In.Bytes.Store(10)
	past.Out.Deliveries.Store(2)
	past.Way.Past.Bytes.Store(20)
	total := Carried{Volume{100, 200}, Volume{300, 400}}
	total.Add(past.Carried())
	equal(t, "carried", total, Carried{Volume{101, 210}, Volume{302, 420}})
}

func TestConfirmationWaitsForTheLatestLookup(t *testing.T) {
	var events []string
	rt := routerWith()
	rt.Confirm = func(to string, _ *links.Side, _ func()) bool {
		events = append(events, "ask "+to)
		return to == "far"
	}
	earlier, latest := new(lookup), new(lookup)
	c := &confirmer{router: rt, tenant: "acme/", latest: latest}
	c.answered(earlier)
	for _, to := range []string{"near", "far"} {
		equal(t, to+" waits", c.Confirm(to, to == "near", func() { events = append(events, "done "+to) }), true)
	}
	equal(t, "before the answer", events, nil)
	c.answered(latest)
	c.answered(latest)
	equal(t, "after the answer", events, []string{"ask acme/near", "done near", "ask far"})
}

func TestUnreachableRoutersAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(Client)
		c.unreachableSince("B")
		time.Sleep(59 * time.Second)
		equal(t, "within a minute", time.Since(c.unreachableSince("B")), 59*time.Second)
		time.Sleep(time.Second)
		equal(t, "after a minute", time.Since(c.unreachableSince("B")), 0)
		for i := range 200 {
			c.unreachableSince(fmt.Sprint(i))
		}
		equal(t, "bounded", len(c.unreachable) <= 64, true)
	})
}
