package config

import (
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/router/control/auth"
)

// loadElsewhere loads a YAML text without reading the files that it names.
func loadElsewhere(t *testing.T, text string) *Config {
	t.Helper()
	c, problems := LoadText("a.yaml", text, Options{ID: "R", Elsewhere: true})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

func TestDerivedValues(t *testing.T) {
	restart := func(section string, attributes ...string) string {
		return fmt.Sprint(Change{Section: section, Attributes: attributes}.Restart())
	}
	components, _ := parseComponents("subject to,user-id")
	fixed := func(l Limits) string { return l.FixedWindows().String() }
	hostname, _ := os.Hostname()
	for i, c := range []struct{ got, want any }{
		{[]bool{StripIn.In(), StripOut.In(), StripBoth.In(), StripNone.In()}, []bool{true, false, true, false}},
		{[]bool{StripIn.Out(), StripOut.Out(), StripBoth.Out(), StripNone.Out()}, []bool{false, true, true, false}},
		{(&Listener{Host: "0.0.0.0"}).Network(), "tcp4"},
		{(&Listener{Host: "::"}).Network(), "tcp6"},
		{(&Listener{Host: "h", Family: "IPv4"}).Network(), "tcp4"},
		{(&Connector{Family: "IPv6"}).Network(), "tcp6"},
		{(&Connector{Host: "0.0.0.0"}).Network(), "tcp"},
		{(&ProxyProfile{Host: "::1", Port: "amqps"}).Address(), "[::1]:5671"},
		{AMQPValue(map[string]any{"b": []any{int64(1), int64(1 << 31)}, "a": "x"}), encoding.Map{{Key: "a", Value: "x"}, {Key: "b", Value: []any{int32(1), int64(1 << 31)}}}},
		{components.String(), "user-id,to,subject"},
		{allComponents.Has("body"), false},
		{words(""), []string(nil)},
		{words("a\tb, c"), []string{"a", "b", "c"}},
		{restart("router", "memoryLimit", "mode"), "router: mode true"},
		{strings.HasSuffix(restart("router", "memoryLimit"), "false"), true},
		{strings.HasSuffix(restart("listener", "port"), "false"), true},
		{fixed(Limits{SessionBytes: 4 << 20, LinkBytes: 1 << 20, LinkCapacity: 250}), ""},
		{fixed(Limits{SessionBytes: 4 << 20, LinkBytes: 1, LinkCapacity: 250}), "linkBytes"},
		{fixed(Limits{SessionBytes: 1, LinkBytes: 1 << 20, LinkCapacity: 1}), "sessionBytes linkCapacity"},
		{routerID(""), routerID(hostname)},
		{routerID(strings.Repeat("h", 200)), strings.Repeat("h", 127)},
		{routerID("a\xffb\ufffd"), "ab"},
		{quoted("x" + strings.Repeat("é", 40)), `"x` + strings.Repeat("é", 29) + `…"`},
		{valueOf(auth.Secret("word"), Position{}).text, "word"},
		{(&Config{SSLProfiles: append(make([]SSLProfile, 1), siteConfig(t, "a", "").SSLProfiles...)}).MeshDir(), "/none"},
	} {
		if diff := cmp.Diff(c.want, c.got); diff != "" {
			t.Errorf("row %d (-want +got):\n%s", i, diff)
		}
	}
}

func TestTokensAndCertificatesAtAListener(t *testing.T) {
	const optional, required = tls.VerifyClientCertIfGiven, tls.RequireAndVerifyClientCert
	for _, c := range []struct {
		listener Listener
		tokens   string
		want     tls.ClientAuthType
	}{
		{Listener{OAuthProvider: "p"}, "PLAIN XOAUTH2", tls.NoClientCert},
		{Listener{OAuthProvider: "p", SASLMechanisms: words("EXTERNAL XOAUTH2")}, "XOAUTH2", optional},
		{Listener{OAuthProvider: "p", SASLMechanisms: words("EXTERNAL ANONYMOUS"), AuthenticatePeer: true, Role: RoleNormal}, "ANONYMOUS", optional},
		{Listener{SASLMechanisms: words("EXTERNAL ANONYMOUS XOAUTH2"), AuthenticatePeer: true, Role: RoleNormal}, "", required},
		{Listener{SASLMechanisms: words("EXTERNAL SCRAM-SHA-256"), SASLUsersFile: "u"}, "", optional},
		{Listener{HTTP: true, AuthenticatePeer: true, WebSockets: true}, "", required},
		{Listener{HTTP: true, AuthenticatePeer: true, SASLPlugin: "s"}, "", optional},
	} {
		var tokens []string
		for _, mechanism := range words("ANONYMOUS PLAIN XOAUTH2 EXTERNAL") {
			if c.listener.AllowsTokens(mechanism) {
				tokens = append(tokens, mechanism)
			}
		}
		if got := c.listener.ClientAuth(); got != c.want || strings.Join(tokens, " ") != c.tokens {
			t.Errorf("%+v: %v, and tokens with %v", c.listener, got, tokens)
		}
	}
}

func TestCyrusSettingsAfterAReload(t *testing.T) {
	old := auth.Cyrus{Path: "p", Database: "db"}
	c := &Config{Cyrus: &CyrusFile{Path: "p", Named: true, Unreadable: "db", Settings: &auth.Cyrus{Path: "p", Mechanisms: []string{"PLAIN"}}}}
	l := &Listener{Cyrus: &old}
	if !c.UpdateCyrus(l) || l.Cyrus.Path != "p" || l.Cyrus.Database != "db" || !cmp.Equal(l.Cyrus.Mechanisms, []string{"PLAIN"}) {
		t.Errorf("with an unreadable sasldb, the listener has %+v", l.Cyrus)
	}
	if c.UpdateCyrus(&Listener{SASLPlugin: "service"}) {
		t.Error("the settings apply to a listener with a saslPlugin")
	}
}

func TestEntitiesWithoutNamesAreKnownByWhatTheyDo(t *testing.T) {
	c := loadElsewhere(t, `
connector: [{host: h, port: amqp}, {name: broker, host: h}]
autoLink: [{address: a, direction: in, connection: broker}, {address: a, direction: out, containerId: c}, {name: n, address: b, direction: in}]
exchange: {name: x, address: x}
binding: [{exchangeName: x, bindingKey: k, nextHopAddress: a}, {name: b, exchangeName: x, nextHopAddress: a}]
log: [{module: DEFAULT, enable: info+, includeTimestamp: false}, {module: POLICY, enable: default}, {module: SERVER, enable: "default,trace"}]`)
	var got []string
	for _, change := range Changes(loadElsewhere(t, "router: {}"), c) {
		got = append(got, change.String())
	}
	want := []string{
		"connector h:5672: added", "connector broker: added", "autoLink in a broker: added", "autoLink out a c: added", "autoLink n: added",
		"exchange x: added", "binding x k a: added", "binding b: added", "log DEFAULT: includeTimestamp", "log SERVER: enable",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestChangesOfGroups(t *testing.T) {
	vhost := func(groups string) *Vhost {
		return &loadElsewhere(t, "policy: {enableVhostPolicy: true}\nvhost: {hostname: h, groups: {"+groups+"}}").Vhosts[0]
	}
	for _, c := range []struct{ old, now, want string }{
		{"g: {sourcePattern: a}", "g: {sourcePattern: a}", "[]"},
		{"g: {}", "h: {}", "[group g: removed group h: added]"},
		{"g: {}", "g: {allowManagementChanges: false}", "[group g: allowManagementChanges]"},
		{"g: {}", "g: {allowManagementChanges: true}", "[group g: allowManagementChanges]"},
		{"g: {}", "g: {allowUserIdProxy: false}", "[group g: allowUserIdProxy]"},
		{"g: {sources: a}", "g: {sources: b}", "[group g: sources]"},
		{"g: {sourcePattern: a}", "g: {sourcePattern: b, users: u}", "[group g: sourcePattern, users]"},
		{"g: {targets: a}", "g: {targetPattern: a}", "[group g: targetPattern]"},
		{"g: {targets: a}", "g: {targetPattern: b}", "[group g: targetPattern, targets]"},
		{"g: {targetPattern: a}", "g: {targets: b}", "[group g: targetPattern, targets]"},
	} {
		if got := fmt.Sprint(GroupChanges(vhost(c.old), vhost(c.now))); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestDefaultsThatDependOnOtherAttributes(t *testing.T) {
	c := loadElsewhere(t, `
router: {mode: interior}
listener: [{port: 1, host: "[::1]", httpRootDir: www}, {port: 2, role: inter-router, maxLinks: 7, stripAnnotations: false, saslMechanisms: plain PLAIN, trace: 2}]
address: [{prefix: a, waypoint: true}, {prefix: b, waypoint: true, ingressPhase: 2}, {prefix: c, waypoint: true, egressPhase: 3}]
autoLink: {address: a, direction: in, durability: none, filters: {}}`)
	http, routers, link := c.Listeners[0], c.Listeners[1], &c.AutoLinks[0]
	_, hasFilters := Values("autoLink", link)["filters"]
	got := []any{
		http.HTTP, http.Host, routers.MaxLinks, routers.StripAnnotations, routers.SASLMechanisms, routers.Trace,
		c.Addresses[0].EgressPhase, c.Addresses[1].EgressPhase, c.Addresses[2].EgressPhase, link.Durability, link.Filters, hasFilters,
	}
	if diff := cmp.Diff([]any{true, "::1", uint32(7), StripNone, []string{"PLAIN"}, true, 1, 0, 3, "", "", false}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFilterSetOnTheWire(t *testing.T) {
	got, err := (&AutoLink{Filters: `{"a": {"descriptor": "b", "value": [{"k": 1.5}]}, "amqp:properties-filter": {"to": "x"}}`}).FilterSet()
	if err != nil {
		t.Fatal(err)
	}
	const properties = amqp.Symbol("amqp:properties-filter")
	want, err := encoding.AppendAny(nil, encoding.Map{
		{Key: amqp.Symbol("a"), Value: encoding.Described{Descriptor: amqp.Symbol("b"), Value: []any{encoding.Map{{Key: "k", Value: 1.5}}}}},
		{Key: properties, Value: encoding.Described{Descriptor: properties, Value: encoding.Map{{Key: amqp.Symbol("to"), Value: "x"}}}},
	})
	if err != nil || !cmp.Equal(want, got) {
		t.Errorf("got %q, want %q, %v", got, want, err)
	}
}

func TestValuesOfTheConfSyntax(t *testing.T) {
	c := load(t, "a.conf", "listener { \t\r\f\v\nhost: 127.0.0.1 \t\r\f\v\nname: \"a b\"\t\n"+
		`openProperties: {"n": [-1, 2.0, 1e3, 0.5, 0e1, 007, 12345678901234567890], "s": "\ud83d\ude00 \ud83d\u0041 \ud83dxxde00"}}`)
	want := map[string]any{"n": []any{int64(-1), int64(2), 1e3, 0.5, 0.0, "007", "12345678901234567890"}, "s": "😀 \ufffdA \ufffdxxde00"}
	if diff := cmp.Diff(want, c.Listeners[0].OpenProperties); diff != "" || c.Listeners[0].Name != "a b" {
		t.Errorf("listener %q (-want +got):\n%s", c.Listeners[0].Name, diff)
	}
	c = load(t, "a.conf", "vhost {\nhostname: h\ngroups: {\ng_1: {\nsourcePattern: a.#, #, b # comment\n}\n}\n}\npolicy {\nenableVhostPolicy: no\n}")
	if g := c.Vhosts[0].Groups[0]; g.Name != "g_1" || !cmp.Equal(g.Sources, []string{"a.#", "#", "b"}) {
		t.Errorf("group %q has the sources %q", g.Name, g.Sources)
	}
}

func TestSectionsHaveTodaysNames(t *testing.T) {
	at := func(line int) Position { return Position{"a.conf", line, 1} }
	want := []Written{
		{"linkRoute", at(1), []Setting{{"direction", "in", at(2)}, {"odd-one", "1", at(3)}}},
		{"odd-section", at(5), []Setting{{"dir", "2", at(6)}}},
	}
	if diff := cmp.Diff(want, Sections("a.conf", "link-route {\ndir: in\nodd-one: 1\n}\nodd-section {\ndir: 2\n}\n")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestConfTextQuotesWhatWouldBeLost(t *testing.T) {
	got, problems := ConfText("a.yaml", `
vhost: {aliases: [a, b], name: "", hostname: " <h>", odd: null, groups: {g: {n: 1.10, m: +1}}}
odd: {name: null}`)
	want := `vhost {
    aliases: a, b
    name: ""
    hostname: " <h>"
    odd:
    groups: {
        "g": {
            "m": "+1",
            "n": 1.10
        }
    }
}

odd {
    name:
}
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%v (-want +got):\n%s", problems, diff)
	}
}

func TestVhostThatAPolicyVhostSelects(t *testing.T) {
	c := &Config{Policy: Policy{DefaultVhost: "all"}, Vhosts: []Vhost{{Hostname: "all"}, {Hostname: "*.example"}, {Hostname: "a", Aliases: []string{"b"}}}}
	for _, row := range []struct {
		host     string
		patterns bool
		want     string
	}{{"B.", false, "a"}, {"x.example", false, "all"}, {"x.example", true, "*.example"}, {"x.org", true, "all"}} {
		c.Policy.HostPatterns = row.patterns
		if got := c.vhostFor(row.host); got == nil || got.Hostname != row.want {
			t.Errorf("%+v: got %+v", row, got)
		}
	}
}

func TestListenOverrideNeedsAValidPort(t *testing.T) {
	_, problems := LoadDefault(Options{Hostname: "h", Elsewhere: true, Overrides: Overrides{Listen: []string{"127.0.0.1:70000"}}})
	if want := `--listen: error: the address must be HOST:PORT, :PORT or PORT, but is "127.0.0.1:70000"`; problems.Error() != want {
		t.Errorf("got %v", problems)
	}
}
