package live

import (
	"sluice/router/forward"
	"sluice/router/forward/traffic"
)

// addressFacts keeps, until the next scan, the answers that take a walk over an address's queues, message groups, receivers or
// subscriptions. Each sender of the address asks the same questions, so a scan would otherwise take quadratic time. It is guarded
// by State.looking.
type addressFacts struct {
	queues  map[*forward.Address]*traffic.WorkQueue
	awaited map[*forward.Address]*forward.Address
	credit  map[*forward.Address]int64
	peers   map[senderWait][]string // see State.peersOf
}

// A senderWait is what senders wait for, and the key of the address.
type senderWait struct{ key, waitsFor string }

// cached returns the value of a key in *m, which may be nil. It computes and stores a value that is missing.
func cached[K comparable, V any](m *map[K]V, key K, compute func(K) V) V {
	v, ok := (*m)[key]
	if ok {
		return v
	}
	if *m == nil {
		*m = make(map[K]V)
	}
	v = compute(key)
	(*m)[key] = v
	return v
}

// workQueue returns nil if a is no work queue.
func (f *addressFacts) workQueue(a *forward.Address) *traffic.WorkQueue {
	if !a.Control().Treatment().WorkQueue {
		return nil
	}
	return cached(&f.queues, a, func(a *forward.Address) *traffic.WorkQueue { return a.Preview().WorkQueue() })
}

func (f *addressFacts) awaitedSubscription(a *forward.Address) *forward.Address {
	return cached(&f.awaited, a, awaitedSubscription)
}

// receiverCredit is the credit that the local receivers of a have left.
func (f *addressFacts) receiverCredit(a *forward.Address) int64 {
	return cached(&f.credit, a, func(a *forward.Address) int64 { return a.Measure().Credit })
}

// peersOf names those that a link waits for at the address with this key. It is called without State.looking.
func (st *State) peersOf(k *knownLink, key string) []string {
	if !k.in || k.other != nil {
		return st.whom(k, key, (*Connection).name)
	}
	wait := senderWait{key, k.waits}
	st.looking.Lock()
	names, ok := st.seen.facts.peers[wait]
	st.looking.Unlock()
	if ok {
		return names
	}
	names = st.whom(k, key, (*Connection).name)
	st.looking.Lock()
	defer st.looking.Unlock()
	return cached(&st.seen.facts.peers, wait, func(senderWait) []string { return names })
}
