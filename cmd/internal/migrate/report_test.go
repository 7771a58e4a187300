package migrate

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/config"
)

func TestWhatWorksAsBefore(t *testing.T) {
	p := &Plan{Config: &config.Config{Listeners: make([]config.Listener, 2), Addresses: make([]config.Address, 1), Logs: make([]config.Log, 1)}}
	if diff := cmp.Diff([]string{"2 listeners", "1 address", "1 log"}, p.Same()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Repairs add lines, and other syntaxes are rewritten, but a report names the place in the file as it was.
func TestPlacesAreThoseOfTheOldFile(t *testing.T) {
	const neither = ": error: address has neither the attribute prefix nor pattern; add one of them"
	for _, c := range []struct{ name, text, want string }{
		{"q.conf", "linkRoute {\n  prefix: a\n  dir: in\n}\naddress {\n}\n", ":5:1" + neither},
		{"q.json", `[["address", {}]]`, neither},
		{"q.json", `[["address"`, ":1:12: error: there must be a comma or ] here, not the end of the file"},
	} {
		if p := planOf(t, c.name, c.text); p.Config != nil || p.Mistakes.Error() != p.file+c.want {
			t.Errorf("%s:\n got %v\nwant %s", c.text, p.Mistakes, c.want)
		}
	}
	p := planOf(t, "q.conf", "listener {\n  addr: 127.0.0.1\n  name: a;\n}\nlog {\n  module: DEFAULT\n  outputFile: q.log\n}\n")
	if want := []string{p.file + ":3:9: the value of name includes the semicolon at its end; remove it"}; !slices.Equal(p.Look, want) || p.First != nil || p.Files != nil {
		t.Errorf("to look at: %q, to do first: %q, %d files", p.Look, p.First, len(p.Files))
	}
	if got := p.sentence(config.Problem{Pos: config.Position{File: "other", Line: 2}, Text: "wrong", Expected: "a or b"}); got != "other:2: wrong; use a or b" {
		t.Errorf("got %s", got)
	}
}

func TestBlankFileIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "q.conf")
	write(t, path, " \n")
	if _, err := New(path, ""); fmt.Sprint(err) != path+" is empty" {
		t.Errorf("got %v", err)
	}
}

func TestRepairedValueLosesItsQuotes(t *testing.T) {
	p := planOf(t, "q.conf", "listener {\n  host: 127.0.0.1\n  saslMechanisms: \"GSSAPI ANONYMOUS\"\n}\n")
	if p.Config == nil || !strings.Contains(p.Text, "\n  saslMechanisms: ANONYMOUS\n") {
		t.Errorf("%v\n%s", p.Mistakes, p.Text)
	}
}

func TestWhichListenersAndRoutesCount(t *testing.T) {
	routes := func(prefix string) bool {
		return routesTransactions(&config.Config{LinkRoutes: []config.LinkRoute{{Prefix: prefix}}})
	}
	edges := func(role config.Role) bool {
		return acceptsEdges(&config.Config{Listeners: []config.Listener{{Role: role}}})
	}
	got := []bool{
		routes("$coordinator"), routes("q"), edges(config.RoleEdge), edges(config.RoleInterRouter),
		carriesClients(&config.Listener{HTTP: true, WebSockets: true}), carriesClients(&config.Listener{HTTP: true}),
		carriesClients(&config.Listener{Role: config.RoleNormal}), carriesClients(&config.Listener{Role: config.RoleEdge}),
	}
	if diff := cmp.Diff([]bool{true, false, true, false, true, false, true, false}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
