package problems

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/address"
	"sluice/router/control/measure"
	"sluice/router/control/mesh/omitted"
	"sluice/router/forward/quota"
)

// addressLimits finds the addresses and filter summaries that wait for room in the routing tables. It also finds the
// router-wide quotas because of which links are refused, either here or at this edge router's interior router.
func addressLimits(s *Snapshot) (list []finding) {
	for _, g := range s.Omitted {
		list = append(list, s.aboutRouter(omittedProblem(s.ID, g))...)
	}
	addShortage := func(c quota.Culprit, p measure.Problem) {
		p.Advice += ". See the connections"
		p.Command = "sluice stat connections"
		if c.Links > 0 {
			p.Peers = []string{c.Container}
		}
		list = append(list, s.aboutRouter(p)...)
	}
	for _, short := range s.Shortages {
		remedy := short.Total.Remedy()
		addShortage(short.Culprit, measure.Problem{
			Key: fmt.Sprint("total/", short.Total),
			Text: fmt.Sprintf("router %s is near its limit of %s, and has refused its heaviest users %s. %s",
				s.ID, short.Total.Describe(short.Limit), Count(short.Refused, "link"), culpritText(short)),
			Advice: strings.ToUpper(remedy[:1]) + remedy[1:],
		})
	}
	if up := s.UplinkShortage; up.Links > 0 {
		text := fmt.Sprintf("the interior router has no room for %s of edge router %s, "+
			"so their addresses work only at the edge router until there is room. The interior router reports: %s", Count(up.Links, "link"), s.ID, up.Reason)
		if c := up.Culprit; c.Links > 0 {
			text += fmt.Sprintf(". The heaviest client is %s, with %s", ownerText(c.Owner), Count(c.Links, "link"))
		}
		addShortage(up.Culprit, measure.Problem{Key: "uplink", Critical: true, Text: text, Advice: "Close unused links"})
	}
	return list
}

// omitsAddresses reports whether this router may not know some receivers at other routers.
func (s *Snapshot) omitsAddresses() bool {
	return slices.ContainsFunc(s.Omitted, func(g omitted.Group) bool {
		return g.Kind == omitted.RemoteAddresses || g.Kind == omitted.RoutingMessages
	})
}

func omittedProblem(router string, g omitted.Group) measure.Problem {
	p := measure.Problem{
		Key:    strings.Join([]string{string(g.Kind), g.Router, g.Limit}, "/"),
		Advice: "Use fewer or shorter selectors. See the subscriptions", Command: seeSubscriptions,
	}
	addresses := Count(g.Count, "address")
	effect := ""
	switch g.Kind {
	case omitted.LocalAddresses:
		effect = fmt.Sprintf("other routers cannot send to %s here, such as %s", addresses, keyText(g.Oldest))
		p.Explains = []string{noReceiversCause(AddressText(g.Oldest))}
		p.Critical = true
		p.Command = seeAddresses
		p.Advice = "Close unused receivers, or move clients or edge routers to another interior router. See the addresses"
	case omitted.RemoteAddresses:
		effect = fmt.Sprintf("it cannot send to %s at router %s", addresses, Short(g.Router))
		p.Peers = []string{g.Router}
		p.Critical = true
		p.Command = seeAddresses
		p.Advice = "Close unused receivers anywhere in the mesh, or use dynamic addresses for replies. See the addresses"
		if g.Memory {
			p.Advice = "Raise this router's memoryLimit, or close unused receivers at that router. See the addresses"
		}
	case omitted.RoutingMessages:
		effect = fmt.Sprintf("it has dropped %s of addresses from the routing protocol, so addresses become known late", Count(g.Count, "list"))
		if g.Router != "" {
			effect += "; the last was from or for router " + Short(g.Router)
			p.Peers = []string{g.Router}
		}
		p.Key = string(g.Kind)
		p.Advice = "If this goes on, raise this router's memoryLimit, or use fewer or shorter addresses. See the memory"
		p.Command = "sluice stat memory"
	case omitted.LocalSummaries:
		effect = fmt.Sprintf("other routers send every message of %s, whatever the filters here", addresses)
	case omitted.RemoteSummaries:
		effect = fmt.Sprintf("it sends every message of %s, whatever the filters at other routers", addresses)
	}
	p.Text = fmt.Sprintf("router %s has reached its limit of %s, so %s", router, g.Limit, effect)
	return p
}

// keyText returns the words for an announced address key in a problem's text.
func keyText(key string) string {
	if name, ok := address.ParseKey(key); ok && name.Class == address.Edge {
		return "edge router " + Short(name.Text)
	}
	return fmt.Sprintf("%q", Short(AddressText(key)))
}

func culpritText(s quota.Shortage) string {
	c := s.Culprit
	if c.Links == 0 {
		return "No connection at this router counts towards that limit"
	}
	text := fmt.Sprintf("The heaviest here is %s, with %s", ownerText(c.Owner), s.Total.Amount(c.Held))
	if c.UserHeld > c.Held {
		text += fmt.Sprintf("; its user has %s on %s", s.Total.Amount(c.UserHeld), Count(c.Connections, "connection"))
	}
	return text
}

func ownerText(o quota.Owner) string {
	text := fmt.Sprintf("%q (user %q", Short(o.Container), Short(o.User))
	if o.Tenant != "" {
		text += fmt.Sprintf(", tenant %q", Short(strings.TrimSuffix(o.Tenant, "/")))
	}
	if o.Edge {
		text = "edge router " + text
	}
	return text + ")"
}
