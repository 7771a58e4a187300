package guarantees

import (
	"slices"
	"strings"
	"time"

	"sluice/amqp/messaging"
	"sluice/links"
)

// eachBalance calls f for each address at each router.
func (m *mixed) eachBalance(f func(router, address string, c links.BalanceCounts)) {
	for _, r := range m.live {
		r.Inside().Shared.Table.Ledger.Each(func(address string, c links.BalanceCounts, _ *links.Failure) { f(r.ID, address, c) })
	}
}

// checkBalance wants no message to have ended twice, or without having come in.
func (m *mixed) checkBalance() {
	m.eachBalance(func(router, address string, c links.BalanceCounts) {
		if c.UnderWay() < 0 || c.Messages.UnderWay() < 0 {
			m.violation("negative balance", "%s at %s: %+v", address, router, c)
		}
	})
}

// checkBalanceAtRest wants every message to have ended once all clients have gone.
func (m *mixed) checkBalanceAtRest() {
	m.eachBalance(func(router, address string, c links.BalanceCounts) {
		if c.UnderWay() != 0 || c.Messages.UnderWay() != 0 {
			m.violation("open balance", "%s at %s has %d under way: %+v", address, router, c.UnderWay(), c)
		}
	})
}

// A clientBalance is what the clients know of the messages of one kind.
type clientBalance struct {
	begun, complete uint64
	heard           map[messaging.StateKind]uint64 // by senders
	unheard         uint64                         // messages without an outcome
	receipts        uint64
	accepted        uint64 // receipts that came settled, or that the receiver has accepted
}

func (m *mixed) clientBalance(k *kind) clientBalance {
	c := clientBalance{heard: map[messaging.StateKind]uint64{}}
	for _, msg := range m.messages {
		if msg.kind != k {
			continue
		}
		c.begun++
		if msg.complete && !msg.aborted {
			c.complete++
		}
		if msg.hasOutcome && !msg.aborted {
			c.heard[msg.outcome]++
		} else {
			c.unheard++
		}
		c.receipts += uint64(len(msg.receivers))
		c.accepted += uint64(len(msg.settledFor))
		for _, v := range msg.verdicts {
			if v.outcome == messaging.StateAccepted {
				c.accepted++
			}
		}
	}
	return c
}

// meshBalance sums the addresses of a kind over all routers.
func (m *mixed) meshBalance(k *kind) (sum links.BalanceCounts) {
	m.eachBalance(func(_, address string, c links.BalanceCounts) {
		if slices.Contains(k.targets, address) || slices.ContainsFunc(k.sources, func(s source) bool { return s.address == address }) {
			sum.Add(c)
		}
	})
	return sum
}

// checkBalanceAgainstClients compares the two after a run without faults.
func (m *mixed) checkBalanceAgainstClients() {
	mayHaveExpired := time.Since(m.start) >= time.Minute
	if len(m.outages) > 0 || m.kills || mayHaveExpired {
		return
	}
	for _, k := range m.kinds {
		unlinkedTopics := k == topicKind || k == wildcardKind
		if k.settler == byBroker || k == exchangeKind || k == replyKind || unlinkedTopics && m.hadAnonymousProducer() {
			continue // the clients do not see all that counts under these names
		}
		m.coverage["balances compared with the clients"]++
		m.compareBalances(k, m.meshBalance(k), m.clientBalance(k))
	}
}

// discardedDownstream counts what no selector wanted at routers that may have got it pre-settled from another.
func (m *mixed) discardedDownstream(k *kind) (n uint64) {
	m.eachBalance(func(router, address string, c links.BalanceCounts) {
		fromAnother := func(msg *message) bool {
			return msg.kind == k && msg.target == address && msg.sender.presettled && msg.sender.conn.router.ID != router
		}
		if slices.ContainsFunc(m.messages, fromAnother) {
			n += c.Ended[links.FateDiscarded]
		}
	})
	return n
}

func (m *mixed) hadAnonymousProducer() bool {
	return slices.ContainsFunc(m.producers, func(p *producer) bool { return p.to == nil })
}

func (m *mixed) compareBalances(k *kind, got links.BalanceCounts, want clientBalance) {
	within := func(what string, n, least, most uint64) {
		if n < least || n > most {
			m.violation("wrong balance", "%s: %d %s, want %d to %d; routers %+v, clients %+v", k.name, n, what, least, most, got, want)
		}
	}
	delivered := got.Ended[links.FateAccepted] + got.Ended[links.FatePresettled]
	if m.hadUnsettledTimeout || m.patience && k.fansOut() { // a receiver may still accept what its router has given up
		want.accepted -= min(want.accepted, got.Ended[links.FateModified]+got.Ended[links.FateDropped])
	}
	if m.presettled && k.fansOut() && strings.Contains(m.topology, "U") { // package traffic: "Loss at a later router"
		want.receipts += got.Ended[links.FateExpired] + got.Ended[links.FateDropped] + m.discardedDownstream(k)
	}
	if !m.departures { // a receiver that leaves does not read all that it was sent
		within("delivered", delivered, want.accepted, want.receipts)
	}
	within("messages", got.Messages.Received-got.Messages.LostCopies, want.complete, want.begun)
	if k.fansOut() {
		within("received", got.Received, want.complete, want.begun*uint64(len(m.consumers)+len(m.routers)))
		return
	}
	within("received", got.Received, want.complete, want.begun)
	for outcome, n := range map[messaging.StateKind]uint64{
		messaging.StateAccepted: got.Ended[links.FateAccepted],
		messaging.StateRejected: got.Ended[links.FateRejected],
		messaging.StateReleased: got.Ended[links.FateReleased],
		messaging.StateModified: got.Ended[links.FateModified] + got.Ended[links.FateExpired],
	} {
		within(outcome.String(), n, want.heard[outcome], want.heard[outcome]+want.unheard)
	}
}
