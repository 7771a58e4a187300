package messagecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os/signal"
	"slices"
	"sync"
	"syscall"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
)

const maxTraceLimit = 1000

// Trace returns the command "sluice trace".
func Trace() *cli.Command {
	unchecked := []string{"file", "lines", "size", "user-id", "absolute-expiry-time"} // a trace cannot predict their effect
	envelope := slices.DeleteFunc(messageFlags(), func(f cli.Flag) bool { return slices.Contains(unchecked, f.Names()[0]) })
	return &cli.Command{
		Name:      "trace",
		Usage:     "show where a message would go, without sending it",
		ArgsUsage: "ADDRESS",
		Description: "Shows the routers, link routes, waypoints, exchanges, subscriptions and receivers that a\n" +
			"message would reach, and the first reason why it would wait. Exit status 4 unless it would\n" +
			"reach a receiver or broker, and all routers on its path have answered. A trace cannot tell\n" +
			"whether that receiver or broker accepts the message.\n\n" +
			"--user NAME applies the access rules to that sender. It logs in as NAME only together with\n" +
			"--password; otherwise the login is that of --login or of the context.\n\n" +
			"Examples:\n" +
			"   sluice trace orders\n" +
			"   sluice trace sensors/roof/temperature --typed-property celsius:double=34.5\n" +
			"   sluice trace events --subject order.created    # through an exchange\n" +
			"   sluice trace orders --edge store-7             # for a sender at that edge router\n" +
			"   sluice trace orders --user alice --login admin --password env:PW\n" +
			"   sluice trace orders -o json",
		Flags: slices.Concat(envelope, []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "trace a message to `ADDRESS` over an anonymous link"},
			&cli.StringFlag{Name: "login", Usage: "log in as `NAME`, while --user names the simulated sender"},
			&cli.StringFlag{Name: "from", Value: "127.0.0.1", Usage: "with --user: the sender connects from this `IP` address"},
			&cli.StringFlag{Name: "groups", Usage: "with --user: comma-separated `GROUPS` in the sender's token"},
			&cli.StringFlag{Name: "user-vhost", Usage: "with --user: the sender requests the virtual host `HOST` (default: --vhost, or the URL's host)"},
			&cli.IntFlag{Name: "limit", Value: 100, Usage: "list at most `N` receivers, subscriptions or routers at each step"},
			command.OutputFlag("text", "json", "yaml"),
			command.JSONFlag(),
		}, command.RouterFlags(), command.ConnectFlags()),
		Action: runTrace,
	}
}

func runTrace(c *cli.Context) error {
	address := c.String("to")
	switch {
	case address == "" && c.NArg() == 1 && c.Args().First() != "":
		address = c.Args().First()
	case address == "" || c.NArg() > 0:
		return command.Usagef("trace needs one ADDRESS, or --to ADDRESS")
	}
	routers := c.StringSlice("router")
	edges := c.StringSlice("edge")
	if len(routers)+len(edges) > 1 {
		return command.Usagef("a trace starts at one router; give --router or --edge once")
	}
	options, address, err := withAddress(c, address)
	if err != nil {
		return err
	}
	query, err := traceQuery(c, address, options)
	if err != nil {
		return err
	}
	a, err := command.AgentsAt(c, options)
	if err != nil {
		return err
	}
	if err := traceLogin(c, &a.Options); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	defer a.Close()
	result, err := trace(ctx, a, routers, edges, query)
	if err != nil {
		return command.NotAnswered(ctx, err)
	}
	if a.Options.User != "" && !command.Given(c, "user") {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "Access rules are not applied to the sender; add --user NAME for that.") // only a hint
	}
	return printTrace(c, result)
}

// traceLogin chooses the user that the command logs in as. For a trace, --user names the simulated sender. --login always
// takes precedence. Without it, --user is also the login if --password is given. If not, the command logs in as the user of
// the context, provided that the context has a password.
func traceLogin(c *cli.Context, o *client.Options) error {
	switch {
	case command.Given(c, "login"):
		o.User = c.String("login")
	case command.Given(c, "user") && !command.Given(c, "password"):
		user, err := command.ContextUser(c)
		o.User = user
		if o.Password == "" { // the context is not in use, or has no password
			o.User = ""
		}
		return err
	}
	return nil
}

// traceQuery is the body of the first request.
func traceQuery(c *cli.Context, address string, o client.Options) (map[string]any, error) {
	if n := c.Int("limit"); n < 1 || n > maxTraceLimit {
		return nil, command.Usagef("--limit must be from 1 to %d, but is %d", maxTraceLimit, n)
	}
	if _, err := netip.ParseAddr(c.String("from")); err != nil {
		return nil, command.Usagef("--from %q is not valid; use an IP address, such as 10.0.0.1", c.String("from"))
	}
	if !command.Given(c, "user") && slices.ContainsFunc([]string{"from", "groups", "user-vhost"}, c.IsSet) {
		return nil, command.Usagef("--user-vhost, --from and --groups describe the sender of --user NAME")
	}
	if err := checkTextOptions(c, "user", "user-vhost", "groups"); err != nil {
		return nil, err
	}
	t := &template{bodies: []any{""}}
	if err := t.envelope(c); err != nil {
		return nil, err
	}
	m, _, err := t.message(c.Context, nil, 0)
	if err != nil {
		return nil, err
	}
	message, err := m.MarshalBinary()
	if err != nil {
		return nil, err
	}
	vhost := cmp.Or(c.String("user-vhost"), o.Vhost)
	if u, err := url.Parse(o.URL); err == nil {
		vhost = cmp.Or(vhost, u.Hostname())
	}
	return map[string]any{
		"address": address, "anonymous": t.standard.To != nil, "message": message, "limit": int32(c.Int("limit")),
		"user": c.String("user"), "vhost": vhost, "host": c.String("from"), "groups": c.String("groups"),
	}, nil
}

// trace runs a trace and returns its result as JSON. The starting router answers each GET-TRACE either with the result or
// with questions for other routers. trace sends these questions, and passes the answers to the starting router in the next
// request.
func trace(ctx context.Context, a *command.Agents, routers, edges []string, body map[string]any) ([]byte, error) {
	c, err := a.Connect(ctx)
	if err != nil {
		return nil, err
	}
	here, err := a.ID(ctx, c)
	if err != nil {
		return nil, err
	}
	// A request to a router that does not exist would get no answer.
	start := append(slices.Concat(routers, edges), here)[0]
	switch {
	case start == here:
	case len(edges) > 0:
		err = a.Directory.Edge(ctx, start)
	default:
		err = a.Directory.Router(ctx, start)
	}
	if err != nil {
		return nil, err
	}
	node := func(id string, edge bool) *management.Node {
		switch {
		case id == here:
			return a.Here(c)
		case edge:
			return c.Edge(id)
		}
		return c.Router(id)
	}
	first := node(start, len(edges) > 0)
	for {
		reply, err := first.Call(ctx, &management.Request{Operation: "GET-TRACE", Body: body})
		if statusCode(err) == http.StatusNotImplemented { // Qpid Dispatch
			return nil, command.Messagesf("%s does not support trace; start at a sluice router with --router", first.Name)
		} else if err != nil {
			return nil, err
		}
		round, _ := reply.Body.(map[string]any)
		if result, done := round["result"].(string); done && json.Valid([]byte(result)) {
			return []byte(result), nil
		}
		questions, _ := round["questions"].([]any)
		if len(questions) == 0 {
			return nil, fmt.Errorf("%s has sent an invalid answer to the request GET-TRACE", first.Name)
		}
		answers := make([]any, len(questions))
		var wg sync.WaitGroup
		for i, each := range questions {
			q, _ := each.(map[string]any)
			wg.Go(func() { answers[i] = askTrace(ctx, node(fmt.Sprint(q["router"]), q["edge"] == true), q["question"]) })
		}
		wg.Wait()
		body = map[string]any{"state": round["state"], "answers": answers}
	}
}

func askTrace(ctx context.Context, n *management.Node, question any) map[string]any {
	reply, err := n.Call(ctx, &management.Request{Operation: "GET-TRACE", Body: map[string]any{"question": question}})
	if err != nil {
		return map[string]any{"failure": err.Error(), "status": int32(statusCode(err))}
	}
	return map[string]any{"answer": reply.Body}
}

// statusCode returns the status code with which a router has refused a request, or 0 for any other error.
func statusCode(err error) int {
	if refused, ok := errors.AsType[*management.StatusError](err); ok {
		return refused.Code
	}
	return 0
}
