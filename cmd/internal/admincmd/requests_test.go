package admincmd

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
	"sluice/cmd/internal/stat"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// dialing returns a context in which every connection leads to router A of the mesh.
func dialing(t *testing.T, mesh *bubble.Mesh) context.Context {
	return client.WithDialer(t.Context(), func(string) (net.Conn, error) {
		return mesh.Router("A").DialConn(config.RoleNormal, 2*time.Millisecond)
	})
}

// manageAt lets an agent, which stands for another kind of router, serve an address. The function that it returns runs
// "sluice manage" against that address, and returns the output and the exit status.
func manageAt(t *testing.T, a *agenttest.Agent) func(line string) string {
	mesh := bubble.NewMesh(t, bubble.Options{PipeBytes: 256 << 10}, "A")
	mesh.Settle()
	ctx := dialing(t, mesh)
	conn, err := client.Dial(ctx, client.Options{URL: "amqp://a", ContainerID: "agent"})
	if err != nil {
		t.Fatal(err)
	}
	ready, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		_ = a.Serve(ctx, conn, "agent", ready) // it ends with the test
	}()
	t.Cleanup(func() {
		_ = conn.Close()
		<-ended
	})
	<-ready
	return func(line string) string {
		c := commandtest.Parse(t, Manage(), "--url amqp://a/agent --indent -1 "+line)
		c.Context = ctx
		exit := commandtest.ExitOf(manageAction(c))
		return fmt.Sprint(c.App.Writer) + fmt.Sprint(c.App.ErrWriter) + exit
	}
}

func TestManageAnotherKindOfRouter(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		manage := manageAt(t, &agenttest.Agent{NamesUnknown: true, Tables: map[string]*agenttest.Table{
			"pet":      {Attributes: []string{"name", "identity", "colour"}, Rows: [][]any{{"cat", "1", []any{"a;b"}}, {nil, "2", "red"}}},
			"listener": {Attributes: []string{"name", "identity"}},
			"router":   {Attributes: []string{"name", "identity"}, Rows: [][]any{{"R", "7"}}},
		}})
		for _, c := range []struct{ line, want string }{
			{"--type pet --identity 2 read", `{"colour":"red","identity":"2"}` + "\nok"},
			{"--type router --identity 7 read", `{"identity":"7","name":"R"}` + "\nok"},
			{"--type pet read", "2: read needs --name or --identity, because there are 2 entities of type pet; their names are cat, 2"},
			{"--type pett read", "1: 400 Bad Request: No such entity type 'org.apache.qpid.dispatch.pett'; did you mean pet?"},
			{"get-attributes pett", "1: 400 Bad Request: No such entity type 'org.apache.qpid.dispatch.pett'; did you mean pet?"},
			{"--type pet -o csv query identity colour", "identity,colour\n" + `1,"[""a\u003bb""]"` + "\n2,red\nok"},
			{"--type pet query name colur", "1: 404 Not Found: Unknown attributes ['colur'] for type org.apache.qpid.dispatch.pet; did you mean colour?"},
			{"--type pet create name=dog colur=red", `{"name":"dog"}` + "\n" + `sluice: the router ignored "colur", which is not an attribute of pet; did you mean colour?` + "\nok"},
			{"--type listener create name=l host=h", `{"name":"l"}` + "\nok"},
			{"--body {} get-json-schema", "{}\nok"},
		} {
			if got := manage(c.line); got != c.want {
				t.Errorf("manage %s:\n got %s\nwant %s", c.line, got, c.want)
			}
		}
	})
}

func TestRequestOfACustomOperation(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		a := &agenttest.Agent{}
		manage := manageAt(t, a)
		manage(`--type pet --name cat --identity 1 --limit 3 --properties {"food":"fish"} --body hungry feed bowl=red`)
		asked := a.Asked()
		if len(asked) != 1 {
			t.Fatalf("the requests are %+v", asked)
		}
		r := asked[0]
		got := []any{r.Operation, r.Type, r.Name, r.Identity, r.Body, r.Properties["food"], r.Properties["bowl"], r.Properties["limit"]}
		if diff := cmp.Diff([]any{"FEED", "org.apache.qpid.dispatch.pet", "cat", "1", "hungry", "fish", "red", int32(3)}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

func TestOptionsOfStat(t *testing.T) {
	t.Setenv("SLUICE_URL", "")
	for line, want := range map[string]stat.Options{
		"": {View: viewNamed("general")},
		"-l --legend --reverse --limit 3 --url amqp://h orders": {View: viewNamed("links"), Legend: true, Reverse: true, Limit: 3, Filter: "orders", Connect: " --url amqp://h"},
		"--stuck -o wide --all links":                           {View: stat.Stuck, Wide: true, Named: true},
		"-n -o csv --sort cost --router A --edge E":             {View: viewNamed("nodes"), Format: stat.CSV, Sort: "cost", Named: true},
	} {
		if got, err := statOptions(commandtest.Parse(t, Stat(), line)); got != want || err != nil {
			t.Errorf("stat %s:\n got %+v, %v\nwant %+v", line, got, err, want)
		}
	}
}

func viewNamed(name string) *stat.View {
	v, _ := stat.Find(name)
	return v
}

// A "?" marks a router that does not exist. A watch keeps its connection if only one router fails, and otherwise connects again.
func TestRoutersThatStatAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options := bubble.Options{PipeBytes: 256 << 10}
		mesh := bubble.NewMesh(t, options, "A")
		mesh.AddEdge(options, "E").Join(mesh.Router("A"))
		mesh.Settle()
		ctx := dialing(t, mesh)
		for want, s := range map[string]*statRun{
			"A":      {},
			"A E":    {routers: []string{"A"}, edges: []string{"E"}},
			"A E Z?": {all: true, edges: []string{"E", "Z"}},
		} {
			s.Agents = &command.Agents{Options: client.Options{URL: "amqp://a", ContainerID: "stat"}, Timeout: time.Second}
			routers, err := s.find(ctx)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, r := range routers {
				if _, is := r.Node.(missing); is {
					r.ID += "?"
				}
				got = append(got, r.ID)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("got %q, want %s", got, want)
			}
			for failure, keeps := range map[error]bool{&management.NoAnswer{}: true, &management.Unknown{}: true, net.ErrClosed: false} {
				before, err1 := s.Connect(ctx)
				goesOn := s.lost(failure)
				after, err2 := s.Connect(ctx)
				if err1 != nil || err2 != nil || !goesOn || (before == after) != keeps {
					t.Errorf("%T: goes on %v, same connection %v, errors %v and %v", failure, goesOn, before == after, err1, err2)
				}
			}
			s.Close()
		}
	})
}

func TestIndentedList(t *testing.T) {
	for indent, want := range map[int]string{-1: `[{"a":1},{"a":1}]` + "\n", 1: "[\n {\n  \"a\": 1\n },\n {\n  \"a\": 1\n }\n]\n"} {
		var out strings.Builder
		list := (&jsonOutput{w: &out, indent: indent}).list()
		for range 2 {
			if err := list.add(map[string]any{"a": int32(1)}); err != nil {
				t.Fatal(err)
			}
		}
		if err := list.end(); err != nil || out.String() != want {
			t.Errorf("indent %d: got %q, %v; want %q", indent, &out, err, want)
		}
	}
}

func TestEntitiesAreOrderedAndOtherBodiesKept(t *testing.T) {
	got := []any{ordered(map[string]any{"b": "2", "a": "1"}), ordered("text")}
	if diff := cmp.Diff([]any{management.Object{{Name: "a", Value: "1"}, {Name: "b", Value: "2"}}, "text"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
