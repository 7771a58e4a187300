package guarantees

import (
	"slices"
	"strings"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// forbiddenMessages returns how many messages of senderIsDenied a router may have refused, and how many rejections
// their senders have seen.
func (m *mixed) forbiddenMessages(r *bubble.Router) (sent, rejected uint64) {
	for _, p := range m.probes {
		if at := p.sites[0]; at.router != r || at.hostname != "restricted" {
			continue
		}
		sent++
		if slices.ContainsFunc(p.ledger.messages, func(msg *message) bool { return msg.outcome == messaging.StateRejected }) {
			rejected++
		}
	}
	return sent, rejected
}

// checkRefusals wants each forbidden message in the record of its sender's router, once, and with its rule. Nothing
// else is blamed on that rule, and no fault passes for a refused login.
func (m *mixed) checkRefusals() {
	for _, r := range m.live {
		var recorded uint64
		for _, row := range r.Inside().Refusals() {
			restricted := strings.Contains(row.Rule, `vhost "restricted"`)
			switch {
			case restricted && row.Kind == measure.MessageRefusal && strings.HasSuffix(row.Address, "forbidden"):
				recorded += row.Count
			case row.Rule == "saslMechanisms" && m.disrupted(row.Last, row.Last): // a router has left during its login
			case restricted, row.Kind == measure.LoginRefusal:
				m.violation("refusal without a cause", "at %s: %+v", r.ID, row)
			}
		}
		sent, rejected := m.forbiddenMessages(r)
		if time.Since(m.start) >= 10*time.Minute { // the row may have expired
			rejected = 0
		}
		if recorded < rejected || recorded > sent {
			m.violation("record of refusals", "%s has %d forbidden messages, want %d to %d", r.ID, recorded, rejected, sent)
		}
		m.coverage["recorded refusals"] += int(recorded)
	}
}
