package web

import (
	"time"

	"sluice/router/control/measure"
)

var (
	descUnmatched            = gauge("unmatched_total", "Messages that no receiver of an address or pattern wanted. One message counts for each, even if another took it.")
	descSubscriptionMessages = gauge("subscription_messages_total", "Messages that subscriptions matched, left unmatched, or matched and then lost. Sampled at each scrape.", "address", "share", "result")
	descSubscriptionLost     = gauge("subscription_lost_total", "Messages that subscriptions lost, including those that have ended since. The sender may have seen accepted.")
	descSubscriptionLinks    = gauge("subscription_receivers", "Local receivers of subscriptions.", "address", "share")
)

// matchCounts are matched, unmatched and lost messages.
type matchCounts [3]uint64

func (c *matchCounts) add(o matchCounts) {
	for i, n := range o {
		c[i] += n
	}
}

// subscriptionSeries adds up subscriptions by address and share name; filters are
// no labels. It accumulates increments, so a sum does not fall when a receiver leaves.
type subscriptionSeries struct {
	folder   *folder
	byID     map[string]matchCounts // as of the last scrape
	byLabels map[[2]string]matchCounts
	total    matchCounts
}

// rows returns one row for each subscription. The first row with each set of labels includes their earlier counts.
func (x *subscriptionSeries) rows(list []measure.Subscription) rowSource {
	counts := make([]matchCounts, len(list))
	byID := make(map[string]matchCounts, len(list))
	byLabels := make(map[[2]string]matchCounts, len(x.byLabels))
	for i := range list {
		s := &list[i]
		last := x.byID[s.ID]
		if s.Matched < last[0] || s.Unmatched < last[1] || s.Lost < last[2] { // the subscription has ended and begun again
			last = matchCounts{}
		}
		byID[s.ID] = matchCounts{s.Matched, s.Unmatched, s.Lost}
		counts[i] = matchCounts{s.Matched - last[0], s.Unmatched - last[1], s.Lost - last[2]}
		x.total.add(counts[i])
		labels := [2]string{label(s.Address), label(s.Share)}
		all, seen := byLabels[labels]
		if !seen {
			counts[i].add(x.byLabels[labels])
		}
		all.add(counts[i])
		byLabels[labels] = all
	}
	x.byID = byID
	x.byLabels = byLabels
	return func(i int, r *Row) {
		s := &list[i]
		r.Labels = append(r.Labels, label(s.Address), label(s.Share))
		r.Counters = append(r.Counters, counts[i][:]...)
		r.Gauges = append(r.Gauges, float64(s.Receivers))
		r.Activity, r.Folded = sum(r.Counters), s.Temporary || s.Address == other
	}
}

// subscriptions reports the busiest subscriptions.
func (c *collection) subscriptions(s *measure.Snapshot, x *subscriptionSeries, now time.Time) {
	c.count(descUnmatched, s.Unmatched)
	c.count(descSubscriptionLost, s.SubscriptionLost)
	rows := x.rows(s.Subscriptions)
	shown, rest, folded := x.folder.fold(len(s.Subscriptions), rows, x.total[:], now)
	if folded > 0 || sum(rest.Counters) > 0 {
		rest.Labels = []string{other, ""}
		shown = append(shown, rest)
		c.gauge(descFolded, float64(folded), "subscription")
	}
	for _, r := range shown {
		c.count(descSubscriptionMessages, r.Counters[0], r.Labels[0], r.Labels[1], "matched")
		c.count(descSubscriptionMessages, r.Counters[1], r.Labels[0], r.Labels[1], "unmatched")
		c.count(descSubscriptionMessages, r.Counters[2], r.Labels[0], r.Labels[1], "lost")
		if r.Gauges != nil {
			c.gauge(descSubscriptionLinks, r.Gauges[0], r.Labels...)
		}
	}
}
