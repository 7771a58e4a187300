package live

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/router/control/measure"
	"sluice/router/internal/forwarding/drift"
)

// maxDriftPeers is how many neighbours one problem names.
const maxDriftPeers = 10

// drift reports the settings about which neighbours disagree.
func (f *finding) drift() {
	if f.Shared.Drift == nil {
		return
	}
	peers, byKey := f.Shared.Drift.Differences(), map[string]drift.Difference{}
	for d := range peers {
		byKey[fmt.Sprintf("%s/%s/%s", driftSubject(d), d.Local, d.Remote)] = d
	}
	for i, key := range slices.Sorted(maps.Keys(byKey)) {
		d, since := byKey[key], f.began(measure.AddressDrift, key, 0)
		if i == mostProblems {
			f.others(measure.AddressDrift, len(byKey)-i, since, "more settings differ between this router and its neighbours", "sluice stat config-addresses")
			return
		}
		ids := peers[d]
		others := told(ids[0])
		if len(ids) > 1 {
			others += fmt.Sprintf(" and %d more", len(ids)-1)
		}
		p := measure.Problem{
			Kind: measure.AddressDrift, Type: "router", Entity: f.Router.ID, Name: told(d.Name), Key: key, Cause: causeOf("drift", driftSubject(d)),
			Peers: ids[:min(len(ids), maxDriftPeers)], Since: since,
		}
		p.Text = driftText(d, adviseOnDrift(&p, d), f.Router.ID, others)
		f.add(p)
	}
}

// driftSubject is the same at both routers.
func driftSubject(d drift.Difference) string {
	if d.Kind == drift.Address && d.Attribute == "" {
		return d.Name
	}
	return strings.Join([]string{d.Kind, d.Name, d.Part, d.Attribute}, ":")
}

// adviseOnDrift sets the remedy, and returns the section as the text names it.
func adviseOnDrift(p *measure.Problem, d drift.Difference) (section string) {
	switch {
	case d.Kind == drift.Address && d.Name == drift.Default:
		p.Name = "defaultDistribution"
		p.Advice, p.Command = "Give all routers the same value. See this router's", "sluice manage query --type router defaultDistribution"
		return p.Name
	case d.Kind == drift.Address:
		p.Advice, p.Command = "Give all routers the same address sections. See this router's", "sluice stat config-addresses"
	case d.Kind == drift.LinkRoute:
		p.Advice = "Repeat each linkRoute on every router, without connection and containerId, or clients bypass the broker while it is down. See this router's"
		p.Command = "sluice stat linkroutes"
		return fmt.Sprintf("linkRoute %q with direction %s", p.Name, told(d.Part))
	case d.Kind == drift.Policy:
		p.Name = "policy"
		p.Advice, p.Command = "Give all interior routers the same policy section. See this router's", "sluice stat policy"
		return "the policy section"
	default:
		p.Advice, p.Command = "Give all interior routers the same vhost sections. See this router's", "sluice manage query --type vhost"
		if d.Part != "" {
			return fmt.Sprintf("group %q of vhost %q", told(d.Part), p.Name)
		}
	}
	return fmt.Sprintf("%s %q", d.Kind, p.Name)
}

func driftText(d drift.Difference, section, self, others string) string {
	switch {
	case d.Kind == drift.Address && d.Attribute == "":
		return fmt.Sprintf("%s is %s at router %s, but %s at router %s", section, d.Local, self, told(d.Remote), others)
	case d.Attribute == "" && d.Local == drift.Present:
		return fmt.Sprintf("%s exists at router %s, but not at router %s", section, self, others)
	case d.Attribute == "":
		return fmt.Sprintf("%s exists at router %s, but not at router %s", section, others, self)
	case drift.IsDigest(d.Local):
		return fmt.Sprintf("%s differs between router %s and router %s in %s", section, self, others, d.Attribute)
	}
	const unset = "not set"
	return fmt.Sprintf("%s of %s is %s at router %s, but %s at router %s", d.Attribute, section, cmp.Or(d.Local, unset), self, cmp.Or(d.Remote, unset), others)
}
