package meshcmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"sluice/cmd/internal/command"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

func meshApplyCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "apply",
		Usage:     "give every site the addresses, policy and users in a file",
		ArgsUsage: "FILE",
		Description: "Run it at the CA's site, while its router runs. FILE (.conf, .yaml or .json) replaces the mesh's\n" +
			"configuration. It can have address, exchange, binding, linkRoute, policy, vhost and user sections.\n\n" +
			"Every reachable router previews the change first, and nothing changes if one would refuse it.\n" +
			"To turn authorization off, FILE must say enableVhostPolicy: false; leaving it out is refused.\n" +
			"In a terminal, the command asks before it disconnects anybody. Offline sites catch up later.\n\n" +
			"Examples:\n" +
			"   sluice mesh apply mesh.conf --dry-run\n" +
			"   sluice mesh apply mesh.conf",
		Flags: publishFlags(),
	}, meshApply)
}

func meshRollbackCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:  "rollback",
		Usage: "publish the previous configuration again",
		Description: "Like \"sluice mesh apply\" with the content of the previous version, including its users and their\n" +
			"passwords. The result is published as a new version. A second rollback changes nothing; --undo\n" +
			"reverts the rollback.\n\n" +
			"Examples:\n" +
			"   sluice mesh rollback --dry-run\n" +
			"   sluice mesh rollback\n" +
			"   sluice mesh rollback --undo",
		Flags: append(publishFlags(), &cli.BoolFlag{Name: "undo", Usage: "publish the version that the last rollback replaced", DisableDefaultText: true}),
	}, meshRollback)
}

func publishFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.BoolFlag{Name: "dry-run", Usage: "only preview the change", DisableDefaultText: true},
		&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask before disconnecting anybody", DisableDefaultText: true},
		&cli.BoolFlag{Name: "force", Usage: "publish even if a router refuses (it keeps its old version), no other site is reachable, or access rules are omitted", DisableDefaultText: true},
	}, command.ObjectFlags()...)
}

// A publication is the state of a "mesh apply" or "mesh rollback" command, which replaces the mesh's configuration.
type publication struct {
	c       *cli.Context
	dir     enroll.Dir
	sites   []string // names of the sites that have joined
	stored  enroll.Documents
	current *config.Mesh // the newest stored version; its Version is 0 if there is none
	report  publishReport

	rollback bool // the new version is marked as a rollback
}

func newPublication(c *cli.Context, dir enroll.Dir) (p *publication, err error) {
	p = &publication{c: c, dir: dir, current: new(config.Mesh)}
	if p.sites, p.stored, err = dir.Publishable(); err != nil {
		return nil, err
	}
	if d := p.stored.Newest(); d != nil {
		p.current, err = config.DecodeMesh(d)
	}
	return p, err
}

func meshApply(c *cli.Context, dir enroll.Dir, path string) error {
	p, err := newPublication(c, dir)
	if err != nil {
		return err
	}
	next, users, problems := config.LoadMesh(path, p.sites)
	if next != nil {
		// Hashing passwords is slow, so first run the checks that do not need the hashes.
		if err := dir.CheckDraft(p.draft(next)); err != nil {
			p.report.Problems = problems
			return p.finish(err)
		}
		if next.Verifiers, err = p.buildUsers(users); err != nil {
			bad, ok := errors.AsType[*auth.UserError](err)
			if !ok {
				return err
			}
			next, problems = nil, append(problems, config.Problem{Pos: users[bad.Index].Pos, Text: bad.Error()})
		}
	}
	p.report.Problems = problems
	if !command.Structured(c) {
		command.PrintProblems(c.App.ErrWriter, problems)
	}
	if next == nil {
		return p.finish(fmt.Errorf("the file has %s; nothing has changed", command.Plural(problems.Mistakes(), "error")))
	}
	return p.finish(p.publish(next))
}

func (p *publication) buildUsers(users []config.MeshUser) ([]byte, error) {
	var list []auth.NewUser
	for _, u := range users {
		list = append(list, auth.NewUser{Name: u.Name, Password: u.Password})
	}
	var ask func(string) (string, error)
	switch {
	case !p.interactive():
	case p.c.Bool("dry-run"):
		ask = func(string) (string, error) { return "not published", nil }
	default:
		ask = func(name string) (string, error) { return command.NewPassword(p.c, name) }
	}
	return auth.BuildUsers(p.current.Verifiers, list, ask)
}

func (p *publication) interactive() bool {
	return term.IsTerminal(int(os.Stdin.Fd())) && command.OnTerminal(p.c.App.ErrWriter) && !command.Structured(p.c)
}

func meshRollback(c *cli.Context, dir enroll.Dir, _ string) error {
	p, err := newPublication(c, dir)
	if err != nil {
		return err
	}
	newest := p.stored.Newest()
	if newest == nil || newest.Previous == 0 {
		return errors.New("the mesh has no earlier configuration; to remove the current one, apply a file that has only a comment; add --force if the current one has access rules")
	}
	// If a rollback was killed after publishing, running it again must not undo it.
	p.rollback = !c.Bool("undo")
	if p.rollback == newest.Rollback {
		if p.rollback {
			command.Notef(c, "Version %d is a rollback already. To go further back, apply an older file; to revert it, add --undo.", newest.Version)
		} else {
			command.Notef(c, "Version %d is not a rollback, so there is nothing to undo.", newest.Version)
		}
		return p.finish(p.publish(p.current))
	}
	previous := p.stored.Find(newest.Previous)
	if previous == nil || previous.LacksVerifiers() {
		return fmt.Errorf("this site never received the previous version, %d; apply its file again", newest.Previous)
	}
	next, err := config.DecodeMesh(previous)
	if err != nil {
		return err
	}
	for _, site := range next.ExchangeSites() {
		if !slices.Contains(p.sites, site) {
			return fmt.Errorf("version %d has an exchange at site %q, which has left the mesh; correct its file, and apply that", previous.Version, site)
		}
	}
	return p.finish(p.publish(next))
}

func (p *publication) draft(next *config.Mesh) enroll.Draft {
	return enroll.Draft{
		Base: p.current.Version, Rollback: p.rollback,
		Content: next.Encode(), Users: next.UserNames(), Verifiers: next.Verifiers,
	}
}

// publish previews next at the sites, publishes it unless the newest version has the same content, and waits for the routers
// to apply it.
func (p *publication) publish(next *config.Mesh) error {
	c := p.c
	r := &p.report
	draft := p.draft(next)
	if err := p.dir.CheckDraft(draft); err != nil {
		return err
	}
	answers, err := p.dir.Preview(c.Context, draft)
	if errors.Is(err, enroll.ErrNotRunning) {
		return fmt.Errorf("%w; the router is needed to preview and distribute the change, so nothing has changed", err)
	} else if err != nil {
		return err
	}
	if i := slices.IndexFunc(answers, func(a enroll.SiteAnswer) bool { return a.Newest > draft.Base }); i >= 0 && !c.Bool("force") {
		return fmt.Errorf("site %q has the newer version %d, which this site is fetching; look at it with \"sluice mesh show\", and repeat the command, with --force if it never arrives", answers[i].Site, answers[i].Newest)
	}
	r.Version, r.Changed = draft.Base, !next.Equal(p.current)
	r.addPreview(p.current, next, answers)
	r.addValues(p.current, next)
	r.addWorkQueues(next)
	if !command.Structured(c) {
		r.printPreview(c)
	}
	omission := next.CheckOmissions(p.current)
	switch refusing := r.refusing(); {
	case len(refusing) > 0 && (r.Changed || p.current.Unchecked) && !c.Bool("force"):
		return fmt.Errorf("%s would refuse this configuration; nothing has changed", sitesText(refusing))
	case omission != nil && !c.Bool("force"):
		return fmt.Errorf("nothing has changed, because %w, or add --force", omission)
	case r.Changed && !c.Bool("force") && cutOff(p.dir, answers):
		return errors.New("no other site is reachable, so nothing has changed. If this site was restored from a backup, a new version could " +
			"bring back old passwords and removed users. Wait for another site, or add --force")
	case c.Bool("dry-run"):
		return nil
	case r.Changed:
		if r.disconnects() && !c.Bool("yes") && p.interactive() && !confirm(c, os.Stdin, "Apply the change, and close the affected connections?") {
			return errors.New("nothing has changed")
		}
		if r.Version, err = p.dir.Publish(draft); err != nil {
			return err
		}
		r.Published = true
	}
	return p.await()
}

// cutOff reports whether the mesh has other interior sites, but no other site is reachable. The unreachable sites may then
// have a newer version. It also reports true if the list of sites cannot be read.
func cutOff(dir enroll.Dir, answers []enroll.SiteAnswer) (cut bool) {
	all, _, err := dir.List()
	for _, s := range all {
		if s.HoldsCA || s.State != "joined" {
			continue
		}
		if slices.ContainsFunc(answers, func(a enroll.SiteAnswer) bool { return a.Site == s.Name && a.Reach != enroll.Offline }) {
			return false
		}
		cut = cut || s.Role == enroll.Interior
	}
	return cut || err != nil
}

func (p *publication) await() error {
	c := p.c
	r := &p.report
	if r.Version == 0 {
		return nil
	}
	answers, err := p.dir.Await(c.Context, r.Version)
	if err != nil {
		return fmt.Errorf("version %d is stored, and spreads when this site's router runs; its result is not known: %w", r.Version, err)
	}
	r.addStatus(answers)
	if !command.Structured(c) {
		r.printStatus(c)
	}
	if behind := r.behind(); len(behind) > 0 {
		return fmt.Errorf("version %d is published, but not in force at %s", r.Version, sitesText(behind))
	}
	return nil
}

// finish prints the report as JSON or YAML, if the user has asked for that format. It returns failure, joined with any error
// from printing.
func (p *publication) finish(failure error) error {
	r := &p.report
	r.OK, r.Problems = failure == nil, command.OrNone(r.Problems)
	r.Changes, r.Sites = append([]meshChange{}, r.Changes...), append([]siteState{}, r.Sites...) // never null
	if failure != nil {
		r.Error = failure.Error()
	}
	_, err := command.WriteValue(p.c, r)
	return errors.Join(failure, err)
}

func confirm(c *cli.Context, in io.Reader, question string) bool {
	_, _ = fmt.Fprint(c.App.ErrWriter, question+" [y/N] ")
	line, _ := bufio.NewReader(io.LimitReader(in, 100)).ReadString('\n')
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line)))
}
