package live

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/internal/subscription"
	"sluice/router/qd"
	"sluice/router/uplink"
)

// A mismatch is a receiver's expectation that the distribution of its address does not meet.
type mismatch struct {
	key, address string
	expects      string
	distribution config.Distribution // that would meet it
	wildcard     bool                // only the name suggests it, and ordinary addresses may have such names
}

// mismatchOf is called under the lock of the link's connection.
func (st *State) mismatchOf(l transport.Link) (m mismatch, found bool) {
	link, ok := l.(links.Link)
	if !ok {
		return m, false
	}
	info := link.Status().Info
	if info == nil || len(info.Capabilities) == 0 && !strings.ContainsAny(info.Key, "$*#") ||
		info.Class != links.Endpoint || info.Dynamic || !strings.HasPrefix(info.Key, "M0") {
		return m, false
	}
	a := st.addressOf(info.Key)
	if _, hidden := subscription.ParseKey(info.Key); hidden || a == nil {
		return m, false
	}
	m = mismatch{key: a.Key, address: addressText(a.Key), distribution: config.Topic}
	_, rest, shared := subscription.CutShare(m.address)
	switch {
	case shared:
		m.address, m.expects = rest, "a shared subscription"
	case slices.Contains(info.Capabilities, "shared"):
		m.expects = "a shared subscription"
	case slices.Contains(info.Capabilities, "topic") && a.Distribution != forward.Multicast:
		m.expects = "a topic"
	case slices.Contains(info.Capabilities, "queue") && a.Topic:
		m.expects, m.distribution = "a queue", config.Balanced
	case !a.Topic && subscription.IsPattern(m.address):
		m.expects, m.wildcard = "a wildcard subscription", true
	}
	return m, m.expects != ""
}

// mismatches reports one problem per address. It is called with looking held.
func (f *finding) mismatches() {
	reported := make(map[string]bool)
	for _, c := range f.pendingChanges() {
		if reported["M0"+c.name] = true; len(reported) <= mostProblems {
			f.pendingChange(c)
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(f.seen.mismatches), func(a, b *knownLink) int { return cmp.Compare(a.id, b.id) }) {
		m := f.seen.mismatches[k]
		if reported[m.key] || m.wildcard && (f.Rules == nil || !f.Rules.HasTopics()) {
			continue
		}
		if reported[m.key] = true; len(reported) > mostProblems {
			continue
		}
		client, remedy := k.conn.name(), "Add"
		if m.wildcard {
			remedy = "Use a pattern within one topic section. Or add"
		}
		f.add(measure.Problem{
			Kind: measure.WrongDistribution, Type: "router.address", Entity: m.key, Name: m.address, Key: m.key, Peers: []string{client},
			Since:   f.began(measure.WrongDistribution, m.key, 0),
			Text:    fmt.Sprintf("%s expects %s at %q, but the address has another distribution at router %s", told(client), m.expects, told(m.address), f.Router.ID),
			Advice:  fmt.Sprintf("%s an address section with pattern: %q and distribution: %v to every router, and reconnect its clients. See the present sections", remedy, told(m.address), m.distribution),
			Command: "sluice stat config-addresses",
		})
	}
	if n := len(reported) - mostProblems; n > 0 {
		f.others(measure.WrongDistribution, n, f.began(measure.WrongDistribution, "", 0),
			"other addresses at router "+f.Router.ID+" have a pending change, or not the distribution that their receivers expect", "sluice stat addresses")
	}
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
			Kind: measure.NoTopicSupport, Type: "router.node", Entity: "router.node/" + id, Name: id, Since: f.began(measure.NoTopicSupport, id, 0),
			Text:   fmt.Sprintf("router %s does not support topics, so its senders reach no wildcard or shared subscription", told(id)),
			Advice: "Upgrade it and any older routers behind it, or move their senders. See the subscriptions", Command: "sluice stat subscriptions",
		})
	}
}

// literalWildcard returns the source of a local receiver that would match name if both were topics.
// It is called with looking held.
func (f *finding) literalWildcard(name string) (pattern string) {
	for _, m := range f.seen.mismatches {
		if s := (subscription.Spec{Address: m.address}); m.wildcard && s.Matches(name) {
			pattern = max(pattern, m.address)
		}
	}
	return pattern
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
		Kind: measure.WrongDistribution, Type: "router.address", Entity: c.key, Name: c.name, Key: key, Since: f.began(measure.WrongDistribution, key, 0),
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
