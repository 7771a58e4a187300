package live

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
)

// A Hoarder is a connection that has to wait because much of what its peer has sent is still
// in memory.
type Hoarder struct {
	Peer    string // its container-id, or its host
	Bytes   int64
	Address string   // where most of it waits; empty if that is not known
	For     []string // who does not take it
}

// maxHoarders is how many are named.
const maxHoarders = 3

// Hoarders counts the connections that wait for memory, and names those that have the most.
func (st *State) Hoarders() (waiting int, most []Hoarder) {
	list := st.waiting()
	slowest := sync.OnceValue(func() []string { return slowestOf(st.stalledReceivers(list)) })
	for _, c := range list[:min(len(list), maxHoarders)] {
		h := Hoarder{Peer: cmp.Or(c.name(), c.Host), Bytes: c.Driver.Conn().Holder().Held()}
		var to *forward.Address
		if k := st.fullest(c); k != nil {
			key := k.key()
			to, h.Address, h.For = st.addressOf(key), problems.AddressText(key), st.whom(k, key, (*Connection).label)
		}
		if len(h.For) == 0 && to != nil {
			h.For = slowestOf(st.stalledReceiversOf(to))
		}
		// A router's links carry many addresses, and slow filters delay all that is published.
		if len(h.For) == 0 && (to == nil || to.Publishes() || c.Role.BetweenRouters()) {
			h.For = slowest()
		}
		if len(h.For) == 0 && st.Agent != nil && c.Peer().Class() == links.Endpoint && h.Address != "" && st.Agent.Status().Usable {
			h.For = []string{"router " + st.Agent.Status().Interior}
		}
		most = append(most, h)
	}
	return len(list), most
}

// waiting are the connections that get no more memory for now, those first that have the most: those that wait for some,
// and while there is none, those that have more than half of their share.
func (st *State) waiting() (list []*Connection) {
	exhausted := st.Memory().Exhausted()
	if !exhausted && !st.Memory().Waiting() && len(st.Rationed()) == 0 {
		return nil
	}
	for _, c := range st.All() {
		if c.throttled(exhausted) {
			list = append(list, c)
		}
	}
	held := func(c *Connection) int64 { return c.Driver.Conn().Holder().Held() }
	slices.SortFunc(list, func(a, b *Connection) int { return cmp.Compare(held(b), held(a)) })
	return list
}

const (
	// little is less than any client has to go for, in bytes, unless the limit is very low.
	little = 128 << 10
	// much is the part of the limit that makes one client the cause of a shortage, whoever else there is.
	much = 100
	// leavers is the part of too many clients that go at a time.
	leavers = 64
)

// Surplus are the clients that have to go when no memory is left: the one that causes the use of the most; some of
// many stalled receivers that do so together; or if it is their number that takes the memory, the last that have come. So nobody
// can drive out who was here before.
func (st *State) Surplus() []*Connection {
	waiting := st.waiting()
	c, bytes := st.culprit(waiting)
	switch crowded, stalled := st.Memory().Crowded(), st.stalledCrowd(waiting, c, bytes); {
	case len(stalled) > 0:
		return stalled[:(len(stalled)+leavers-1)/leavers]
	case c != nil && (!crowded && bytes > little || bytes > st.Memory().Limit()/much):
		return []*Connection{c}
	case !crowded:
		return nil
	}
	clients := slices.DeleteFunc(st.All(), func(c *Connection) bool { return c.Role != config.RoleNormal })
	return clients[len(clients)-(len(clients)+leavers-1)/leavers:]
}

// fullest returns the link of a connection on which most has arrived that has not left.
func (st *State) fullest(c *Connection) *knownLink {
	st.looking.Lock()
	defer st.looking.Unlock()
	var found *knownLink
	most := int64(0)
	c.look(nil, func(*transport.Conn) {}, func(link transport.Link) {
		l, ok := link.(links.Link)
		if !ok {
			return
		}
		if s := l.Status(); s.MessageBytes > most {
			found, most = &knownLink{conn: c, link: link, in: s.In, address: s.Key}, s.MessageBytes
			if k := st.seen.links[link]; k != nil {
				*found = *k
			}
		}
	})
	return found
}

// String says who it is, and who is to blame.
func (h Hoarder) String() string {
	s := fmt.Sprintf("%s (%.1f MiB", h.Peer, float64(h.Bytes)/(1<<20))
	if h.Address != "" {
		s += fmt.Sprintf(", with messages to %q", h.Address)
	}
	switch {
	case len(h.For) == 0:
	case len(h.For) == 1 && strings.HasPrefix(strings.TrimPrefix(h.For[0], "edge "), "router "):
		s += ", for a slow receiver at or behind " + h.For[0]
	case len(h.For) == 1:
		s += ", for the slow receiver " + h.For[0]
	default:
		s += ", for the slow receivers " + strings.Join(h.For, ", ")
	}
	return s + ")"
}

// Shortage says who had to wait as of the last look, because memory was short; nothing if nobody
// had to.
func (st *State) Shortage() string {
	if s := st.shortage.Load(); s != nil {
		return *s
	}
	return ""
}

// PublicShortage is like Shortage, but names no client and no address, because probes need no login.
func (st *State) PublicShortage() string {
	if st.Shortage() == "" {
		return ""
	}
	return `the router is short of memory, so it is throttling connections; see "sluice stat problems"`
}

// LookForShortage brings Shortage up to date.
func (st *State) LookForShortage() {
	st.rationing.note(len(st.Rationed()) > 0, time.Now())
	s := st.shortageNow()
	st.shortage.Store(&s)
}

func (st *State) shortageNow() string {
	waiting, most := st.Hoarders()
	if waiting == 0 {
		return ""
	}
	names := make([]string, len(most))
	for i, h := range most {
		names[i] = h.String()
	}
	return fmt.Sprintf("the router is short of memory, so it is throttling %s. Most memory is used by %s",
		problems.Count(waiting, "connection"), strings.Join(names, ", "))
}

// Memory is where the memory of the router counts.
func (st *State) Memory() *buffers.Pool { return st.Shared.Table.Memory() }
