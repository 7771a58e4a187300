package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/router/control/enroll"
	"sluice/router/control/measure"
)

// siteGrace is how long a site may take to appear after this router has started, or has learnt of it.
const siteGrace = 20 * time.Second

// overdue reports whether an unreachable site has been missing for long enough to be reported. A site that this router has
// seen leave is either lost, which lostRouters reports, or has shut down cleanly and may stay away for MaintenanceTime.
func (s *Snapshot) overdue(site Site) bool {
	switch {
	case slices.ContainsFunc(s.Lost, func(l LostRouter) bool { return l.ID == site.ID }):
		return false
	case site.Seen:
		return s.Now.Sub(site.Since) >= MaintenanceTime
	}
	return s.Now.Sub(site.Since) >= siteGrace
}

func unreachableSites(s *Snapshot) (list []finding) {
	inContact := false
	for _, site := range s.Sites {
		inContact = inContact || site.Reachable
		if site.Reachable || !s.overdue(site) {
			continue
		}
		p := measure.Problem{
			Critical: true, Type: "router.node", Entity: "router.node/" + site.ID, Name: site.ID,
			Since: site.Since, Cause: routerCause(site.ID),
			Text: fmt.Sprintf("site %s has joined the mesh, but router %s has no route to it", site.ID, s.ID),
			Advice: "Start its router, or retire it with sluice mesh revoke " + measure.Argument(site.ID) +
				". If its router is running, check its connectors on that machine",
			Command: seeConnectors,
		}
		if r := s.refusalOfSite(site.ID); r != nil {
			inContact = true
			p.Text = fmt.Sprintf("site %s has joined the mesh, but router %s refuses it%s", site.ID, s.ID, refusalCause(r))
			p.Advice, p.Command = "Correct the site or the rule. See the refusals", s.here(seeRefusals)
			p.Cause, p.Explains = refusedCause(site.ID), []string{routerCause(site.ID)}
		}
		p.Text += s.heldMessages()
		list = append(list, found(p))
	}
	if !inContact && len(list) > 1 {
		return s.isolated(list)
	}
	return list
}

// isolated replaces the findings about several unreachable sites by one finding that this site is isolated.
func (s *Snapshot) isolated(missing []finding) []finding {
	var sites, causes []string
	for _, f := range missing[:min(len(missing), maxRouters)] {
		sites = append(sites, f.key)
		causes = append(causes, routerCause(f.key))
	}
	return s.aboutRouter(measure.Problem{
		Critical: true, Peers: sites, Cause: causeOf("isolated", s.ID), Explains: causes, Since: missing[0].since,
		Heading: "Site " + s.ID + " is isolated",
		Text: fmt.Sprintf("site %s reaches no other site; %d are missing, including %s",
			s.ID, len(missing), strings.Join(sites, ", ")) + s.heldMessages(),
		Advice:  "Check that they run, and that firewalls let them and this site connect. See its log",
		Command: "sluice stat log",
	})
}

// outdatedSites finds this router if it cannot use the newest mesh configuration (from "sluice mesh apply"). At the CA's
// site, it also finds the other sites that lag behind, since they may be too old to know of that configuration.
func outdatedSites(s *Snapshot) (list []finding) {
	if own := s.Document; own.Failure != "" && !s.Now.Before(own.Since) {
		list = append(list, found(outdated(s.ID, own, own.Newest, own.Since)))
	}
	for _, l := range s.Lagging {
		p := outdated(l.Site, l.DocumentStatus, l.Expected, l.Since)
		if l.Reach == enroll.TooOld {
			p.Text = "site " + l.Site + " runs a version of sluice that is too old for the mesh configuration, " +
				"so its addresses, policy and users do not apply there"
			p.Advice = "Upgrade sluice at that site. See the versions"
			p.Command = "sluice stat general --all"
		}
		list = append(list, found(p))
	}
	return list
}

func outdated(site string, d enroll.DocumentStatus, newest int64, since time.Time) measure.Problem {
	why := cmp.Or(errorText(d.Failure), "it has not received it")
	text := fmt.Sprintf("site %s runs without version %d of the mesh configuration (%s)", site, newest, why)
	if d.Version == newest {
		text = fmt.Sprintf("site %s has version %d of the mesh configuration, but %s", site, newest, why)
	}
	return measure.Problem{
		Type: "router", Entity: site, Name: site, Since: since, Cause: causeOf("configuration", site), Text: text,
		Advice:  "Upgrade that site, correct its own files and reload it, or change the mesh configuration. See its log",
		Command: "sluice stat log --router " + measure.Argument(site),
	}
}

func unsavedCRL(s *Snapshot) []finding {
	if !s.UnsavedCRL {
		return nil
	}
	return []finding{found(measure.Problem{
		Type: "router", Entity: s.ID, Name: s.ID, Key: "CRL of " + s.ID,
		Text:    "site " + s.ID + " cannot store the mesh's CRL, so a restart would forget the latest revocations",
		Advice:  "Free disk space, or make its meshDir writable. See the log",
		Command: s.here("sluice stat log"),
	})}
}

// overdueClients finds the mesh's clients whose certificates are overdue for renewal, ordered by expiry.
func overdueClients(s *Snapshot) (list []finding) {
	slices.SortFunc(s.OverdueClients, func(a, b enroll.Site) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Name, b.Name))
	})
	for _, c := range s.OverdueClients {
		describe := func() measure.Problem { return s.overdueClient(c) }
		list = append(list, finding{key: "client " + c.Name, describe: describe})
	}
	return list
}

func (s *Snapshot) overdueClient(c enroll.Site) measure.Problem {
	expired := s.Now.After(c.Expires)
	verb := "expires"
	if expired {
		verb = "expired"
	}
	return measure.Problem{
		Critical: expired, Type: "router", Entity: s.ID, Name: c.Name,
		Text: fmt.Sprintf("the certificate of client %s has not been renewed, and %s on %s",
			c.Name, verb, c.Expires.UTC().Format(dateLayout)),
		Advice: "Run sluice mesh renew at the client, daily, and have the application read the new files; " +
			"or revoke the client. At site " + s.ID + ", see all dates",
		Command: seeMesh,
	}
}
