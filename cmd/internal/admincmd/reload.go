package admincmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/stat"
	"sluice/router/control/config"
	"sluice/router/control/files"
	"sluice/router/control/policy"
)

// Reload returns the command "sluice reload".
func Reload() *cli.Command {
	return &cli.Command{
		Name:  "reload",
		Usage: "make a running router read its configuration files again",
		Description: "Reloads as SIGHUP does, and prints what was applied, is pending, has failed or needs a\n" +
			"restart. With an error in its files, a router keeps its old configuration. Several routers\n" +
			"are reloaded one after another, whether or not one fails.\n\n" +
			"The user needs the right to make management changes. If managementFileAccess denies the client\n" +
			"access to files, errors show only their file and line. At a site of \"sluice mesh\", a local user\n" +
			"who can read the site's directory still sees the full text.\n\n" +
			"Exit status 1 if anything has failed, and 4 if a router did not answer.\n\n" +
			"Examples:\n" +
			"   sluice reload\n" +
			"   sluice reload --router rome\n" +
			"   sluice reload --all --json",
		Flags: append(append([]cli.Flag{
			command.AllFlag(),
			command.OutputFlag("text", "json", "yaml"),
			command.JSONFlag(),
		}, command.RouterFlags()...), command.ConnectFlags()...),
		Action: runReload,
	}
}

// A reloadReport is one router's answer to RELOAD.
type reloadReport struct {
	Router   string          `json:"router"`
	Reloaded bool            `json:"reloaded"`
	Applied  []string        `json:"applied"`
	Failed   []string        `json:"failed"`
	Restart  []string        `json:"restart"`
	Problems []reloadProblem `json:"problems"`
	Error    string          `json:"error,omitempty"` // why there is no result

	// The addresses that are in use and so keep their old settings.
	Pending      []string `json:"pending,omitempty"` // the first few names; PendingCount counts all
	PendingCount int      `json:"pendingCount,omitempty"`

	status int
}

type reloadProblem struct {
	config.Position
	Warning bool   `json:"warning"`
	Text    string `json:"text,omitempty"` // withheld if managementFileAccess excludes the client; addDetails may fill it in
}

func runReload(c *cli.Context) error {
	if c.NArg() > 0 {
		return command.Usagef("reload takes no arguments; the router reads the files that it was started with")
	}
	if c.Bool("all") && len(c.StringSlice("router")) > 0 {
		return command.Usagef("--all and --router cannot be used together")
	}
	a, err := command.NewAgents(c)
	if err != nil {
		return err
	}
	defer a.Close()
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	s := &statRun{Agents: a, routers: c.StringSlice("router"), edges: c.StringSlice("edge"), all: c.Bool("all"), stderr: c.App.ErrWriter}
	routers, err := s.find(ctx)
	if err != nil {
		return command.NotAnswered(ctx, err)
	}
	if s.all { // reload the directly connected router last, because its reload may close this connection
		routers = append(routers[1:], routers[0])
	}
	reports := []reloadReport{}
	status := command.ExitOK
	if s.incomplete {
		status = command.ExitMessages
	}
	for _, router := range routers {
		r := reloadRouter(ctx, router)
		reports = append(reports, r)
		if r.status != command.ExitOK && status != command.ExitFailed {
			status = r.status
		}
		if !command.Structured(c) {
			if _, err := fmt.Fprint(c.App.Writer, r.text()); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			break
		}
	}
	if _, err := command.WriteValue(c, reports); err != nil || status == command.ExitOK {
		return err
	}
	return command.Quietly(status)
}

func reloadRouter(ctx context.Context, router stat.Router) reloadReport {
	r := reloadReport{Applied: []string{}, Failed: []string{}, Restart: []string{}, Problems: []reloadProblem{}}
	reply, err := router.Node.Call(ctx, &management.Request{Operation: "RELOAD", Type: management.FullType("management"), Name: "self"})
	if err == nil {
		err = r.decode(reply.Body)
	}
	if err != nil {
		r.Error, r.status = reloadFailure(err), command.StatusOf(command.NotAnswered(ctx, err))
	} else if !r.Reloaded || len(r.Failed) > 0 {
		r.status = command.ExitFailed
	}
	r.Router = router.ID
	return r
}

func (r *reloadReport) decode(body any) error {
	var withheld struct{ DetailsFile, DetailsID string }
	data, err := json.Marshal(management.Plain(body))
	if err != nil || json.Unmarshal(data, r) != nil || json.Unmarshal(data, &withheld) != nil {
		return errors.New("the router has sent an invalid answer to the request RELOAD")
	}
	r.addDetails(withheld.DetailsFile, withheld.DetailsID)
	return nil
}

const (
	detailsFile    = "last-reload.json"
	maxDetailsFile = 16 << 20
)

// addDetails fills in the error texts that the router has withheld from its answer, if this process can read the file to
// which the router has written them. The file must contain id, so that a file of another machine or another reload is not
// used.
func (r *reloadReport) addDetails(path, id string) {
	if filepath.Base(path) != detailsFile {
		return
	}
	var details struct {
		ID               string
		Failed, Problems []string
	}
	data, err := files.Read(path, maxDetailsFile)
	if err != nil || json.Unmarshal(data, &details) != nil || details.ID != id || len(details.Problems) != len(r.Problems) {
		return
	}
	r.Failed = append([]string{}, details.Failed...)
	for i, text := range details.Problems {
		r.Problems[i].Text = text
	}
}

func reloadFailure(err error) string {
	if _, silent := errors.AsType[*management.NoAnswer](err); silent {
		return err.Error() + `; it may have reloaded anyway; check with "sluice stat log ROUTER"`
	}
	if refused, ok := errors.AsType[*management.StatusError](err); ok && refused.Code == http.StatusNotImplemented {
		return "this router cannot reload; restart it if it is Qpid Dispatch"
	}
	return err.Error()
}

func liftsGuard(change string) bool { return strings.HasPrefix(change, policy.WarningPrefix) }

func (r *reloadReport) text() string {
	var b strings.Builder
	line := func(parts ...string) { b.WriteString(management.Printable(strings.Join(parts, "")) + "\n") }
	switch {
	case r.Error != "":
		line(r.Router, ": ", r.Error)
	case !r.Reloaded:
		line(r.Router, ": not reloaded; the old configuration stays in use")
	case len(r.Failed) > 0:
		line(r.Router, ": reloaded, with failures")
	case slices.ContainsFunc(r.Applied, liftsGuard):
		line(r.Router, ": reloaded, and access is now less restricted")
	case r.PendingCount > 0:
		line(r.Router, ": reloaded, with pending changes")
	case len(r.Applied)+len(r.Restart) == 0:
		line(r.Router, ": reloaded; nothing has changed")
	default:
		line(r.Router, ": reloaded")
	}
	for _, p := range r.Problems {
		var problem error = config.Problems{{Pos: p.Position, Warning: p.Warning, Text: p.Text}}
		if p.Text == "" {
			problem = config.Withhold(problem)
		}
		line("  ", problem.Error())
	}
	for _, what := range r.Applied {
		switch {
		case liftsGuard(what):
			line("  ", what)
		case r.PendingCount > 0 && (strings.HasPrefix(what, "address") || strings.HasPrefix(what, "defaultDistribution")):
			line("  loaded: ", what)
		default:
			line("  applied: ", what)
		}
	}
	if r.PendingCount > 0 {
		names := strings.Join(r.Pending, ", ")
		if more := r.PendingCount - len(r.Pending); more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		line("  pending: the links of ", names, ` keep the old settings until they attach again; run "sluice manage reattach"`)
	}
	for _, what := range r.Failed {
		line("  failed: ", what)
	}
	for _, what := range r.Restart {
		line("  needs a restart: ", what)
	}
	return b.String()
}
