package live

import (
	"fmt"
	"strings"

	"sluice/router/control/enroll"
	"sluice/router/control/measure"
)

func (st *State) documentStatus() (enroll.DocumentStatus, []enroll.LaggingSite) {
	if st.Documents == nil {
		return enroll.DocumentStatus{}, nil
	}
	return st.Documents()
}

func (st *State) meshConfigVersion() int64 {
	own, _ := st.documentStatus()
	return own.Version
}

// outdatedConfigurations reports this router if it cannot use the newest version of "sluice mesh apply". The CA's
// site also reports the others, which may be too old to know of it.
func (f *finding) outdatedConfigurations() {
	own, lagging := f.documentStatus()
	if own.Failure != "" && !f.now.Before(own.Since) {
		p := outdated(f.Router.ID, own, own.Newest)
		p.Since = own.Since
		f.addForMesh(p)
	}
	for i, l := range lagging {
		if i == mostProblems {
			f.others(measure.OutdatedConfiguration, len(lagging)-i, l.Since, "more sites do not have the newest mesh configuration", "sluice stat general --all")
			return
		}
		p := outdated(l.Site, l.DocumentStatus, l.Expected)
		if p.Since = l.Since; l.Reach == enroll.TooOld {
			p.Text = fmt.Sprintf("site %s runs a version of sluice that is too old for the mesh configuration, so its addresses, policy and users do not apply there", l.Site)
			p.Advice, p.Command = "Upgrade sluice at that site. See the versions", "sluice stat general --all"
		}
		f.addForMesh(p)
	}
}

func outdated(site string, s enroll.DocumentStatus, newest int64) measure.Problem {
	why := "it has not received it"
	if s.Failure != "" {
		why = measure.Cut(strings.ReplaceAll(s.Failure, "\n", "; "), 2*maxAdvised)
	}
	text := fmt.Sprintf("site %s runs without version %d of the mesh configuration (%s)", site, newest, why)
	if s.Version == newest {
		text = fmt.Sprintf("site %s has version %d of the mesh configuration, but %s", site, newest, why)
	}
	return measure.Problem{
		Kind: measure.OutdatedConfiguration, Type: "router", Entity: site, Name: site, Cause: causeOf("configuration", site), Text: text,
		Advice:  "Correct that site's own files and reload it, or change the mesh configuration. See its log",
		Command: "sluice stat log --router " + measure.Argument(site),
	}
}
