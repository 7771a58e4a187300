package live

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/internal/problems"
	"sluice/router/control/measure"
	"sluice/router/forward"
)

const (
	// A subscriber with credit to spare is behind if it has more than minUnsettled messages, and needs longer than
	// maxDelay for them. One that acknowledges in batches catches up with each batch.
	minUnsettled = 8
	maxDelay     = 5 * time.Second
)

// A pace follows a subscriber while each sample finds it behind.
type pace struct {
	address *forward.Address
	backlog forward.Backlog // at the last sample
	topic   string          // the last one that is known
	since   time.Time
	sampled time.Time
	moved   time.Time // when it last finished a message; zero if it has not
	rate    float64   // messages a second, smoothed
}

// sample reports whether the subscriber is still behind.
func (p *pace) sample(b forward.Backlog, now time.Time) bool {
	rate := float64(b.Done-p.backlog.Done) / max(now.Sub(p.sampled), time.Millisecond).Seconds()
	if p.moved.IsZero() {
		p.rate = rate
	}
	if p.rate += (rate - p.rate) / 4; rate > 0 {
		p.moved = now
	}
	p.backlog, p.sampled, p.topic = b, now, cmp.Or(b.Topic, p.topic)
	return b.Waiting > 0 || float64(b.Unsettled) > max(minUnsettled, rate*maxDelay.Seconds())
}

// samplePaces is called about once a second, with looking held.
func (st *State) samplePaces(now time.Time) {
	var behind map[transport.Link]*pace
	st.Shared.Table.Active(func(a *forward.Address) {
		for _, b := range a.Backlogs() {
			if b.Link == nil || b.Link.Info().Class != links.Endpoint {
				continue // the router that has the receiver reports it
			}
			p := st.paces[b.Link]
			if p == nil {
				p = &pace{address: a, backlog: b, since: now, sampled: now}
			} else if !p.sample(b, now) {
				continue
			}
			if behind == nil {
				behind = make(map[transport.Link]*pace)
			}
			behind[b.Link] = p
		}
	})
	st.paces = behind
}

// alone reports whether the subscribers of an address are certain to have no others beside them.
func (st *State) alone(a *forward.Address) bool {
	if st.Agent != nil { // an edge router does not know
		return false
	}
	_, hidden := measure.SubscriptionSource(a.Key)
	return !hidden && a.View().Destinations == 1 && len(a.FanOut()) == 0
}

// slowSubscribers is called with looking held.
func (v *survey) slowSubscribers() {
	age := v.s.StuckAfter
	for _, p := range v.paces {
		if age == 0 || p.sampled.Sub(p.since) < age || v.s.Now.Sub(p.moved) > age {
			continue
		}
		if c := v.connectionOf(p.backlog.Link); c != nil && !v.alone(p.address) {
			v.s.SlowSubscribers = append(v.s.SlowSubscribers, problems.SlowSubscriber{
				Key: p.address.Key, Peer: v.peer(c), Topic: p.topic, Shared: p.address.Distribution != forward.Multicast,
				Since: p.since, Rate: p.rate, Behind: p.backlog.Waiting + p.backlog.Unsettled,
			})
		}
	}
}

// slowestSubscribers names the receivers and routers with the largest backlogs, among all that get the messages of an address.
func (st *State) slowestSubscribers(a *forward.Address, name func(*Connection) string) (names []string) {
	all := a.Backlogs()
	for _, to := range a.FanOut() {
		all = append(all, to.Backlogs()...)
	}
	size := func(b forward.Backlog) int { return b.Waiting + b.Unsettled }
	slices.SortStableFunc(all, func(a, b forward.Backlog) int { return cmp.Compare(size(b), size(a)) })
	add := func(s string) {
		if len(names) < maxPeers && !slices.Contains(names, s) {
			names = append(names, s)
		}
	}
	for _, b := range all {
		if len(names) == maxPeers || size(b)*minorPart < size(all[0]) {
			break
		}
		for _, id := range b.Routers {
			add("router " + id)
		}
		if b.Link == nil {
			continue
		}
		st.looking.Lock()
		c := st.connectionOf(b.Link)
		st.looking.Unlock()
		if c != nil {
			add(name(c))
		}
	}
	return names
}
