package live

import (
	"fmt"
	"maps"
	"slices"

	"sluice/router/control/measure"
	"sluice/router/internal/drift"
)

// maxDriftPeers is how many neighbours one problem names.
const maxDriftPeers = 10

// drift reports the addresses that neighbours treat differently.
func (f *finding) drift() {
	if f.Shared.Drift == nil {
		return
	}
	peers, byKey := f.Shared.Drift.Differences(), map[string]drift.Difference{}
	for d := range peers {
		byKey[fmt.Sprintf("%s/%v/%v", d.Pattern, d.Local, d.Remote)] = d
	}
	for i, key := range slices.Sorted(maps.Keys(byKey)) {
		d, since := byKey[key], f.began(measure.AddressDrift, key, 0)
		ids := peers[d]
		p := measure.Problem{
			Kind: measure.AddressDrift, Type: "router", Entity: f.Router.ID, Name: told(d.Pattern), Key: key, Cause: causeOf("drift", d.Pattern), Peers: ids[:min(len(ids), maxDriftPeers)], Since: since,
			Advice: "Give all routers the same address sections. See this router's", Command: "sluice stat config-addresses",
		}
		if i == mostProblems {
			f.others(p.Kind, len(byKey)-i, since, "more address settings differ between this router and its neighbours", p.Command)
			return
		}
		what, others := fmt.Sprintf("address %q", p.Name), told(ids[0])
		if d.Pattern == drift.Default {
			what, p.Name = "defaultDistribution", "defaultDistribution"
			p.Advice, p.Command = "Give all routers the same value. See this router's", "sluice manage query --type router defaultDistribution"
		}
		if len(ids) > 1 {
			others += fmt.Sprintf(" and %d more", len(ids)-1)
		}
		p.Text = fmt.Sprintf("%s is %v at router %s, but %s at router %s", what, d.Local, f.Router.ID, told(d.Remote.String()), others)
		f.add(p)
	}
}
