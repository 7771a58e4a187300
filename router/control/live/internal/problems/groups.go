package problems

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/router/control/measure"
)

// stuckGroups finds the message groups whose job takes unusually long. It makes one problem for each address and worker, because a
// worker that hangs holds up the groups of all the jobs that it has prefetched.
func stuckGroups(s *Snapshot) (list []finding) {
	type place struct {
		key, router string
		worker      *Peer
	}
	byPlace := func(g *StuckGroup) (place, bool) { return place{g.Key, g.Router, g.Worker}, true }
	for _, all := range groupBy(s.StuckGroups, byPlace) {
		slices.SortFunc(all, func(a, b *StuckGroup) int {
			return cmp.Or(cmp.Compare(b.Age, a.Age), cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.ID, b.ID))
		})
		first := all[0]
		key := Digest(first.Key) + "/" + first.Router
		if first.Worker != nil {
			key += first.Worker.key()
		}
		list = append(list, finding{key: key, since: s.Now.Add(-first.Age), describe: func() measure.Problem { return s.stuckGroup(all) }})
	}
	return sortedByKey(list)
}

// stuckGroup describes the groups at one worker or router, of which the first has the oldest job.
func (s *Snapshot) stuckGroup(all []*StuckGroup) measure.Problem {
	g := all[0]
	p := aboutAddress(g.Key, g.Worker)
	p.Explains = []string{backlogCause(p.Name)}
	for _, each := range all {
		p.Waiting += each.Waiting
	}
	where := "router " + g.Router
	switch w := g.Worker; {
	case w != nil && w.Router:
		where = w.Name
	case w != nil:
		where = fmt.Sprintf("%s (%s)", Short(cmp.Or(w.Container, w.Host)), w.origin())
	case g.Router == "":
		where = "a worker that has left"
	}
	p.Text = fmt.Sprintf("a job of the group %q at %q is %v old", g.ID, Short(p.Name), g.Age.Truncate(time.Second))
	if g.Failures > 0 {
		p.Text += ", has failed " + Count(g.Failures, "time")
	}
	switch {
	case !g.Held && g.Worker != nil && !g.Worker.Router:
		p.Text += ", and was last at " + where
	case !g.Held:
		p.Text += ", and waits for another attempt"
	case g.atClient():
		p.Text += ", and is at " + where
	default:
		p.Text += ", and has gone on through " + where
	}
	p.Text += "; " + s.heldUp(g)
	if len(all) > 1 {
		p.Text += ". The same goes for " + Count(len(all)-1, "other group")
	}
	s.adviseOnGroup(all, &p)
	return p
}

// atClient reports whether the job is at a worker of this router.
func (g *StuckGroup) atClient() bool { return g.Held && g.Worker != nil && !g.Worker.Router }

// heldUp returns a clause about the jobs that wait for the job of g.
func (s *Snapshot) heldUp(g *StuckGroup) string {
	switch g.Waiting {
	case 0:
		return "later jobs of the group have to wait for it"
	case 1:
		return "1 later job of the group waits at router " + s.ID
	}
	return fmt.Sprintf("%d later jobs of the group wait at router %s, and use up the credit of their producers", g.Waiting, s.ID)
}

// adviseOnGroup adds the remedy. A problem that names the worker explains those of the routers at which the later jobs wait.
func (s *Snapshot) adviseOnGroup(all []*StuckGroup, p *measure.Problem) {
	causeOfGroup := func(g *StuckGroup) string { return causeOf("group", g.Key+"/"+g.ID) }
	g := all[0]
	switch {
	case g.Failures > 0 && !g.atClient(), g.Failures > 1:
		p.Advice = "The group goes on when the job succeeds, is rejected, or has failed for retrySeconds and is given up. " +
			"Have the workers reject a job that cannot succeed. See its last failure and worker"
		p.Command = withPattern(seeTraffic, p.Name) + " --all -o yaml"
	case g.atClient():
		p.Type, p.Entity, p.Connection, p.Address = "connection", "", g.Worker.ID, p.Name
		p.Advice = "Set unsettledTimeoutSeconds a little above the duration of the longest job. To give the job to another worker now, close its connection"
		p.Command = s.here(fmt.Sprint("sluice manage close ", g.Worker.ID))
		for _, each := range all[:min(len(all), maxExplained)] {
			p.Explains = append(p.Explains, causeOfGroup(each))
		}
	default:
		p.Cause = causeOfGroup(g)
		p.Advice, p.Command = "See which workers have unsettled jobs", withPattern(seeLinks, p.Name)+" --all"
	}
}
