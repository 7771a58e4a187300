package web

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"sluice/router/control/measure"
)

// other is what stands for all that are not shown.
const other = "other"

// maxLabel is the most bytes of a name that are shown: peers choose them.
const maxLabel = 128

// label makes a label of a name.
func label(name string) string {
	if !utf8.ValidString(name) { // which is much faster than ToValidUTF8
		name = strings.ToValidUTF8(name, "\uFFFD")
	}
	return measure.Cut(name, maxLabel)
}

var (
	descAddressDel     = gauge("address_deliveries_total", "Messages received (in) and delivered (out).", "address", "direction")
	descAddressDrop    = gauge("address_dropped_total", "Messages dropped.", "address")
	descAddressWaiting = gauge("address_waiting", "Messages awaiting receiver credit.", "address")
	descAddressBytes   = gauge("address_waiting_bytes", "Bytes awaiting receiver credit.", "address")
	descAddressGate    = gauge("address_gate", "Sender credit state. 0: granted. 1: withheld by backpressure. 2: no receiver.", "address")
	descAddressIn      = gauge("address_consumers", "Local receivers.", "address")
	descAddressOut     = gauge("address_producers", "Local senders.", "address")
	descAddressHops    = gauge("address_next_hops", "Neighbours that lead to remote receivers.", "address")
	descAddressCredit  = gauge("address_credit", "Available credit of local receivers.", "address")
	descAddressOpen    = gauge("address_outstanding", "Messages delivered but unsettled.", "address")

	peerLabels      = []string{"container", "user", "role"}
	descPeerOpen    = gauge("connection_open", "Open connections per client.", peerLabels...)
	descPeerLinks   = gauge("connection_links", "Attached links per client.", peerLabels...)
	descPeerBlocked = gauge("connection_blocked", "Connections whose socket send buffer is full.", peerLabels...)
	descPeerLimited = gauge("connection_rate_limited_links", "Links that wait because their user has reached maxMessagesPerSecond.", peerLabels...)
	descPeerOut     = gauge("connection_outgoing_bytes", "Bytes queued for a client.", peerLabels...)
	descPeerBytes   = gauge("connection_bytes_total", "Bytes received from a client (in), and sent to it (out).", append(peerLabels[:3:3], "direction")...)
	descPeerDel     = gauge("connection_deliveries_total", "Messages received from a client (in), and sent to it (out).", append(peerLabels[:3:3], "direction")...)

	descClassLinks = gauge("class_links", "Links by class: endpoint (clients), router-data or edge.", "class", "direction")
	descClassDel   = gauge("class_deliveries_total", "Messages received (in) and sent (out), by link class.", "class", "direction")
	descClassBytes = gauge("class_bytes_total", "Message bytes received (in) and sent (out), by link class.", "class", "direction")

	descFolded = gauge("series_folded", "Addresses, clients or subscriptions aggregated as \"other\".", "by")
)

// addresses reports the busiest addresses.
func (c *collection) addresses(list []measure.Address, totals []uint64, f *folder, now time.Time) {
	shown, rest, folded := f.fold(len(list), func(i int, r *Row) {
		a := &list[i]
		r.Labels = append(r.Labels, label(a.Name))
		r.Counters = append(r.Counters, a.In, a.Out, a.Dropped)
		r.Gauges = append(r.Gauges, float64(a.Waiting), float64(a.WaitingBytes), float64(a.Consumers), float64(a.Producers), float64(a.NextHops),
			float64(a.Credit), float64(a.Outstanding), float64(a.Gate))
		r.Activity = a.In + a.Out
		r.Folded = a.Temporary || a.Name == other
		r.unattended = a.Waiting > 0 && a.Consumers+a.NextHops == 0
	}, totals, now)
	report := func(r *Row, name string) {
		c.count(descAddressDel, r.Counters[0], name, "in")
		c.count(descAddressDel, r.Counters[1], name, "out")
		c.count(descAddressDrop, r.Counters[2], name)
		for i, d := range []*prometheus.Desc{descAddressWaiting, descAddressBytes, descAddressIn, descAddressOut, descAddressHops, descAddressCredit, descAddressOpen} {
			if r.Gauges != nil {
				c.gauge(d, r.Gauges[i], name)
			}
		}
	}
	for i := range shown {
		report(&shown[i], shown[i].Labels[0])
		c.gauge(descAddressGate, shown[i].Gauges[7], shown[i].Labels[0])
	}
	if folded > 0 || sum(rest.Counters) > 0 {
		report(&rest, other)
	}
	c.gauge(descFolded, float64(folded), "address")
}

// peers reports the busiest peers.
func (c *collection) peers(list []measure.Peer, all measure.Peer, f *folder, now time.Time) {
	shown, rest, folded := f.fold(len(list), func(i int, r *Row) {
		p := &list[i]
		r.Labels = append(r.Labels, label(p.Container), label(p.User), p.Role)
		r.Counters = append(r.Counters, p.BytesIn, p.BytesOut, p.DeliveriesIn, p.DeliveriesOut)
		r.Gauges = append(r.Gauges, float64(p.Open), float64(p.Links), float64(p.Blocked), float64(p.OutgoingBytes), float64(p.RateLimited))
		r.Activity = p.BytesIn + p.BytesOut
	}, []uint64{all.BytesIn, all.BytesOut, all.DeliveriesIn, all.DeliveriesOut}, now)
	report := func(r *Row, container, user, role string) {
		for i, d := range []*prometheus.Desc{descPeerOpen, descPeerLinks, descPeerBlocked, descPeerOut, descPeerLimited} {
			if r.Gauges != nil {
				c.gauge(d, r.Gauges[i], container, user, role)
			}
		}
		c.count(descPeerBytes, r.Counters[0], container, user, role, "in")
		c.count(descPeerBytes, r.Counters[1], container, user, role, "out")
		c.count(descPeerDel, r.Counters[2], container, user, role, "in")
		c.count(descPeerDel, r.Counters[3], container, user, role, "out")
	}
	for i := range shown {
		l := shown[i].Labels
		report(&shown[i], l[0], l[1], l[2])
	}
	if folded > 0 || sum(rest.Counters) > 0 {
		report(&rest, other, "", "") // no connection is without a role
	}
	c.gauge(descFolded, float64(folded), "connection")
}

// classes reports the classes of links.
func (c *collection) classes(list []measure.Class) {
	for i := range list {
		k := &list[i]
		c.gauge(descClassLinks, float64(k.LinksIn), k.Name, "in")
		c.gauge(descClassLinks, float64(k.LinksOut), k.Name, "out")
		c.count(descClassDel, k.In.Deliveries, k.Name, "in")
		c.count(descClassDel, k.Out.Deliveries, k.Name, "out")
		c.count(descClassBytes, k.In.Bytes, k.Name, "in")
		c.count(descClassBytes, k.Out.Bytes, k.Name, "out")
	}
}

func sum(list []uint64) (n uint64) {
	for _, v := range list {
		n += v
	}
	return n
}
