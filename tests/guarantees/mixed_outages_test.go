package guarantees

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// In runs with a broker, JMS clients also send through out auto-links to a further one, the depot. It comes and goes, with messages
// in flight. It answers one message of each client with delivery-failed, however often that comes, and only that send throws.

const (
	depotID       = "depot"
	depotWaypoint = "shelf"
	depotQueue    = "spool" // has no section
	poisonNumber  = 3

	// maxAutoLinkPause is how long a router may wait to attach a link that it suspects of having ended the last connection.
	maxAutoLinkPause = 30 * time.Second
)

type depot struct {
	conn    *conn
	until   time.Time // the end of its outage
	outages []*period // until all routers know that it is back
}

// excuses reports whether an outage may have cost a JMS sender its connection.
func (d *depot) excuses(l *link) bool {
	return strings.HasPrefix(l.name, "jmsSender") && slices.ContainsFunc(d.outages, func(p *period) bool { return p.overlaps(l.endedAt, l.endedAt) })
}

func addDepot(o *bubble.Options, routerID string) {
	o.Addresses = append(o.Addresses, config.Address{Prefix: depotWaypoint, EgressPhase: 1})
	if routerID == "A" {
		o.AutoLinks = append(o.AutoLinks, config.AutoLink{Address: depotWaypoint, ContainerID: depotID}, config.AutoLink{Address: depotQueue, ContainerID: depotID})
	}
}

// jmsAddresses are those that the JMS senders of the run may use.
func (m *mixed) jmsAddresses() []string {
	list := []string{depotWaypoint}
	if !m.crashes && !m.shutdowns && !m.freezes { // a new router knows of no auto-link that it cannot reach
		list = append(list, depotQueue)
	}
	if slices.Contains(m.kinds, linkRouteKind) {
		list = append(list, ledger, ledger)
	}
	return list
}

// tendDepot connects the depot unless it is in an outage.
func (m *mixed) tendDepot() {
	d := &m.recovery.depot
	at := slices.IndexFunc(m.live, func(r *bubble.Router) bool { return r.ID == m.routers[0].ID })
	if d.conn != nil && !d.conn.closing || at < 0 || time.Now().Before(d.until) {
		return
	}
	d.conn = m.dial(depotID, site{router: m.live[at]}, config.RoleRouteContainer)
	d.conn.accept = func(l *link) {
		l.onBytes = func(got delivery, payload []byte) { m.receiveAtDepot(l, got, payload) }
		l.onChange = func() {
			if l.credit() == 0 {
				l.grant(2, false)
			}
		}
	}
}

func (m *mixed) receiveAtDepot(l *link, got delivery, payload []byte) {
	r := &m.recovery
	switch {
	case l.conn.closing:
	case r.rng.IntN(16) == 0:
		pause := pick(r.rng, []time.Duration{0, 0, time.Second, 12 * time.Second})
		m.logf("the depot is away for %v", pause)
		r.depot.until = time.Now().Add(pause)
		r.depot.outages = append(r.depot.outages, &period{time.Now(), r.depot.until.Add(maxAutoLinkPause + convergence)})
		l.conn.abort()
	case bytes.HasSuffix(jmsName(payload), []byte{'/', '0' + poisonNumber}):
		l.settle(got, messaging.Modified(true, false, nil))
	default:
		r.store(payload)
		l.settle(got, messaging.Accepted)
	}
}
