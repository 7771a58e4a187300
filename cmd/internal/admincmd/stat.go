package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/stat"
)

// Stat returns the command "sluice stat".
func Stat() *cli.Command {
	var views strings.Builder
	for _, v := range stat.Views {
		fmt.Fprintf(&views, "   %-17s %s\n", v.Name, v.About)
	}
	return &cli.Command{
		Name:      "stat",
		Usage:     "show router state: connections, links, addresses, memory, log",
		ArgsUsage: "[VIEW [PATTERN]]",
		Description: "Prints a table about the router at --url, or about other routers of its mesh. -o wide shows\n" +
			"all columns. PATTERN selects rows by name: \"orders\" selects all names that contain it,\n" +
			"and \"orders.*\" those that begin with it. --watch updates the table, and adds the rate of each\n" +
			"counter. Exit status 4 if a router did not answer; the table then shows the others.\n\n" +
			"Views:\n" + views.String() + "\n" +
			"Examples:\n" +
			"   sluice stat                              # the router as a whole\n" +
			"   sluice stat problems --all               # what is wrong at any router, and what to do\n" +
			"   sluice stat queues                       # the jobs and workers of each work queue\n" +
			"   sluice stat links --stuck                # which messages wait, how long, and for what\n" +
			"   sluice stat connections --sort in --limit 10\n" +
			"   sluice stat addresses 'orders.*' --watch 1\n" +
			"   sluice stat subscriptions sensors/hall --all   # who gets the messages of a topic\n" +
			"   sluice stat nodes --router B             # the mesh as router B sees it\n" +
			"   sluice stat general --all                # all routers of the mesh\n" +
			"   sluice stat log --watch --all            # follow the logs of all routers\n" +
			"   sluice stat links --legend               # explain the columns\n" +
			"   sluice stat connections -o csv > connections.csv\n" +
			"   sluice stat links -o json | jq 'select(.deliveriesStuck > 0)'",
		Flags: append(append([]cli.Flag{
			&cli.BoolFlag{Name: "stuck", Usage: "with links: show only blocked links, with the cause"},
			command.OutputFlag("table", "wide", "json", "yaml", "csv"),
			&cli.BoolFlag{Name: "legend", Usage: "print an explanation of the columns after the table"},
			&cli.BoolFlag{Name: "wide", Aliases: []string{"w"}, Usage: "show all columns and rows without truncation (the same as -o wide)"},
			&cli.StringFlag{Name: "sort", Usage: "sort the rows by `COLUMN`; the largest numbers come first"},
			&cli.BoolFlag{Name: "reverse", Usage: "reverse the order of the rows"},
			&cli.StringFlag{Name: "filter", Usage: "show only rows whose name matches `PATTERN`"},
			&cli.IntFlag{Name: "limit", Usage: "show at most `N` rows"},
			command.JSONFlag(),
			&cli.BoolFlag{Name: "csv", Hidden: true}, // of qdstat
			&cli.GenericFlag{Name: "watch", Value: &interval{}, Usage: "update the table every 2 seconds, or every `SECONDS`"},
			command.AllFlag(),
		}, statAliases()...), append(command.RouterFlags(), command.ConnectFlags()...)...),
		Action: statAction,
	}
}

// statAliases are what qdstat calls the views.
func statAliases() []cli.Flag {
	var flags []cli.Flag
	for _, v := range []struct{ name, short string }{
		{"general", "g"}, {"connections", "c"}, {"links", "l"}, {"addresses", "a"}, {"nodes", "n"}, {"edges", "e"}, {"memory", "m"}, {"linkroutes", ""}, {"autolinks", ""}, {"log", ""},
		{"policy", ""}, {"vhosts", ""}, {"vhostgroups", ""}, {"vhoststats", ""},
	} {
		f := &cli.BoolFlag{Name: v.name, Usage: "the same as VIEW " + v.name, Hidden: true}
		if v.short != "" {
			f.Aliases = []string{v.short}
		}
		flags = append(flags, f)
	}
	return flags
}

// interval is the value of --watch, which may be left out.
type interval struct{ d time.Duration }

// IsBoolFlag lets the flag stand without a value.
func (i *interval) IsBoolFlag() bool { return true }
func (i *interval) String() string   { return "" }

func (i *interval) Set(s string) error {
	d, err := parseInterval(s)
	if err != nil {
		return err
	}
	i.d = d
	return nil
}

func parseInterval(s string) (time.Duration, error) {
	d, err := command.ParseTime(s)
	switch {
	case s == "true": // there was no value
		return stat.DefaultInterval, nil
	case err != nil || d < stat.MinInterval || d > 24*time.Hour:
		return 0, errors.New("not an interval") // usageError says what is
	}
	return d, nil
}

// formats are those of -o that programs read.
var formats = map[string]stat.Format{"json": stat.JSON, "yaml": stat.YAML, "csv": stat.CSV}

// statOptions returns what to show.
func statOptions(c *cli.Context) (o stat.Options, err error) {
	args := c.Args().Slice()
	for _, f := range statAliases() {
		if name := f.Names()[0]; c.Bool(name) {
			args = append([]string{name}, args...)
		}
	}
	if len(args) == 0 {
		args = []string{"general"}
	}
	v, near := stat.Find(args[0])
	switch {
	case v == nil && near != "":
		return o, command.Usagef("there is no view %q; did you mean %s?", args[0], near)
	case v == nil:
		return o, command.Usagef("there is no view %q; \"sluice stat --help\" lists the views", args[0])
	case len(args) > 2:
		return o, command.Usagef("stat takes only a VIEW and a PATTERN; remove %q", args[2])
	case c.Bool("stuck") && v.Name != "links":
		return o, command.Usagef("--stuck works only with links; use \"sluice stat links --stuck\"")
	case c.Bool("stuck"):
		v = stat.Stuck
	}
	o = stat.Options{
		View: v, Wide: c.Bool("wide") || command.Output(c) == "wide", Format: formats[command.Output(c)], Legend: c.Bool("legend"), Colour: command.IsTerminal(c.App.Writer), Sort: c.String("sort"), Reverse: c.Bool("reverse"),
		Filter: c.String("filter"), Limit: c.Int("limit"),
		Connect: command.ConnectWords(c),
		Named:   c.Bool("all") || strings.Contains(strings.Join(slices.Concat(c.StringSlice("router"), c.StringSlice("edge")), ","), ","),
	}
	o.Named = o.Named && !v.Combined()
	if len(args) == 2 {
		if o.Filter != "" {
			return o, command.Usagef("there are two patterns, %q and %q; use only one", o.Filter, args[1])
		}
		o.Filter = args[1]
	}
	if o.Limit < 0 {
		return o, command.Usagef("--limit must not be negative, but is %d", o.Limit)
	}
	if c.Bool("all") && len(c.StringSlice("router")) > 0 {
		return o, command.Usagef("--all and --router cannot be used together")
	}
	if err := o.Check(); err != nil {
		return o, command.Usagef("%w", err)
	}
	return o, nil
}

func statAction(c *cli.Context) error {
	o, err := statOptions(c)
	if err != nil {
		return err
	}
	a, err := command.NewAgents(c)
	if err != nil {
		return err
	}
	defer a.Close()
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	s := &statRun{Agents: a, routers: c.StringSlice("router"), edges: c.StringSlice("edge"), all: c.Bool("all"), stderr: c.App.ErrWriter}
	if o.View.Combined() && len(s.routers)+len(s.edges) == 0 {
		s.all = true
	}
	o.Scope = s
	width, _, terminal := command.Screen(c.App.Writer)
	if every := c.Generic("watch").(*interval).d; every > 0 {
		w := &stat.Watch{Options: o, Interval: every, Out: c.App.Writer, Routers: s.find, Lost: s.lost, Note: s.note}
		if terminal {
			w.Screen = func() (int, int) {
				width, height, _ := command.Screen(c.App.Writer)
				return width, height
			}
		}
		return command.NotAnswered(ctx, w.Run(ctx))
	}
	o.Width = width
	routers, err := s.find(ctx)
	if err != nil {
		return command.NotAnswered(ctx, err)
	}
	look := &stat.Look{Options: o, Out: c.App.Writer}
	if err := look.Run(ctx, routers); err != nil {
		return command.NotAnswered(ctx, err)
	}
	for _, n := range look.Notes {
		s.note(n)
	}
	for _, err := range look.Failed {
		s.note(err.Error())
	}
	switch {
	case o.View == stat.Problems && look.Rows > 0:
		return command.Quietly(command.ExitFailed)
	case len(look.Failed) > 0, s.incomplete:
		return command.Quietly(command.ExitMessages)
	case o.View == stat.Problems:
		text := "no problems found at any router."
		if !s.all {
			text = "no problems found at this router. To ask all routers, add --all."
		}
		s.note(text + " Stuck receivers appear here after 30 seconds; \"sluice stat links --stuck --all\" shows them sooner")
	}
	return nil
}

// statRun finds the routers that are to be asked.
type statRun struct {
	*command.Agents
	routers, edges []string
	all            bool
	incomplete     bool // some routers could not be listed
	stderr         io.Writer
	connected      bool // at least once
}

// WholeMesh implements stat.Options.Scope for the last result of find.
func (s *statRun) WholeMesh() bool { return s.all && !s.incomplete }

func (s *statRun) note(text string) {
	fmt.Fprintf(s.stderr, "sluice: %s\n", management.Printable(text))
}

// find returns the routers that are to be asked.
func (s *statRun) find(ctx context.Context) ([]stat.Router, error) {
	c, err := s.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if s.all {
		return s.everybody(ctx, c)
	}
	ids := splitIDs(ctx, s.routers, s.Directory.Router)
	var list []stat.Router
	for _, id := range ids {
		list = append(list, stat.Router{ID: id, Node: orMissing(c.Router(id), s.Directory.Router(ctx, id))})
	}
	for _, id := range splitIDs(ctx, s.edges, s.Directory.Edge) {
		list = append(list, stat.Router{ID: id, Node: orMissing(c.Edge(id), s.Directory.Edge(ctx, id))})
	}
	if len(ids) == 0 && len(s.edges) == 0 {
		id, err := s.ID(ctx, c)
		if err != nil {
			return nil, err
		}
		list = append([]stat.Router{{ID: id, Node: s.Here(c)}}, list...)
	}
	s.connected = true
	return list, nil
}

// everybody returns all routers, edge routers too: what is wrong may be at any.
func (s *statRun) everybody(ctx context.Context, c *management.Client) ([]stat.Router, error) {
	self, err := s.ID(ctx, c)
	if err != nil {
		return nil, err
	}
	interior, edges, err := s.Directory.All(ctx)
	s.incomplete = err != nil
	if s.incomplete {
		s.note("not all routers are shown: " + err.Error())
	}
	list := []stat.Router{{ID: self, Node: s.Here(c)}}
	add := func(ids []string, node func(string) *management.Node) {
		for _, id := range ids {
			if id != self {
				list = append(list, stat.Router{ID: id, Node: node(id)})
			}
		}
	}
	add(interior, c.Router)
	add(edges, c.Edge)
	for _, id := range splitIDs(ctx, s.edges, s.Directory.Edge) {
		if !slices.Contains(edges, id) {
			list = append(list, stat.Router{ID: id, Node: orMissing(c.Edge(id), s.Directory.Edge(ctx, id))})
		}
	}
	s.connected = true
	return list, nil
}

// orMissing returns a node, or if there is none what says so: others are shown.
func orMissing(n *management.Node, err error) management.Caller {
	if err != nil {
		return missing{err}
	}
	return n
}

// missing is a router that there is not.
type missing struct{ err error }

func (m missing) Call(context.Context, *management.Request) (*management.Reply, error) {
	return nil, m.err
}

// lost tells whether a watch goes on after an error: once there was a connection,
// it does.
func (s *statRun) lost(err error) bool {
	var refused *management.StatusError
	var none *management.NoAnswer
	var unknown *management.Unknown
	var bad *client.Error
	switch {
	case !s.connected, errors.As(err, &bad) && bad.Usage:
		return false
	case errors.As(err, &refused):
		return false
	case errors.As(err, &none), errors.As(err, &unknown):
		return true
	}
	s.Close()
	return true
}

// splitIDs is SplitLists for routers. It tries a list first, since the router logs each failed lookup.
func splitIDs(ctx context.Context, values []string, find func(context.Context, string) error) []string {
	return command.SplitLists(values, func(id string) bool {
		first, _, _ := strings.Cut(id, ",")
		return find(ctx, strings.TrimSpace(first)) != nil && find(ctx, id) == nil
	})
}
