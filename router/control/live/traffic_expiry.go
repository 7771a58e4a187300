package live

import (
	"time"

	"sluice/links"
	"sluice/router/address"
)

// A row of traffic has three sources: the counts of clients' messages, the balance with their outcomes, and the spool's count of
// jobs that failed after storing. This file makes each source outlast the next one, so that the row of an idle address stays whole.

// pinInterval is well below the time for which the ledger keeps an unused balance, even when it is crowded.
const pinInterval = 5 * time.Second

// pinnedBalances are the balances of the queues for which the spool reports failed jobs. The spool bounds their number.
type pinnedBalances struct {
	list []*links.Balance
	next time.Time // when the list is renewed
}

// expireTraffic removes the figures of addresses that have been out of use for long enough.
func (st *State) expireTraffic(now time.Time) {
	if !now.Before(st.pinned.next) {
		st.pinned.next = now.Add(pinInterval)
		st.pinBalances()
	}
	table := st.Shared.Table
	table.Ledger.Expire(now)
	table.Closed.Expire(now, func(key string) bool { return table.Ledger.Has(knownName(key)) })
}

// pinBalances renews st.pinned.list. It releases the old list last, so that no balance that stays is unused in between.
func (st *State) pinBalances() {
	old := st.pinned.list
	st.pinned.list = nil
	for _, q := range st.Spool.Status().Queues {
		if failedAfterStoring(q.Counts) == 0 {
			continue
		}
		if b := st.Shared.Table.Ledger.Acquire(knownName(q.Key)); b != nil {
			st.pinned.list = append(st.pinned.list, b)
		}
	}
	for _, b := range old {
		b.Release()
	}
}

// knownName returns the name by which the ledger is asked for the address with this key.
func knownName(key string) string {
	name, _ := address.ParseKey(key)
	return name.Known()
}
