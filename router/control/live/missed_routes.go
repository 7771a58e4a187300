package live

import (
	"strings"
	"sync/atomic"
	"time"

	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/broker/routes"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
)

// Artemis calls one queue of an address ADDRESS::QUEUE. To a link route that name is one word, so its receivers miss the route
// for ADDRESS. This file finds such receivers.

const (
	// An edge router does not know the mesh's routes for receivers, and asks its interior router. The attaches of clients wait
	// for answers on the same link, so a survey asks about at most maxLookups addresses of up to maxLookupBytes, and an answer is
	// used for lookupAge.
	maxLookups     = 100
	maxLookupBytes = 1000
	lookupAge      = time.Minute
)

// A routeLookup holds the interior router's answers about one address.
type routeLookup struct {
	asked  time.Time      // guarded by State.looking
	routed [2]atomic.Bool // by routes.Direction
}

// routeSections has the patterns of all known link routes, by routes.Direction, each with this router's sections that lead to
// a broker.
type routeSections [2]address.Tree[[]config.LinkRoute]

func (st *State) routeSections() *routeSections {
	trees := new(routeSections)
	for _, key := range st.Shared.Routes.Keys() {
		if d, pattern, ok := routes.ParseKey(key); ok {
			trees[d].Insert(pattern, nil)
		}
	}
	if st.Rules == nil {
		return trees
	}
	for _, r := range st.Rules.RouteSections() {
		tree := &trees[routes.In]
		if r.Direction == routes.Out.String() {
			tree = &trees[routes.Out]
		}
		if r.Connection != "" || r.ContainerID != "" {
			sections, _ := tree.Get(r.Match)
			tree.Insert(r.Match, append(sections, r))
		}
	}
	return trees
}

// missedRoute returns the link route that a receiver of ADDRESS::QUEUE probably meant, or nil. A sender or a message shows that
// the name is used as an ordinary address. It is called with State.looking held.
func (v *survey) missedRoute(k *knownLink, s *problems.Suspect) *problems.MissedRoute {
	if !strings.Contains(s.Written, "::") || s.Served {
		return nil
	}
	if a := v.addressOf(s.Key); a == nil || a.Senders() > 0 || a.Stats.Ingress.Load() > 0 {
		return nil
	}
	name, _, _ := strings.Cut(problems.AddressText(s.Key), "::")
	for _, d := range [...]routes.Direction{routes.Out, routes.In} {
		if sections, known := v.routes()[d].Match(name); known {
			return &problems.MissedRoute{Address: name, Sections: sections}
		}
	}
	if v.routedBeyond(k, name) {
		return &problems.MissedRoute{Address: name}
	}
	return nil
}

// routedBeyond reports whether the interior router of this edge router has said that name has a link route. It asks again if
// that is due, and a later survey sees the answer.
func (v *survey) routedBeyond(k *knownLink, name string) bool {
	beyond := v.Shared.Routes.Beyond
	if beyond == nil || len(name) > maxLookupBytes {
		return false
	}
	if k.lookup == nil {
		k.lookup = new(routeLookup)
	}
	l := k.lookup
	if v.lookups < maxLookups && v.s.Now.Sub(l.asked) >= lookupAge {
		v.lookups++
		for d := range l.routed {
			answer := func(_ *transport.Conn, routed bool) { l.routed[d].Store(routed) }
			if beyond.Ask(k.conn.Driver.Conn(), name, routes.Direction(d) == routes.In, answer) {
				l.asked = v.s.Now
			}
		}
	}
	return l.routed[routes.In].Load() || l.routed[routes.Out].Load()
}
