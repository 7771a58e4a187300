package admincmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/router/control/schema"
)

// Manage returns the command "sluice manage".
func Manage() *cli.Command {
	return &cli.Command{
		Name:      "manage",
		Usage:     "query and change a running router",
		ArgsUsage: "OPERATION [NAME | NAME=VALUE]...",
		Description: "Sends one operation to the router at --url, or through it to another router, and prints the\n" +
			"answer as JSON. A router consists of entities: listeners, connections, addresses and others.\n" +
			"TYPE is a kind of entity, such as listener; the prefix org.apache.qpid.dispatch is not needed.\n" +
			"NAME=VALUE sets an attribute, and NAME alone sets it to null.\n\n" +
			"Operations:\n" +
			"   query [TYPE] [NAME...]   print the entities of TYPE, or all; with NAMEs, only these attributes of them\n" +
			"   read                     print one entity: the one with --name or --identity, or the only one of its --type\n" +
			"   create NAME=VALUE...     create an entity of --type\n" +
			"   update NAME=VALUE...     change the entity with --name or --identity\n" +
			"   delete                   delete the entity with --name or --identity\n" +
			"   close NUMBER             close the connection with this number\n" +
			"   forget ROUTER            have all routers stop reporting ROUTER as lost or stopped\n" +
			"   unsubscribe NAME         end a shared or durable subscription that has no worker, and drop its messages\n" +
			"   reattach [ADDRESS...]    complete pending changes of address settings at all routers, by disconnecting clients\n" +
			"   get-log [limit=N]        print the latest lines of the log\n" +
			"   get-mgmt-nodes           print the management addresses of the routers of the mesh\n" +
			"   get-types [TYPE]         print the types and their parents\n" +
			"   get-attributes [TYPE]    print the attributes of each type\n" +
			"   get-operations [TYPE]    print the operations of each type\n" +
			"   get-annotations [TYPE]   print the annotations of each type: attributes that several types share\n" +
			"   get-schema               print the types with all their attributes\n" +
			"   OTHER [NAME=VALUE]...    send any other operation, with these properties and --body\n\n" +
			"Examples:\n" +
			"   sluice manage query --type listener name port\n" +
			"   sluice manage query connection container user -o csv\n" +
			"   sluice manage query traffic --body '{\"orderBy\": [\"-waiting\"], \"limit\": 5}'\n" +
			"   sluice manage create --type listener --name extra host=127.0.0.1 port=5673\n" +
			"   sluice manage delete --type listener --name extra\n" +
			"   sluice manage create --type address prefix=orders distribution=balanced\n" +
			"   sluice manage update --type log --identity log/SERVER enable=debug+\n" +
			"   sluice manage close 481930223 --router B\n" +
			"   sluice manage unsubscribe billing                         # or '$share/billing/events/#'\n" +
			"   sluice manage create --stdin < addresses.json             # a JSON object, or a list of them\n" +
			"   sluice manage query --type connector --router B           # ask router B",
		Flags: append(append([]cli.Flag{
			&cli.StringFlag{Name: "type", Usage: "the `TYPE` of the entity: listener, connector, address, link, connection, log and others"},
			&cli.StringFlag{Name: "name", Usage: "the `NAME` of the entity"},
			&cli.StringFlag{Name: "identity", Usage: "select the entity with identity `ID`"},
			&cli.BoolFlag{Name: "stdin", Usage: "read the attributes from stdin: a JSON object, or a list of them"},
			&cli.StringFlag{Name: "body", Usage: "send `JSON` as the body of a query or a custom operation"},
			&cli.StringFlag{Name: "properties", Usage: "add this `JSON` object to the properties of a custom operation"},
			&cli.IntFlag{Name: "limit", Usage: "print at most `N` entities or log lines"},
			&cli.DurationFlag{Name: "wait", Value: defaultDrainTime, Usage: "with reattach, wait at most `TIME` for messages to be delivered"},
			&cli.BoolFlag{Name: "force", Usage: "with reattach, continue although messages are left or routers do not answer; this drops accepted jobs"},
			command.OutputFlag("json", "yaml", "csv"),
			command.JSONFlag(),
			&cli.IntFlag{Name: "indent", Value: 2, Usage: "indent JSON by `N` spaces; -1 prints it on one line"},
		}, command.RouterFlags()...), command.ConnectFlags()...),
		Action: manageAction,
	}
}

// managing is one run of manage.
type managing struct {
	*command.Agents
	operation           string
	arguments           []string
	typ, name, identity string
	stdin               bool
	body, properties    string
	limit               int
	wait                time.Duration
	force               bool
	routers, edges      []string
	in                  io.Reader
	out                 *jsonOutput
	stderr              io.Writer
	node                *management.Node
}

// Operations are those with a meaning of their own here, and those that only
// have a name.
var Operations = []string{
	"query", "read", "create", "update", "delete", "close", "forget", "unsubscribe", "reattach", "get-types", "get-attributes", "get-operations",
	"get-annotations", "get-mgmt-nodes", "get-schema", "get-json-schema", "get-log",
}

// do does the operation.
func (m *managing) do(ctx context.Context) error {
	switch m.operation {
	case "query":
		return m.query(ctx)
	case "read":
		return m.read(ctx)
	case "create", "update":
		return m.bulk(ctx, strings.ToUpper(m.operation))
	case "delete":
		return m.delete(ctx)
	case "close":
		return m.closeConnection(ctx)
	case "forget":
		return m.forgetRouter(ctx)
	case "unsubscribe":
		return m.unsubscribe(ctx)
	case "reattach":
		return m.reattach(ctx)
	case "get-types", "get-attributes", "get-operations", "get-annotations":
		return m.ofType(ctx)
	case "get-mgmt-nodes", "get-schema":
		return m.plain(ctx)
	}
	return m.other(ctx)
}

// free tells whether the operation may have properties of any kind.
func (m *managing) free() bool {
	return m.operation == "get-log" || m.operation == "get-json-schema" || !slices.Contains(Operations, m.operation)
}

func manageAction(c *cli.Context) error {
	if c.NArg() == 0 {
		return command.Usagef("manage needs an OPERATION, such as query; \"sluice manage --help\" lists the operations")
	}
	a, err := command.NewAgents(c)
	if err != nil {
		return err
	}
	defer a.Close()
	m := &managing{
		Agents: a, operation: strings.ToLower(c.Args().First()), arguments: c.Args().Tail(),
		typ: management.FullType(c.String("type")), name: c.String("name"), identity: c.String("identity"),
		stdin: c.Bool("stdin"), body: c.String("body"), properties: c.String("properties"), limit: c.Int("limit"),
		routers: c.StringSlice("router"), edges: c.StringSlice("edge"), wait: c.Duration("wait"), force: c.Bool("force"),
		in: os.Stdin, out: &jsonOutput{w: c.App.Writer, indent: c.Int("indent"), format: command.Output(c)}, stderr: c.App.ErrWriter,
	}
	if err := m.typeFirst(); err != nil {
		return err
	}
	if err := m.check(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	return command.NotAnswered(ctx, m.do(ctx))
}

// typeFirst takes the first argument of a query without --type for the type, if it
// is one. Each word that names neither a type nor an attribute of any is a slip.
func (m *managing) typeFirst() error {
	if m.operation != "query" || m.typ != "" || len(m.arguments) == 0 || strings.Contains(m.arguments[0], "=") {
		return nil
	}
	first := m.arguments[0]
	if schema.ByName(management.FullType(first)) != nil {
		m.typ = management.FullType(first)
		m.arguments = m.arguments[1:]
		return nil
	}
	var types []string
	for _, e := range schema.Entities() {
		types = append(types, e.Name, e.FileName())
		if e.Attribute(first) != nil {
			return nil
		}
	}
	return command.Usagef("%q is neither a type nor an attribute that sluice knows%s", first, cmp.Or(command.DidYouMean(first, types), "; if the router has such a type, use --type "+first))
}

func (m *managing) check() error {
	switch takes := m.operation == "create" || m.operation == "update"; {
	case m.limit < 0:
		return command.Usagef("--limit must not be negative, but is %d", m.limit)
	case len(m.routers)+len(m.edges) > 1:
		return command.Usagef("manage can ask only one router, but %d are given", len(m.routers)+len(m.edges))
	case m.out.format == "csv" && m.operation != "query":
		return command.Usagef("-o csv works only with query")
	case m.wait <= 0:
		return command.Usagef("--wait must be positive, but is %v", m.wait)
	case m.operation != "reattach" && (m.force || m.wait != defaultDrainTime):
		return command.Usagef("--wait and --force work only with reattach")
	case m.operation == "reattach" && slices.Contains(m.arguments, ""):
		return command.Usagef("an address must not be empty")
	case m.stdin && !takes:
		return command.Usagef("--stdin works only with create and update")
	case m.stdin && len(m.arguments) > 0:
		return command.Usagef("--stdin and NAME=VALUE cannot be used together")
	case m.operation == "query" && m.properties != "":
		return command.Usagef("--properties cannot be used with the operation query")
	case m.operation != "query" && !m.free() && (m.body != "" || m.properties != ""):
		return command.Usagef("--body and --properties cannot be used with the operation %s", m.operation)
	}
	return nil
}

// connected connects, and finds the agent that is asked.
func (m *managing) connected(ctx context.Context) error {
	c, err := m.Connect(ctx)
	if err != nil {
		return err
	}
	node := m.Here(c)
	switch {
	case len(m.routers) > 0:
		node, err = c.Router(m.routers[0]), m.Directory.Router(ctx, m.routers[0])
	case len(m.edges) > 0:
		node, err = c.Edge(m.edges[0]), m.Directory.Edge(ctx, m.edges[0])
	}
	if err != nil {
		return err
	}
	m.node = node
	return nil
}

// call sends a request to the agent. What the router says of names that it does
// not know is completed by the nearest that it knows.
func (m *managing) call(ctx context.Context, r *management.Request) (*management.Reply, error) {
	if m.node == nil {
		if err := m.connected(ctx); err != nil {
			return nil, err
		}
	}
	reply, err := m.node.Call(ctx, r)
	if err != nil {
		return nil, m.suggest(ctx, r, err)
	}
	return reply, nil
}

func (m *managing) note(format string, args ...any) {
	fmt.Fprintf(m.stderr, "sluice: %s\n", management.Printable(fmt.Sprintf(format, args...)))
}
