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
)

// A mismatch is a receiver's expectation that the distribution of its address does not meet.
type mismatch struct {
	key, address string
	expects      string
	distribution config.Distribution // that would meet it
}

// mismatchOf is called under the lock of the link's connection.
func (st *State) mismatchOf(l transport.Link) (m mismatch, found bool) {
	link, ok := l.(links.Link)
	if !ok {
		return m, false
	}
	info := link.Status().Info
	if info == nil || len(info.Capabilities) == 0 && !strings.Contains(info.Key, "$share/") ||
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
	}
	return m, m.expects != ""
}

// mismatches reports one problem per address. It is called with looking held.
func (f *finding) mismatches() {
	reported := make(map[string]bool)
	for _, k := range slices.SortedFunc(maps.Keys(f.seen.mismatches), func(a, b *knownLink) int { return cmp.Compare(a.id, b.id) }) {
		m := f.seen.mismatches[k]
		if reported[m.key] {
			continue
		}
		if reported[m.key] = true; len(reported) > mostProblems {
			continue
		}
		client := k.conn.name()
		f.add(measure.Problem{
			Kind: measure.WrongDistribution, Type: "router.address", Entity: m.key, Name: m.address, Key: m.key, Peers: []string{client},
			Since:   f.began(measure.WrongDistribution, m.key, 0),
			Text:    fmt.Sprintf("%s expects %s at %q, but the address has another distribution at router %s", told(client), m.expects, told(m.address), f.Router.ID),
			Advice:  fmt.Sprintf("Add an address section with pattern: %q and distribution: %v to every router, and reconnect its clients. See the present sections", told(m.address), m.distribution),
			Command: "sluice stat config-addresses",
		})
	}
	if n := len(reported) - mostProblems; n > 0 {
		f.others(measure.WrongDistribution, n, f.began(measure.WrongDistribution, "", 0),
			"other addresses at router "+f.Router.ID+" do not have the distribution that their receivers expect", "sluice stat addresses")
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
