package network

import (
	"strings"

	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward"
	"sluice/router/forward/quota"
	"sluice/router/forward/table"
	"sluice/router/wire"
)

// SetLedger gives the ledger the limits of announcements, and has it charge the addresses of other routers. It is called
// before Run, and before the first link.
func (n *Network) SetLedger(l *quota.Ledger) {
	n.ledger, n.remote = l, l.NewRemote(sharedBytes)
	n.reportTotals()
	n.memory.budget = l.Routing()
	n.engine.SetBudget(n.remote, n.useOf)
	topics := n.cfg.Table.Topics
	n.engine.WatchOmitted(func() mesh.Omitted { return omittedKeys{topics.Omissions.NewList(), &topics.Roster} })
	n.cfg.Table.Senders = n.sendersChanged
}

// sharedBytes returns the memory that an announced key takes regardless of how many routers have it. That is 0 if its
// address can be dormant.
func sharedBytes(key string) int64 {
	if mayBeDormant(key) {
		return 0
	}
	return quota.AwakeBytes + int64(len(key)) + forward.SubscriptionBytes(key)
}

func mayBeDormant(key string) bool {
	// A summary keeps its address awake, and a candidacy is no address.
	return table.MayBeDormant(key) && !strings.HasPrefix(key, summaryPrefix) && !strings.HasPrefix(key, wire.KeyCandidate)
}

func (n *Network) useOf(key string) quota.Use {
	name, _ := address.ParseKey(key)
	switch a, _ := n.cfg.Table.Peek(name); {
	case a != nil && a.Senders() > 0:
		return quota.HasSenders
	case !mayBeDormant(key):
		return quota.Pinned
	case a != nil:
		return quota.Awake
	}
	return quota.Unused
}

// managementKey is served by every router itself, so no list of another is fetched for it.
const managementKey = "M0" + address.Management

// sendersChanged is called under the lock of an address when it gets its first sender or loses its last. It notifies Run of
// a wanted address if remote keys have been refused for lack of memory.
func (n *Network) sendersChanged(a *forward.Address, has bool) {
	if has && n.remote.HasRefused() && a.Key != managementKey {
		n.tell(&n.inbox, news{kind: addressWanted, key: a.Key})
	}
}

func (n *Network) reportTotals() {
	if n.ledger == nil {
		return
	}
	used, limits := n.engine.Totals()
	n.ledger.SetAnnounced(used[0], used[1], used[2])
	if limits == n.limits {
		return
	}
	n.limits = limits
	for i, t := range []quota.Total{quota.Addresses, quota.AddressBytes, quota.MeshAddresses} {
		n.ledger.SetLimit(t, limits[i])
	}
	n.ledger.SetSmallMesh(n.engine.HasSmallRouters())
}

// summariesLimit is maxAnnouncedBytes plus a reserve for light clients, whose summaries need few bytes in total.
const summariesLimit = maxAnnouncedBytes * 8 / 7

// summaryFits reports whether the summary of an address may take the given bytes in addition to the bytes of the other
// summaries. For the reserve, it assumes that every address of the address's lightest client needs as many bytes.
func (n *Network) summaryFits(key string, others, bytes int) bool {
	free := int64(summariesLimit - others - bytes)
	if bytes == 0 || others+bytes <= maxAnnouncedBytes {
		return true
	}
	if n.ledger == nil {
		return false
	}
	addresses := max(n.ledger.Report(quota.Item{Key: key}).Connection[quota.Addresses], 1)
	return quota.Allows(quota.Connection, summariesLimit, free, addresses*int64(bytes), 0)
}
