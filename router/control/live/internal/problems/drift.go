package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sluice/router/control/measure"
	"sluice/router/peer/drift"
)

// driftedSettings finds the settings about which neighbours disagree.
func driftedSettings(s *Snapshot) (list []finding) {
	for d, routers := range s.Drift {
		key := fmt.Sprintf("%s/%s/%s", driftSubject(d), d.Local, d.Remote)
		list = append(list, finding{key: key, describe: func() measure.Problem { return s.drifted(d, routers) }})
	}
	return slices.CompactFunc(sortedByKey(list), func(a, b finding) bool { return a.key == b.key })
}

func (s *Snapshot) drifted(d drift.Difference, routers []string) measure.Problem {
	others := Short(routers[0])
	if len(routers) > 1 {
		others += fmt.Sprintf(" and %d more", len(routers)-1)
	}
	name := Short(d.Name)
	section := fmt.Sprintf("%s %q", d.Kind, name)
	var advice, command string
	switch {
	case d.Kind == drift.Address && d.Name == drift.Default:
		name = "defaultDistribution"
		section = "defaultDistribution"
		advice = "Give all routers the same value"
		command = "sluice manage query --type router defaultDistribution"
	case d.Kind == drift.Address:
		advice = "Give all routers the same address sections"
		command = seeSections
	case d.Kind == drift.LinkRoute:
		section = fmt.Sprintf("linkRoute %q with direction %s", name, Short(d.Part))
		advice = "Repeat each linkRoute on every router, without connection and containerId, " +
			"or clients bypass the broker while it is down"
		command = "sluice stat linkroutes"
	case d.Kind == drift.Policy:
		name = "policy"
		section = "the policy section"
		advice = "Give all interior routers the same policy section"
		command = "sluice stat policy"
	default:
		advice = "Give all interior routers the same vhost sections"
		command = "sluice manage query --type vhost"
		if d.Part != "" {
			section = fmt.Sprintf("group %q of vhost %q", Short(d.Part), name)
		}
	}
	if d.Tenant != "" && d.Name != drift.Default {
		section += fmt.Sprintf(" of tenant %q", Short(strings.TrimSuffix(d.Tenant, "/")))
		advice = fmt.Sprintf("Give the edge router the sections of its tenant, without the prefix %q", Short(d.Tenant))
	}
	return measure.Problem{
		Type: "router", Entity: s.ID, Name: name, Cause: causeOf("drift", driftSubject(d)),
		Peers: routers[:min(len(routers), maxRouters)],
		Text:  driftText(d, section, s.ID, others), Advice: advice + ". See this router's", Command: s.here(command),
	}
}

// driftSubject names the setting that differs. Both routers get the same name, so that their problems have the same cause.
func driftSubject(d drift.Difference) string {
	if d.Kind == drift.Address && d.Attribute == "" {
		return d.Tenant + d.Name
	}
	return strings.Join([]string{d.Kind, d.Tenant + d.Name, d.Part, d.Attribute}, ":")
}

func driftText(d drift.Difference, section, self, others string) string {
	switch {
	case d.Kind == drift.Address && d.Attribute == "":
		return fmt.Sprintf("%s is %s at router %s, but %s at router %s", section, d.Local, self, Short(d.Remote), others)
	case d.Attribute == "" && d.Local == drift.Present:
		return fmt.Sprintf("%s exists at router %s, but not at router %s", section, self, others)
	case d.Attribute == "":
		return fmt.Sprintf("%s exists at router %s, but not at router %s", section, others, self)
	case drift.IsDigest(d.Local) || drift.IsDigest(d.Remote):
		return fmt.Sprintf("%s differs between router %s and router %s in %s", section, self, others, d.Attribute)
	}
	const unset = "not set"
	return fmt.Sprintf("%s of %s is %s at router %s, but %s at router %s",
		d.Attribute, section, cmp.Or(d.Local, unset), self, cmp.Or(d.Remote, unset), others)
}
