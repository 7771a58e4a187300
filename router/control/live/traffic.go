package live

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/forward"
	"sluice/router/internal/subscription"
	"sluice/router/internal/traffic"
)

// unlinkedTopics is the row for anonymous senders' topics, of which a router keeps no state.
const unlinkedTopics = "M0(other topics)"

// Traffic returns the addresses that clients and brokers use at this router, by name.
func (st *State) Traffic() []traffic.Address {
	closed := &st.Shared.Table.Closed
	retained := closed.All() // first, so that what closes meanwhile is not counted twice
	t := trafficTable{rows: make(map[string]*traffic.Address), dynamic: make(map[string]string)}
	for _, c := range st.All() {
		if c.Peer().Class() == links.Endpoint {
			t.addConnection(c)
		}
	}
	st.Shared.Table.All(t.addAddress)
	t.row(unlinkedTopics).Add(st.Shared.Table.Topics.Unlinked().Traffic())
	st.addUnsettled(&t)
	for key := range retained {
		if t.rows[t.name(key)] != nil {
			closed.Keep(key)
		}
	}
	for key, counts := range retained {
		t.row(key).Add(counts)
	}
	list := make([]traffic.Address, 0, len(t.rows))
	for name, row := range t.rows {
		if name != "" && *row != (traffic.Address{Name: name, Distribution: row.Distribution}) {
			list = append(list, *row)
		}
	}
	slices.SortFunc(list, func(a, b traffic.Address) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

type trafficTable struct {
	rows    map[string]*traffic.Address // by name; "" absorbs what is not reported
	dynamic map[string]string           // names of clients' reply addresses, by key
	scratch []transport.Link
}

// publicName is the name that clients know a mobile address by; empty for the routers' own addresses.
func publicName(key string) string {
	if spec, hidden := subscription.ParseKey(key); hidden {
		return spec.Source()
	}
	a, _ := address.ParseKey(key)
	if a.Class != address.Mobile || a.Text == address.Management || strings.HasPrefix(a.Text, "_$") {
		return ""
	}
	return a.Text
}

func (t *trafficTable) name(key string) string { return cmp.Or(publicName(key), t.dynamic[key]) }

func (t *trafficTable) row(key string) *traffic.Address {
	name := t.name(key)
	row := t.rows[name]
	if row == nil {
		row = &traffic.Address{Name: name}
		t.rows[name] = row
	}
	return row
}

func (t *trafficTable) addConnection(c *Connection) {
	var replies []links.Info
	manages := false
	_, t.scratch = c.look(t.scratch, func(*transport.Conn) {}, func(l transport.Link) {
		link, ok := l.(links.Link)
		if !ok {
			return
		}
		status := link.Status()
		broker := status.Onward
		if described, ok := l.(interface{ Info() links.Info }); ok {
			info := described.Info()
			broker = c.Role == config.RoleRouteContainer || info.Waypoint
			if publicName(status.Key) == "" {
				manages = manages || strings.HasSuffix(info.Address, address.Management)
				if info.Dynamic && !status.In {
					replies = append(replies, info)
				}
				return
			}
		}
		addLink(t.row(status.Key), &status, broker)
	})
	if manages { // its replies come from the router
		return
	}
	for _, info := range replies {
		t.dynamic[info.Key] = info.Address
		row := t.row(info.Key)
		row.Dynamic = true
		row.Receivers++
	}
}

func addLink(row *traffic.Address, l *links.Status, broker bool) {
	party, senders, receivers := traffic.Client, &row.Senders, &row.Receivers
	if broker {
		party, senders, receivers = traffic.Broker, &row.BrokerSenders, &row.BrokerReceivers
	}
	var counts traffic.Counts
	if l.In {
		*senders++
		counts = party.Counts(l.Counters.Deliveries, 0)
	} else {
		*receivers++
		counts = party.Counts(0, l.Counters.Deliveries)
	}
	if l.Routed() { // no address counts these
		row.Routed = true
		row.Add(counts)
	}
}

func (t *trafficTable) addAddress(a *forward.Address) {
	row, view, counts := t.row(a.Key), a.View(), a.Traffic()
	if row.Dynamic { // a reply has no address at its sender's router
		counts = traffic.Client.Counts(counts.ToClients, counts.ToClients)
	}
	row.Add(counts)
	row.Distribution = view.Distribution.String()
	if a.Publishes() || strings.HasPrefix(a.Key, "M0"+subscription.Prefix) {
		row.Distribution = "topic"
	}
	row.Waiting += view.Waiting
	row.Full = row.Full || view.Gate == links.GateFull
}

// addUnsettled adds what receivers hold, and those that Problems reports as stuck.
func (st *State) addUnsettled(t *trafficTable) {
	st.looking.Lock()
	defer st.looking.Unlock()
	now := time.Now()
	if now.Sub(st.seen.looked) >= fresh {
		st.look(now)
	}
	for _, k := range st.seen.active {
		if k.in || k.conn.Peer().Class() != links.Endpoint {
			continue
		}
		row := t.row(k.address)
		row.Unsettled += k.tally.Deliveries
		if stuck, _, _ := k.stuck(time.Duration(st.stuck.age.Load()), now); stuck {
			row.StuckReceivers++
		}
	}
}
