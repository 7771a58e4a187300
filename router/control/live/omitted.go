package live

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/address"
	"sluice/router/control/internal/omitted"
	"sluice/router/control/measure"
)

// omitted reports the addresses and filter summaries that wait for room in the routing tables. It is called with looking held.
func (f *finding) omitted() {
	if f.Network == nil {
		return
	}
	for _, g := range f.Network.Status().Omitted {
		p := omittedProblem(f.Router.ID, g)
		p.Since = f.began(p.Kind, p.Key, 0)
		f.add(p)
	}
}

// omitsAddresses reports whether this router may not know some receivers at other routers.
func (st *State) omitsAddresses() bool {
	return st.Network != nil && slices.ContainsFunc(st.Network.Status().Omitted, func(g omitted.Group) bool {
		return g.Kind == omitted.RemoteAddresses || g.Kind == omitted.RoutingMessages
	})
}

func omittedProblem(router string, g omitted.Group) measure.Problem {
	p := measure.Problem{
		Kind: measure.AddressLimit, Type: "router", Entity: router, Name: router, Key: strings.Join([]string{string(g.Kind), g.Router, g.Limit}, "/"),
		Advice: "Use fewer or shorter selectors. See the subscriptions", Command: "sluice stat subscriptions",
	}
	addresses, effect := number(g.Count, "address"), ""
	switch g.Kind {
	case omitted.LocalAddresses:
		effect = fmt.Sprintf("other routers cannot send to %s here, such as %s", addresses, keyText(g.Oldest))
		p.Explains = []string{causeOf("no-receivers", addressText(g.Oldest))}
		p.Critical, p.Advice, p.Command = true, "Close unused receivers, or move clients or edge routers to another interior router. See the addresses", "sluice stat addresses"
	case omitted.RemoteAddresses:
		effect, p.Peers = fmt.Sprintf("it cannot send to %s at router %s", addresses, told(g.Router)), []string{g.Router}
		p.Critical, p.Advice, p.Command = true, "Close unused receivers anywhere in the mesh, or use dynamic addresses for replies. See the addresses", "sluice stat addresses"
		if g.Memory {
			p.Advice = "Raise this router's memoryLimit, or close unused receivers at that router. See the addresses"
		}
	case omitted.RoutingMessages:
		effect = fmt.Sprintf("it has dropped %s, and addresses become known late", number(g.Count, "list"))
		if g.Router != "" {
			effect, p.Peers = effect+"; the last was from or for router "+told(g.Router), []string{g.Router}
		}
		p.Key = string(g.Kind)
		p.Advice, p.Command = "If this goes on, raise this router's memoryLimit, or use fewer or shorter addresses. See the memory", "sluice stat memory"
	case omitted.LocalSummaries:
		effect = fmt.Sprintf("other routers send every message of %s, whatever the filters here", addresses)
	case omitted.RemoteSummaries:
		effect = fmt.Sprintf("it sends every message of %s, whatever the filters at other routers", addresses)
	}
	p.Text = fmt.Sprintf("router %s has reached its limit of %s, so %s", router, g.Limit, effect)
	return p
}

// keyText names an announced key in a sentence.
func keyText(key string) string {
	if name, ok := address.ParseKey(key); ok && name.Class == address.Edge {
		return "edge router " + told(name.Text)
	}
	return fmt.Sprintf("%q", told(addressText(key)))
}
