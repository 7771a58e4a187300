package management

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/management/trace"
)

func TestTraceExplainsAccess(t *testing.T) {
	f := newFake(t)
	d := NewDesk(f)
	check := func(body members, q trace.Query, want string) {
		t.Helper()
		s, err := d.traceAccess(body, &q)
		if got := fmt.Sprintf("%+v %v", s, err); !strings.Contains(got, want) {
			t.Errorf("%v: got %s, want %q in it", body, got, want)
		}
	}
	toQ := trace.Query{Address: "q"}
	check(members(m("user", "bob")), toQ, "allowed, since there is no vhost policy")
	check(members(m("user", "bob", "host", "far")), toQ, `'host' must be an IP address, but is "far"`)

	c := config.Default("h")
	c.Policy.Enabled = true
	f.loadPolicy(t, c)
	d = NewDesk(f)
	groups := m(
		"writers", m("users", "bob", "remoteHosts", "*", "targets", "q"),
		"readers", m("users", "eve", "remoteHosts", "*", "targets", "q", "maxSenders", int32(0)),
	)
	if status, text, _ := ask(t, d, properties("operation=CREATE, type=vhost"), m("hostname", "v", "groups", groups)); status != statusCreated {
		t.Fatal(text)
	}
	as := func(user string) members { return members(m("user", user, "vhost", "v")) }
	check(as("bob"), toQ, "allowed by ")
	check(as("bob"), trace.Query{Address: "r"}, "the address is not among the targets of ")
	check(as("bob"), trace.Query{Address: "q", Anonymous: true}, " does not have allowAnonymousSender")
	check(as("eve"), toQ, " allows no senders (maxSenders)")
	check(as("stranger"), toQ, "may not connect: ")
}

func TestTraceRefusesInvalidQueries(t *testing.T) {
	d := NewDesk(newFake(t))
	large := message(t, nil, strings.Repeat("x", trace.MaxMessage))
	for _, c := range [][2]any{{"limit", int32(0)}, {"limit", int64(trace.MaxLimit + 1)}, {"message", []byte{}}, {"message", "text"}, {"message", large}} {
		_, err := d.beginTrace(members(m("address", "q", c[0], c[1])))
		if err == nil || !strings.HasPrefix(err.Error(), fmt.Sprintf("'%s' must be", c[0])) {
			t.Errorf("%.40v gives %v", c, err)
		}
	}
}

func TestWhichRequestsChangeAccess(t *testing.T) {
	for request, want := range map[string]bool{
		"operation=READ, type=listener": false, "operation=DELETE, type=listener": true, "operation=DELETE, identity=listener/a:1": true,
		"operation=DELETE, identity=dummy/0": false, "operation=DELETE, name=unknown": true, "operation=DELETE, type=entity, name=x": true,
	} {
		if got := changesAccess(orPanic(decode(message(t, properties(request), nil)))); got != want {
			t.Errorf("%s: got %t", request, got)
		}
	}
}

func TestSiteGuardKeepsTheLatestRecords(t *testing.T) {
	g := &siteGuard{keys: echoKeys{}}
	request := createListener("1")
	if refusal := g.screen(request, true, true, false); refusal != "" {
		t.Errorf("a request for the client's own site is refused: %s", refusal)
	}
	if g.take("another client", bareMessage(request), true) {
		t.Error("the record fits another client's request")
	}
	for range maxRecords {
		g.add(requestRecord{expires: time.Now().Add(time.Hour)})
	}
	if len(g.records) != maxRecords || g.records[0].own {
		t.Errorf("there are %d records, and the first is %+v", len(g.records), g.records[0])
	}
}
