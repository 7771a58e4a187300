package admincmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sluice/cmd/internal/command/commandtest"
	"sluice/cmd/internal/management"
)

func TestManageOptions(t *testing.T) {
	// Every command line gets an unknown SASL mechanism, so one that passes the checks fails before it connects.
	const (
		valid         = "2: --sasl unknown is not known; use none, anonymous, scram, plain, external, oauthbearer or xoauth2"
		onlyReattach  = "2: --wait and --force work only with reattach"
		onlyAddresses = `2: reattach applies to all routers, and takes only addresses; "sluice stat problems --all" lists the pending changes`
		onlyNumber    = `2: close needs the NUMBER of a connection, and nothing else; "sluice stat connections" shows it`
		noBody        = "2: --body and --properties cannot be used with the operation get-schema"
	)
	for _, c := range []struct{ line, want string }{
		{"query", valid},
		{"--force query", onlyReattach},
		{"--wait 1s query", onlyReattach},
		{"--force --wait 1s reattach", valid},

		{"reattach orders", valid},
		{"reattach orders ''", "2: an address must not be empty"},
		{"--type address reattach orders", onlyAddresses},
		{"--name a reattach orders", onlyAddresses},
		{"--identity 1 reattach orders", onlyAddresses},
		{"--router B reattach orders", onlyAddresses},
		{"--edge E reattach orders", onlyAddresses},

		{"--type address create prefix=a", valid},
		{"--type address --stdin create prefix=a", "2: --stdin and NAME=VALUE cannot be used together"},

		{"get-schema", valid},
		{"--body {} get-schema", noBody},
		{"--properties {} get-schema", noBody},
		{"--body {} --properties {} custom", valid},
		{"--properties [] custom", `2: --properties "[]" is not valid; use a JSON object`},
		{"--properties { custom", `2: --properties "{" is not valid; use a JSON object`},
		{`--body {"attributeNames":["name"]} query`, valid},
		{`--body {"attributeNames":null} query`, valid},
		{`--body {"attributeNames":"name"} query`, "2: --body: attributeNames must be a list of strings"},

		{"close 7", valid},
		{"close", onlyNumber},
		{"close 7 8", onlyNumber},
		{"--type connection close 7", onlyNumber},
		{"--name a close 7", onlyNumber},
		{"--identity 7 close 7", onlyNumber},

		{"get-types listener", valid},
		{"--type connector get-types", valid},
		{"--type connector get-types listener", `2: the type is given twice, as "connector" and "listener"; give it once`},

		{"read", "2: read needs --name or --identity, or a --type that has only one entity"},
		{"--identity 1 read", valid},
		{"--name a read", valid},
		{"--type router read", valid},
		{"--type listener delete", "2: delete needs --name or --identity"},
		{"--type listener --identity 1 delete", valid},
		{"--type listener --name a delete", valid},
		{"delete type=listener name=a identity=1", valid},
		{"delete type=listener name=a port=1", `2: delete takes no attributes; remove "port"`},
	} {
		if got := commandtest.ExitOf(manageAction(commandtest.Parse(t, Manage(), "--sasl unknown "+c.line))); got != c.want {
			t.Errorf("manage %s:\n got %s\nwant %s", c.line, got, c.want)
		}
	}
}

func TestAttributesSelectTheEntity(t *testing.T) {
	for _, c := range []struct {
		operation, nameOption  string
		attributes             map[string]any
		wantName, wantIdentity string
	}{
		{"UPDATE", "", map[string]any{"name": "a"}, "a", ""},
		{"UPDATE", "b", map[string]any{"name": "a"}, "b", ""},
		{"UPDATE", "", map[string]any{"name": "a", "identity": "1"}, "a", "1"},
		{"CREATE", "", map[string]any{"name": "a", "identity": "1"}, "a", ""},
	} {
		m := managing{typ: "listener", name: c.nameOption}
		r, err := m.entity(c.operation, c.attributes)
		if err != nil || r.Name != c.wantName || r.Identity != c.wantIdentity {
			t.Errorf("%+v: got %+v, %v", c, r, err)
		}
	}
}

// The type of the entity decides whether a value is sent as a number or as a string.
func TestSourceOfTheEntityType(t *testing.T) {
	for _, c := range []struct {
		typ, identity, argument string
		wantString              bool
	}{
		{"", "", "name=a", true},
		{"listener", "", "name=a", false},
		{"", "", "type=listener", false},
		{"log", "", "type=listener", true},
		{"", "listener/a", "name=a", false},
		{"log", "listener/a", "name=a", true},
	} {
		m := managing{typ: management.FullType(c.typ), identity: c.identity, arguments: []string{c.argument, "cost=5"}}
		got, err := m.attributes()
		if _, isString := got["cost"].(string); err != nil || isString != c.wantString {
			t.Errorf("%+v: got %#v, %v", c, got, err)
		}
	}
}

func TestNotesAboutAQuery(t *testing.T) {
	limit := map[string]any{"limit": 1}
	for _, c := range []struct {
		body map[string]any
		page management.Page
		want string
	}{
		{nil, management.Page{}, ""},
		{limit, management.Page{}, "sluice: the router has ignored --body, and lists all entities\n"},
		{limit, management.Page{Selected: true}, ""},
		{limit, management.Page{Selected: true, Totals: map[string]any{"sent": 3}}, "sluice: totals: {\"sent\":3}\n"},
	} {
		var stderr strings.Builder
		m := managing{stderr: &stderr}
		m.noteSelection(c.body, &c.page)
		if stderr.String() != c.want {
			t.Errorf("%+v: got %q", c, &stderr)
		}
	}
}

func TestOutputFormats(t *testing.T) {
	entity := management.Entity(map[string]any{"name": "a"})
	for format, want := range map[string]string{"json": "{\"name\":\"a\"}\n", "yaml": "name: a\n"} {
		var out strings.Builder
		o := jsonOutput{w: &out, indent: -1, format: format}
		if err := o.value(entity); err != nil || out.String() != want {
			t.Errorf("one entity as %s: got %q, %v", format, &out, err)
		}
	}
	for _, c := range []struct {
		format           string
		empty            bool
		ended, abandoned string
	}{
		{"", false, "[{\"name\":\"a\"}]\n", "[{\"name\":\"a\"}\n"},
		{"json", false, "[{\"name\":\"a\"}]\n", "[{\"name\":\"a\"}\n"},
		{"json", true, "[]\n", ""},
		{"yaml", false, "- name: a\n", "- name: a\n"},
		{"yaml", true, "[]\n", ""},
		{"csv", false, "name\na\n", "name\na\n"},
	} {
		var ended, abandoned strings.Builder
		start := func(out *strings.Builder) *listOutput {
			l := &listOutput{jsonOutput: &jsonOutput{w: out, indent: -1, format: c.format}, columns: []string{"name"}}
			if c.empty {
				return l
			}
			if err := l.add(entity); err != nil {
				t.Fatal(err)
			}
			return l
		}
		err := start(&ended).end()
		start(&abandoned).abandon()
		if err != nil || ended.String() != c.ended || abandoned.String() != c.abandoned {
			t.Errorf("%#v: got %q and %q, %v", c, &ended, &abandoned, err)
		}
	}
}

func TestReattachWithAFailingRouter(t *testing.T) {
	silent := &management.NoAnswer{Name: "router B", Back: true}
	const unreachable = "router B cannot be reached: the request came back undelivered"
	for _, c := range []struct {
		err               error
		force             bool
		wantErr, wantNote string
		wantRouters       int
	}{
		{nil, false, "<nil>", "", 1},
		{silent, false, unreachable + "; --force continues without it", "", 0},
		{silent, true, "<nil>", "sluice: " + unreachable + "\n", 0},
		{errors.New("refused"), true, "router B: refused", "", 1},
	} {
		var stderr strings.Builder
		node := &management.Node{Name: "router B"}
		r := reattachment{managing: &managing{force: c.force, stderr: &stderr}, nodes: []*management.Node{node}}
		err := r.failure([]answer{{node: node, err: c.err}})
		if fmt.Sprint(err) != c.wantErr || stderr.String() != c.wantNote || len(r.nodes) != c.wantRouters {
			t.Errorf("%+v: got %v, the note %q and %d routers", c, err, &stderr, len(r.nodes))
		}
	}
}
