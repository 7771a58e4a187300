package live

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/router/control/measure"
	"sluice/router/forward"
)

// sourceOf is an address as its receivers write it.
func sourceOf(key string) string {
	if source, hidden := measure.SubscriptionSource(key); hidden {
		return source
	}
	return addressText(key)
}

// subscriptionLosses reports the subscriptions that have lost messages lately, those with the most first. It
// is called with looking held.
func (f *finding) subscriptionLosses() {
	list := f.Shared.Table.Topics.RecentLosses()
	slices.SortFunc(list, func(a, b forward.Loss) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(b.Unevaluated, a.Unevaluated), cmp.Compare(a.Key, b.Key))
	})
	for _, l := range list[:min(len(list), mostProblems)] {
		name := sourceOf(l.Key)
		f.add(measure.Problem{
			Kind: measure.SubscriptionLoss, Type: "router.address", Entity: l.Key, Name: name, Key: l.Key, Since: f.began(measure.SubscriptionLoss, l.Key, 0),
			Text:    fmt.Sprintf("subscription %q %s at router %s; the last one %s", told(name), lossText(l), f.Router.ID, l.Cause),
			Advice:  "Senders may have seen accepted from other subscriptions. Check its receivers and the routers on their way; this clears ten minutes after the last loss. See the counts",
			Command: "sluice stat subscriptions",
		})
	}
	if n := len(list) - mostProblems; n > 0 {
		f.others(measure.SubscriptionLoss, n, f.began(measure.SubscriptionLoss, "", 0),
			"other subscriptions have lost messages at router "+f.Router.ID, "sluice stat subscriptions")
	}
}

// lossText says how many messages a subscription has lost.
func lossText(l forward.Loss) string {
	messages := func(n uint64) string {
		if n == 1 {
			return "1 message"
		}
		return fmt.Sprintf("%d messages", n)
	}
	lost := messages(l.Count)
	if l.Receivers > 1 {
		lost = fmt.Sprintf("%d copies of messages for %d receivers", l.Count, l.Receivers)
	}
	switch {
	case l.Unevaluated == 0:
		return "has lost " + lost
	case l.Count == 0:
		return fmt.Sprintf("may have lost up to %s, dropped before its filter was applied,", messages(l.Unevaluated))
	}
	return fmt.Sprintf("has lost %s, and up to %s dropped before its filter was applied,", lost, messages(l.Unevaluated))
}

// fullReceivers reports the addresses whose messages wait because too many are kept for redelivery. It is called
// with looking held.
func (f *finding) fullReceivers() {
	n := 0
	f.Shared.Table.Active(func(a *forward.Address) {
		if list := a.FullReceivers(); len(list) > 0 {
			if n++; n <= mostProblems {
				f.fullReceiver(a, slices.MaxFunc(list, func(a, b forward.FullReceiver) int { return cmp.Compare(a.Bytes, b.Bytes) }))
			}
		}
	})
	if n > mostProblems {
		f.others(measure.RedeliveryQuota, n-mostProblems, f.began(measure.RedeliveryQuota, "", 0),
			"other addresses at router "+f.Router.ID+" wait for receivers to settle", "sluice stat addresses")
	}
}

func (f *finding) fullReceiver(a *forward.Address, r forward.FullReceiver) {
	name, holder := sourceOf(a.Key), "another router"
	var peers []string
	if r.Link != nil {
		if c := f.connectionOf(r.Link); c != nil {
			holder, peers = c.name(), []string{c.name()}
		}
	}
	f.add(measure.Problem{
		Kind: measure.RedeliveryQuota, Type: "router.address", Entity: a.Key, Name: name, Key: a.Key, Peers: peers, Since: f.began(measure.RedeliveryQuota, a.Key, 0),
		Text: fmt.Sprintf("messages for %q wait at router %s, because %s has not settled %d MiB, which is all that can be kept for redelivery",
			told(name), f.Router.ID, told(holder), r.Bytes>>20),
		Advice:  "Have the receivers settle sooner, lower their prefetch, or raise memoryLimit. See their unsettled messages",
		Command: "sluice stat links",
	})
}
