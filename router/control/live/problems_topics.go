package live

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/internal/addressing/subscription"
	"sluice/router/qd"
	"sluice/router/uplink"
)

// A mismatch is a receiver's expectation that the distribution of its address does not meet.
type mismatch struct {
	key, address string
	expects      string              // empty if there is no mismatch
	distribution config.Distribution // that would meet it
	wildcard     bool                // only the name suggests it, and ordinary addresses may have such names
}

// mismatchOf is called under the lock of the link's connection.
func (st *State) mismatchOf(info *links.Info, tenant string) (m mismatch) {
	if len(info.Capabilities) == 0 && !strings.ContainsAny(info.Key, "$*#") || info.Dynamic || !strings.HasPrefix(info.Key, "M0") {
		return m
	}
	a := st.addressOf(info.Key)
	if _, hidden := subscription.ParseKey(info.Key); hidden || a == nil {
		return m
	}
	m = mismatch{key: a.Key, address: addressText(a.Key), distribution: config.Topic}
	_, rest, shared := subscription.CutShare(strings.TrimPrefix(m.address, tenant))
	switch {
	case shared:
		m.address, m.expects = tenant+rest, "a shared subscription"
	case slices.Contains(info.Capabilities, "shared"):
		m.expects = "a shared subscription"
	case slices.Contains(info.Capabilities, "topic") && a.Distribution != forward.Multicast:
		m.expects = "a topic"
	case slices.Contains(info.Capabilities, "queue") && a.Topic:
		m.expects, m.distribution = "a queue", config.Balanced
	case !a.Topic && subscription.IsPattern(m.address):
		m.expects, m.wildcard = "a wildcard subscription", true
	}
	return m
}

func (st *State) hasTopics() bool { return st.Rules != nil && st.Rules.HasTopics() }

// mismatches reports one problem per address. It is called with looking held.
func (f *finding) mismatches(suspects []*suspect) {
	reported := make(map[string]bool)
	for _, c := range f.pendingChanges() {
		if reported["M0"+c.name] = true; len(reported) <= mostProblems {
			f.pendingChange(c)
		}
	}
	for _, s := range suspects {
		m := s.mismatch
		if m.expects == "" || reported[m.key] || m.wildcard && !f.hasTopics() {
			continue
		}
		if reported[m.key] = true; len(reported) > mostProblems {
			continue
		}
		client, remedy := s.link.conn.name(), "Give"
		if m.wildcard {
			remedy = "Use a pattern within one topic section. Or give"
		}
		f.add(measure.Problem{
			Kind: measure.WrongDistribution, Type: "router.address", Entity: m.key, Name: m.address, Key: m.key, Peers: []string{client},
			Since:   f.began(measure.WrongDistribution, m.key, 0),
			Text:    fmt.Sprintf("%s expects %s at %q, but the address has another distribution at router %s", told(client), m.expects, told(m.address), f.Router.ID),
			Advice:  fmt.Sprintf("%s every router %s, and reconnect its clients. See the present sections", remedy, addressSection(m.address, m.distribution)),
			Command: "sluice stat config-addresses",
		})
	}
	if n := len(reported) - mostProblems; n > 0 {
		f.others(measure.WrongDistribution, n, f.began(measure.WrongDistribution, "", 0),
			"other addresses at router "+f.Router.ID+" have a pending change, or not the distribution that their receivers expect", "sluice stat addresses")
	}
}

// addressSection describes the configuration that gives an address or pattern a distribution. A name
// that is long, or no valid pattern, is covered by its leading words.
func addressSection(name string, d config.Distribution) string {
	attribute, caution := "pattern", ""
	if d == config.Topic {
		caution = " (it must cover no queue, since a topic discards what has no receiver)"
	}
	for text := name; text != ""; attribute = "prefix" {
		if _, err := address.ParsePattern(text); err == nil && len(text) <= maxTold && utf8.ValidString(text) {
			return fmt.Sprintf("an address section with %s: %s and distribution: %v%s", attribute, config.Quote(text), d, caution)
		}
		text = text[:max(strings.LastIndexAny(text[:min(len(text), maxTold+1)], "./"), 0)]
	}
	return fmt.Sprintf("an address section for it with distribution: %v%s", d, caution)
}

// routersWithoutTopics reports interior neighbours that do not publish to the
// subscriptions that exist. It is called with looking held.
func (f *finding) routersWithoutTopics() {
	if f.Shared.Table.Topics.Subscriptions() == 0 {
		return
	}
	old := make(map[string]bool)
	for _, c := range f.seen.connections {
		if c.Role == config.RoleInterRouter || c.Role == config.RoleEdge && f.Router.Mode == config.EdgeMode {
			c.Driver.Do(func(tc *transport.Conn) {
				if tc.Opened() && !slices.Contains(tc.Remote().OfferedCapabilities, qd.CapFilters) {
					old[tc.Remote().ContainerID] = true
				}
			})
		}
	}
	for id := range old {
		f.add(measure.Problem{
			Kind: measure.NoTopicSupport, Type: "router.node", Entity: "router.node/" + id, Name: id, Cause: causeOf("no-topics", id), Since: f.began(measure.NoTopicSupport, id, 0),
			Text:   fmt.Sprintf("router %s does not support topics, so its senders reach no wildcard or shared subscription", told(id)),
			Advice: "Upgrade it and any older routers behind it, or move their senders. See the subscriptions", Command: "sluice stat subscriptions",
		})
	}
}

// A pendingChange is an address that was in use before its rule changed, and keeps settings of the old one.
type pendingChange struct{ name, key, differences string }

// pendingChanges returns one for each name, sorted.
func (f *finding) pendingChanges() (list []pendingChange) {
	f.Shared.Table.Changes().Stale(func(a *forward.Address, name, differences string, _ bool) {
		list = append(list, pendingChange{name, a.Key, differences})
	})
	slices.SortFunc(list, func(a, b pendingChange) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.key, b.key)) })
	return slices.CompactFunc(list, func(a, b pendingChange) bool { return a.name == b.name })
}

// pendingChange names no router: all that know the address report it, and one command completes it at all.
func (f *finding) pendingChange(c pendingChange) {
	key := "M0" + c.name
	f.add(measure.Problem{
		Kind: measure.WrongDistribution, Type: "router.address", Entity: c.key, Name: c.name, Key: key, Cause: causeOf("pending", c.name), Since: f.began(measure.WrongDistribution, key, 0),
		Text:   fmt.Sprintf("address %q is in use, so its change of %s is pending", told(c.name), c.differences),
		Advice: "Its links must attach again. Once all routers have the new settings, complete all pending changes",
	})
	f.found[len(f.found)-1].Command = "sluice manage reattach"
}

// refusedTopics reports the topics and subscriptions that an edge router cannot extend over its uplink.
// Their clients notice nothing. It is called with looking held.
func (f *finding) refusedTopics() {
	if f.Agent == nil {
		return
	}
	n := 0
	for _, r := range f.Agent.Refusals() {
		name := addressText(r.Key)
		if spec, hidden := subscription.ParseKey(r.Key); hidden {
			name = spec.Source()
		} else if a := f.addressOf(r.Key); a == nil || !a.Topic {
			continue
		}
		if n++; n > mostProblems {
			continue
		}
		effect, attribute := "get no messages from", "sources"
		if r.Direction == uplink.Out {
			effect, attribute = "reach no receivers at", "targets"
		}
		key := attribute + "/" + r.Key
		f.add(measure.Problem{
			Kind: measure.RefusedTopic, Critical: true, Type: "router.address", Entity: r.Key, Name: name, Key: key, Since: f.began(measure.RefusedTopic, key, 0),
			Text:    fmt.Sprintf("clients of %q at edge router %s %s other routers, because the interior router refuses the link: %s", told(name), f.Router.ID, effect, r.Reason),
			Advice:  "Check the " + attribute + " and limits of the edge router's user group at the interior routers; the link is retried within a minute. See the attempts",
			Command: "sluice stat log edge:",
		})
	}
	if n > mostProblems {
		f.others(measure.RefusedTopic, n-mostProblems, f.began(measure.RefusedTopic, "", 0), "other topic links of edge router "+f.Router.ID+" are refused", "sluice stat log edge:")
	}
}
