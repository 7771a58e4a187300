package problems

import (
	"fmt"
	"slices"
	"time"

	"sluice/router/control/measure"
	"sluice/router/control/tlsprofile"
)

const (
	day = 24 * time.Hour
	// crashListed is how long a crash is a problem after it was found.
	crashListed = day
)

// aboutRouter returns a finding whose subject is this router.
func (s *Snapshot) aboutRouter(p measure.Problem) []finding {
	p.Type = "router"
	p.Entity = s.ID
	p.Name = s.ID
	p.Command = s.here(p.Command)
	return []finding{found(p)}
}

func crash(s *Snapshot) []finding {
	c := s.Crash
	if c == nil || s.Now.Sub(c.Found) >= crashListed {
		return nil
	}
	return s.aboutRouter(measure.Problem{
		Since:   c.Time,
		Text:    fmt.Sprintf("router %s crashed on %s: %s", s.ID, c.Time.UTC().Format(dateLayout), c.Cause),
		Advice:  "Report the bug with the file " + c.File + ", and then delete the file. See the log",
		Command: "sluice stat log ROUTER",
	})
}

func failedReload(s *Snapshot) []finding {
	if s.FailedReload == nil {
		return nil
	}
	why := errorText(s.FailedReload.Why)
	return s.aboutRouter(measure.Problem{
		Since: s.FailedReload.Since,
		Cause: causeOf("reload", why), // the same at routers that share a faulty file
		Text: fmt.Sprintf("router %s runs with earlier settings, and a restart may fail, "+
			"because its last reload failed (%s)", s.ID, why),
		Advice:  "Correct the files, test them with sluice check, and reload again. See all errors",
		Command: "sluice stat log ROUTER",
	})
}

func unconfinedTenants(s *Snapshot) []finding {
	if s.Unconfined == nil {
		return nil
	}
	return s.aboutRouter(measure.Problem{
		Text:    fmt.Sprintf("at router %s, %s", s.ID, s.Unconfined.Text),
		Advice:  "See which vhosts are tenants",
		Command: "sluice stat vhosts",
	})
}

func ignoredVhosts(s *Snapshot) []finding {
	if s.IgnoredVhosts == nil {
		return nil
	}
	return s.aboutRouter(measure.Problem{
		Text:    fmt.Sprintf("at router %s, %s", s.ID, s.IgnoredVhosts.Text),
		Advice:  "At a site, add that line to the mesh configuration, and apply it. See the vhosts",
		Command: "sluice stat vhosts",
	})
}

func shortMemory(s *Snapshot) []finding {
	if s.Memory.Throttled == 0 {
		return nil
	}
	return s.aboutRouter(measure.Problem{
		Peers: s.Memory.Peers,
		Text: fmt.Sprintf("router %s is short of memory, so it is throttling %s. Most is used by %s",
			s.ID, Count(s.Memory.Throttled, "connection"), s.Memory.Heaviest),
		Advice: "See which clients use the most, and which receivers they wait for", Command: "sluice stat memory",
	})
}

func certificates(s *Snapshot) (list []finding) {
	add := func(profile string, p measure.Problem) {
		p.Type = "sslProfile"
		p.Entity = profile
		p.Name = profile
		list = append(list, found(p))
	}
	for _, l := range s.Listeners {
		add(l.Profile, measure.Problem{
			Critical: l.Unusable, Key: l.Profile + " for clients",
			Text:   "the certificate of the listener for clients at site " + s.ID + " " + measure.Cut(l.Text, maxError),
			Advice: l.Advice + ". See the log", Command: s.here("sluice stat log SERVER"),
		})
	}
	for _, e := range s.Expiries {
		var c measure.Certificate // zero for a CA or CRL
		if i := slices.IndexFunc(s.Certificates, func(c measure.Certificate) bool { return c.Profile == e.Profile }); i >= 0 && e.Part == "own" {
			c = s.Certificates[i]
		}
		switch {
		case c.Automatic && s.Revoked:
			add(c.Profile, measure.Problem{
				Critical: true,
				Text:     "site " + s.ID + " has been revoked, so the other routers refuse its certificate",
				Advice: "Stop this router, or invite the site again and join in an empty directory. " +
					"See the certificate",
				Command: s.here("sluice stat certificates"),
			})
		case s.Now.Before(c.NotBefore):
			add(c.Profile, s.premature(c))
		case c.Overdue, !s.Now.Before(e.Notice):
			add(e.Profile, s.expiring(e, c))
		}
	}
	return list
}

// premature describes a certificate that is not valid yet, as on a machine that has started without the time.
func (s *Snapshot) premature(c measure.Certificate) measure.Problem {
	p := measure.Problem{
		Critical: true, Heading: "Clock of router " + s.ID + " may be behind", Cause: causeOf("clock", s.ID),
		Text: fmt.Sprintf("the clock of router %s says %s, but the certificate of its sslProfile %q is valid only from %s",
			s.ID, s.Now.UTC().Format(dateLayout), c.Profile, c.NotBefore.UTC().Format(dateLayout)),
		Advice:  "Set that machine's clock; the router needs no restart. If it is right, check the issuer's clock. See the certificate",
		Command: s.here("sluice stat certificates"),
	}
	if c.Automatic { // the certificates of the other sites look just as invalid
		p.Explains = []string{uplinkCause(s.ID), causeOf("isolated", s.ID)}
		for _, site := range s.Sites {
			if !site.Reachable && len(p.Explains) < maxRouters {
				p.Explains = append(p.Explains, routerCause(site.ID), refusedCause(site.ID))
			}
		}
	}
	return p
}

func (s *Snapshot) expiring(e tlsprofile.Expiry, c measure.Certificate) measure.Problem {
	left := e.End.Sub(s.Now)
	when := "expires in " + Count(int(left/day), "day")
	switch {
	case left <= 0:
		when = "has expired"
	case left < time.Hour:
		when = "expires within an hour"
	case left < day:
		when = "expires in " + Count(int(left/time.Hour), "hour")
	}
	p := measure.Problem{
		Critical: left <= 0, Part: e.Part, Expires: e.End,
		Text: fmt.Sprintf("%s of sslProfile %q at router %s %s, on %s",
			e.What, e.Profile, s.ID, when, e.End.UTC().Format(dateLayout)),
		Advice: e.Advice, Command: s.here(withPattern("sluice stat ssl-profiles", e.Profile)),
	}
	if e.Part == "cross" {
		p.Part = "chain"
		p.Critical = false
		if left <= 0 {
			p.Expires = time.Time{} // otherwise the alert would say that peers are locked out
		}
	}
	if e.Part != "own" {
		p.Key = fmt.Sprintf("%s/%s/%d", e.Profile, e.What, e.End.Unix())
	}
	if !c.Overdue {
		p.Since = e.Notice
	}
	if c.Failure != "" {
		p.Text += ". The last renewal failed: " + errorText(c.Failure)
	}
	if left <= 0 || (c.Overdue && c.Failure == "") {
		p.Text += ". Check that router's clock, which says " + s.Now.UTC().Format(dateLayout)
	}
	return p
}
