package treatment

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/store"
	"sluice/router/forward"
	"sluice/router/peer/drift"
)

func TestRules_FollowTheFiles(t *testing.T) {
	r := FromConfig(load(t, "address {\nprefix: q\npriority: 2\nredeliver: yes\n}\naddress {\nprefix: t\ndistribution: topic\n}\naddress {\nprefix: w\nwaypoint: yes\n}\n"))
	check := func(topics bool, want map[string]drift.Rule) {
		t.Helper()
		var got map[string]drift.Rule
		r.Drift.Update(func(rules map[string]drift.Rule) { got = maps.Clone(rules) })
		if diff := cmp.Diff(want, got); diff != "" || r.HasTopics() != topics {
			t.Errorf("HasTopics is %v; rules for other routers (-want +got):\n%s", r.HasTopics(), diff)
		}
	}
	check(true, map[string]drift.Rule{
		"": {Distribution: "balanced", GathersByDefault: true}, "q/#": {Distribution: "balanced", Options: "priority=2 redeliver=yes"},
		"t/#": {Distribution: "topic"}, "w/#": {Distribution: "balanced", Egress: 1},
	})
	version := r.Version()
	r.Load(load(t, "router {\ndefaultDistribution: closest\n}\n"))
	check(false, map[string]drift.Rule{"": {Distribution: "closest", GathersByDefault: true}})
	if _, named := r.ConfigAddressNamed("q"); named || r.Version() == version {
		t.Errorf("the version is still %d, or a name is known", version)
	}
}

func TestTreatment_HasEverySetting(t *testing.T) {
	got := treatment(&config.Address{
		Distribution: config.Topic, Priority: 1, IngressPhase: 2, EgressPhase: 3, Fallback: true,
		WaitingHighBytes: 4, WaitingLowBytes: 5, WaitingHighCount: 6, WaitingLowCount: 7, SingleActive: true, Retry: 8 * time.Second,
		DeadLetterAddress: "dead", AcceptWhen: "queued", WithoutReceiver: "release", UnsettledTimeout: 9, MulticastPatience: 10, StallTimeout: 11,
		WholeBytes: 12,
	})
	want := forward.Treatment{
		Distribution: forward.Multicast, Topic: true, Priority: 1, Ingress: 2, Egress: 3, Fallback: true,
		HighBytes: 4, LowBytes: 5, HighCount: 6, LowCount: 7, Redeliver: true, WorkQueue: true, SingleActive: true, RetrySeconds: 8,
		DeadLetter: "dead", AcceptQueued: true, Release: true, UnsettledTimeout: 9, Patience: 10, StallTimeout: 11,
		WholeBytes: 12,
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTreatment_LimitsWholeBytes(t *testing.T) {
	for given, want := range map[int64]int64{math.MinInt64: 0, -1: 0, 1 << 30: 1 << 30, 1<<30 + 1: 1 << 30, math.MaxInt64: 1 << 30} {
		if got := treatment(&config.Address{WholeBytes: given}).WholeBytes; got != want {
			t.Errorf("WholeBytes %d becomes %d, want %d", given, got, want)
		}
	}
}

func TestRules_DefaultOfWholeBytes(t *testing.T) {
	sections := ""
	for _, s := range []string{"plain", "jobs\nworkQueue: yes", "single\nsingleActive: yes", "t\ndistribution: topic",
		"live\nworkQueue: yes\nwholeBytes: 0", "set\nwholeBytes: 4Mi"} {
		sections += "address {\nprefix: " + s + "\n}\n"
	}
	r := FromConfig(load(t, sections))
	type result struct {
		bytes     int64
		byDefault bool
	}
	share := subscription.Spec{Address: "t/a", Share: "s"}
	for name, want := range map[address.Address]result{
		mobile("other"):  {4 << 20, true},
		mobile("plain"):  {4 << 20, true},
		mobile("t/a"):    {4 << 20, true},
		mobile("jobs"):   {32 << 20, true},
		mobile("single"): {32 << 20, true},
		mobile("live"):   {0, false},
		mobile("set"):    {4 << 20, false},

		{Class: address.Mobile, Text: share.Name()}: {4 << 20, true},
		{Class: address.Local, Text: "temp.reply"}:  {4 << 20, true},
	} {
		if x := r.Of(name); (result{x.WholeBytes, x.WholeByDefault}) != want {
			t.Errorf("%s: got %d and %t, want %+v", name.Key(), x.WholeBytes, x.WholeByDefault, want)
		}
	}
}

func TestDriftOptions_WholeBytes(t *testing.T) {
	for given, want := range map[int64]string{0: "", 1234: "wholeBytes=1234", 32 << 20: "wholeBytes=32Mi"} {
		a := config.DefaultAddress()
		a.WholeBytes = given
		if got := driftRule([]*config.Address{&a}).Options; got != want {
			t.Errorf("WholeBytes %d gives %q, want %q", given, got, want)
		}
	}
}

// A subscription has the limits of its topic, and never those of a section for queues.
func TestRules_TopicsAndSubscriptions(t *testing.T) {
	r := FromConfig(load(t, "router {\ndefaultDistribution: topic\n}\naddress {\nprefix: t\ndistribution: topic\npriority: 1\n}\naddress {\nprefix: q\ndistribution: balanced\npriority: 2\n}\n"))
	hidden := func(s subscription.Spec) address.Address {
		return address.Address{Class: address.Mobile, Text: s.Name()}
	}
	fallback, unset := mobile("t/a"), config.DefaultAddress().Priority
	fallback.Phase = address.PhaseFallback
	type result struct {
		distribution               forward.Distribution
		priority                   int
		topic, redeliver, explicit bool
	}
	for name, want := range map[address.Address]result{
		mobile("t/a"):   {forward.Multicast, 1, true, false, true},
		mobile("other"): {forward.Multicast, unset, true, false, true},
		fallback:        {forward.Balanced, 1, false, false, true},
		hidden(subscription.Spec{Address: "t/#"}):             {forward.Multicast, 1, false, false, true},
		hidden(subscription.Spec{Address: "t/a", Share: "s"}): {forward.Balanced, 1, false, true, true},
		hidden(subscription.Spec{Address: "q/#"}):             {forward.Multicast, unset, false, false, true},
	} {
		x, explicit := r.Explicit(name)
		if got := (result{x.Distribution, int(x.Priority), x.Topic, x.Redeliver, explicit}); got != want {
			t.Errorf("%s: got %+v, want %+v", name.Key(), got, want)
		}
	}
}

// A section for all addresses fixes their distribution only if it names one.
func TestRules_GeneralSection(t *testing.T) {
	for section, want := range map[string]bool{
		"pattern: #\nwholeBytes: 0": false, "pattern: #\ndistribution: balanced": true, "prefix: a\nwholeBytes: 0": true,
	} {
		if _, explicit := FromConfig(load(t, "address {\n"+section+"\n}\n")).Explicit(mobile("a")); explicit != want {
			t.Errorf("%q: explicit is %t", section, explicit)
		}
	}
}

func TestDescribed_WithoutAName(t *testing.T) {
	if got := described(4, &config.Address{Pattern: "a/#"}); got != "another address entity, with the identity 4, has the pattern 'a/#'" {
		t.Error(got)
	}
}

func TestSections_ForOtherRouters(t *testing.T) {
	c := load(t, "listener {\nhost: 127.0.0.1\n}\nconnector {\nhost: 127.0.0.1\n}\nlinkRoute {\nprefix: r\ndirection: in\ncontainerId: b\n}\n")
	c.Listeners[0].PolicyVhost, c.Connectors[0].PolicyVhost = "listens", "connects"
	c.Policy.Enabled, c.Policy.MaxMessageSize, c.Policy.DefaultVhost = true, 100, "shop"
	c.Vhosts = []config.Vhost{
		{Hostname: "shop", PerUser: 1, PerHost: 2, MaxMessageSize: 3, AllowUnknownUser: true, Tenant: true, Groups: []config.Group{{Name: "staff"}, {Name: config.ConnectorGroup}}},
		{Hostname: "listens"}, {Hostname: "connects"},
	}
	s := store.New()
	source := sectionSource{store: s}
	read := func() (local map[drift.Key]bool, attributes map[drift.Key]map[string]string) {
		t.Helper()
		if _, err := s.Load(c, s.Listeners, s.Connectors, s.LinkRoutes, s.Policy, s.Vhosts); err != nil {
			t.Fatal(err)
		}
		list, changed := source.sections()
		if _, again := source.sections(); !changed || again {
			t.Errorf("changed is %v, and then %v", changed, again)
		}
		local, attributes = map[drift.Key]bool{}, map[drift.Key]map[string]string{}
		for _, s := range list {
			local[s.Key], attributes[s.Key] = s.Local, s.Attributes
		}
		return local, attributes
	}
	vhost := func(name, group string) drift.Key { return drift.Key{Kind: "vhost", Name: name, Part: group} }
	route, policy := drift.Key{Kind: "linkRoute", Name: "r/#", Part: "in"}, drift.Key{Kind: "policy"}
	same := func(want, got any) {
		t.Helper()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	local, attributes := read()
	same(map[drift.Key]bool{
		route: false, policy: false, vhost("shop", ""): false, vhost("shop", "staff"): false, vhost("shop", config.ConnectorGroup): true,
		vhost("listens", ""): true, vhost("connects", ""): true,
	}, local)
	same(map[string]string{"enableVhostPolicy": "yes", "maxMessageSize": "100", "enableVhostNamePatterns": "no", "defaultVhost": drift.Digest("shop")}, attributes[policy])
	same(map[string]string{
		"maxConnectionsPerUser": "1", "maxConnectionsPerHost": "2", "maxMessageSize": "3", "allowUnknownUser": "yes", "tenant": "yes",
	}, attributes[vhost("shop", "")])
	c.Policy.Enabled = false
	_, attributes = read()
	same(map[drift.Key]map[string]string{route: nil, policy: {"enableVhostPolicy": "no", "maxMessageSize": "100"}}, attributes)
}

func TestGroupValues(t *testing.T) {
	for _, on := range []bool{false, true} {
		g := config.Group{
			Users: []string{"u"}, RemoteHosts: []string{"h"}, PerUser: 1, PerHost: -1, MaxFrameSize: 2, MaxSessionWindow: 3, MaxSessions: 4,
			MaxMessageSize: 5, MaxSenders: 6, MaxReceivers: 7, Sources: []string{"s"}, Targets: []string{"t"}, TargetPatterns: true,
			AllowDynamicSource: on, AllowAnonymousSender: !on, AllowUserIDProxy: on, AllowWaypointLinks: !on, AllowFallbackLinks: on,
			AllowSharedSubscriptions: !on, AllowTap: on, AllowDynamicLinkRoutes: !on, AllowAdminStatusUpdate: on, ManagementForAll: on,
			MaxMessagesPerSecond: 8, RequireUserID: on,
		}
		a, b, management := "no", "yes", ""
		if on {
			a, b, management = "yes", "no", "yes"
		}
		want := map[string]string{
			"users": drift.Digest("u"), "remoteHosts": drift.Digest("h"), "maxConnectionsPerUser": "1", "maxConnectionsPerHost": "",
			"maxFrameSize": "2", "maxSessionWindow": "3", "maxSessions": "4", "maxMessageSize": "5", "maxSenders": "6", "maxReceivers": "7",
			"sources": drift.Digest("s"), "sourcePattern": drift.Digest(), "targets": drift.Digest(), "targetPattern": drift.Digest("t"),
			"allowDynamicSource": a, "allowAnonymousSender": b, "allowUserIdProxy": a, "allowWaypointLinks": b, "allowFallbackLinks": a,
			"allowSharedSubscriptions": b, "allowTap": a, "allowDynamicLinkRoutes": b, "allowAdminStatusUpdate": a, "allowManagementChanges": management,
			"maxMessagesPerSecond": "8", "requireUserId": management,
		}
		if diff := cmp.Diff(want, section(drift.Key{}, groupValues(&g)).Attributes); diff != "" {
			t.Error(diff)
		}
	}
}
