package live

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/peer/edges"
)

const (
	// A subscriber with credit to spare is behind if it has more than minUnsettled unsettled messages, and would need longer
	// than maxDelay to finish them. A subscriber that acknowledges in batches catches up with each batch.
	// An address with fewer unsettled messages may not be active (forward's maxUnswept).
	minUnsettled = 8
	maxDelay     = 5 * time.Second
)

// maxGap is how long a worker can count as behind while no sample finds it so.
const maxGap = 2500 * time.Millisecond

// A pace tracks the progress of a subscriber or worker for as long as the samples find it behind. It is guarded by
// State.looking.
type pace struct {
	address *forward.Address
	backlog forward.Backlog // at the last sample
	topic   string          // the last known topic of its backlog
	since   time.Time
	sampled time.Time
	moved   time.Time     // when it last finished a message; zero if it has not
	grew    time.Time     // when the number of waiting messages last grew
	rate    float64       // messages a second, smoothed
	worked  time.Duration // the total time in which it finished messages while others waited

	trend      backlogTrend
	siteTrend  backlogTrend // of the stored jobs of the edge routers that send to the address
	lastBehind time.Time
	reported   bool // it has been reported as a slow worker of a queue
}

// sample records a new backlog, and returns the messages per second that the receiver has finished since the last sample.
func (p *pace) sample(b forward.Backlog, now time.Time) float64 {
	rate := float64(b.Done-p.backlog.Done) / max(now.Sub(p.sampled), time.Millisecond).Seconds()
	if p.moved.IsZero() {
		p.rate = rate
	}
	p.rate += (rate - p.rate) / 4
	if rate > 0 {
		p.moved = now
	}
	if rate > 0 && b.Waiting > 0 {
		p.worked += now.Sub(p.sampled)
	}
	if b.Waiting > p.backlog.Waiting {
		p.grew = now
	}
	p.backlog, p.sampled, p.topic = b, now, cmp.Or(b.Topic, p.topic)
	return rate
}

// isBehind reports whether one sample shows a receiver to be behind. A worker may run many jobs at once, so it is judged by
// the age of its jobs, and not by its rate.
func (st *State) isBehind(a *forward.Address, b forward.Backlog, rate float64) bool {
	switch {
	case b.Waiting > 0:
		return true
	case b.Unsettled <= minUnsettled:
		return false
	case !isQueue(a) && jobTime(a) == 0:
		return float64(b.Unsettled) > rate*maxDelay.Seconds()
	}
	k := st.seen.links[b.Link]
	return k != nil && k.tally.Stuck > minUnsettled && st.seen.looked.Sub(clock.Time(k.tally.Oldest)) >= k.jobTime
}

// isQueue reports whether the receivers of an address compete for its messages, and the address is not a subscription.
func isQueue(a *forward.Address) bool {
	_, subscription := measure.SubscriptionSource(a.Key)
	return !subscription && a.Distribution != forward.Multicast
}

// samplePaces updates the paces of the clients that are behind. It is called about once a second, with State.looking held.
func (st *State) samplePaces(now time.Time) {
	behind := make(map[transport.Link]*pace)
	atSites, age := st.storedAtSites(now), time.Duration(st.stuck.age.Load())
	st.Shared.Table.Active(func(a *forward.Address) {
		for _, b := range a.Backlogs() {
			if b.Link == nil || b.Link.Info().Class != links.Endpoint {
				continue // the router that has the receiver reports it
			}
			p := st.paces[b.Link]
			rate := 0.0
			if p != nil {
				rate = p.sample(b, now)
			}
			if !st.isBehind(a, b, rate) {
				continue
			}
			if p == nil {
				p = &pace{address: a, backlog: b, since: now, sampled: now}
			}
			_, onDisk := st.Spool.Backlog(a.Key)
			p.trend.sample(backlogSample{size: b.Waiting + b.Unsettled + onDisk, done: b.Done, at: now}, age)
			if stored := atSites[a.Key]; stored > 0 {
				p.siteTrend.sample(backlogSample{size: stored, done: b.Done, at: now}, age)
			}
			p.lastBehind = now
			behind[b.Link] = p
		}
	})
	for link, p := range st.paces {
		if behind[link] == nil && p.continues(now) {
			behind[link] = p
		}
	}
	st.paces = behind
}

// storedAtSites returns, by address, the stored jobs of the edge routers that are sending to it. An edge router reports only one
// figure for all its queues.
func (st *State) storedAtSites(now time.Time) map[string]int {
	type source struct {
		key  string
		edge *edges.Edge
	}
	stored, counted := make(map[string]int), make(map[source]bool)
	for _, k := range st.seen.active {
		if !k.in || k.conn.Role != config.RoleEdge {
			continue
		}
		if e, ok := k.conn.Peer().(*edges.Edge); ok && !counted[source{k.address, e}] {
			counted[source{k.address, e}] = true
			stored[k.address] += e.StoredJobs(now)
		}
	}
	return stored
}

// backlogShrinks reports whether the worker's backlog shrinks, here or on the disks of edge routers. An edge router keeps refilling
// the backlog here until its disk is empty. Its reports are seconds apart, so a new siteTrend gets the duration age to show a fall.
func (p *pace) backlogShrinks(age time.Duration, now time.Time) bool {
	site := &p.siteTrend
	if now.Sub(site.last.at) >= age {
		return p.trend.shrinks(age, now)
	}
	isNew := !site.refilled && now.Sub(site.peak.at) < age
	return isNew || site.shrinks(age, now) || (!p.trend.refilled && p.trend.shrinks(age, now))
}

// continues reports whether to keep a pace although the current sample has not found its receiver behind. Such gaps are
// normal: between two jobs from another router, a worker has unused credit for one round trip.
func (p *pace) continues(now time.Time) bool {
	if now.Sub(p.lastBehind) >= maxGap {
		return false
	}
	if p.reported || p.address.Distribution == forward.Multicast {
		return p.reported
	}
	// A sender's large messages come one at a time, so none may be waiting while the workers have no credit to spare.
	return p.address.View().Wanted > 0 || p.address.Measure().Credit == 0
}

// isSlow reports whether the receiver makes progress, but has been behind for the duration age. If the address allows a
// longer time for a job, that time applies instead, so that one long job or one burst is not reported. A backlog that keeps
// growing while jobs are being finished is still reported after age. The workers of a queue are not slow if
// their backlog shrinks, unless it is full or holds senders of this router back.
func (p *pace) isSlow(age time.Duration, now time.Time, holdsSenders bool) bool {
	if isQueue(p.address) && p.address.Gate() != links.GateFull && !holdsSenders && p.backlogShrinks(age, now) {
		return false
	}
	limit := max(age, jobTime(p.address))
	growing := p.worked >= age && p.grew.Sub(p.since) >= age
	return now.Sub(p.moved) <= limit && (p.sampled.Sub(p.since) >= limit || growing)
}

// slowSubscribers adds the slow subscribers and workers to the snapshot. It is called with State.looking held.
func (v *survey) slowSubscribers() {
	for _, p := range v.paces {
		if v.s.StuckAfter == 0 || !p.isSlow(v.s.StuckAfter, v.s.Now, v.heldQueues[p.address.Key].lasts(v.s.StuckAfter/2)) {
			continue
		}
		a, c := p.address, v.connectionOf(p.backlog.Link)
		if c == nil {
			continue
		}
		queue := isQueue(a)
		if queue && (c.Role == config.RoleRouteContainer || publicName(a.Key) == "") {
			continue // brokers and the receivers of replies are not workers
		}
		p.reported = queue
		v.s.SlowSubscribers = append(v.s.SlowSubscribers, problems.SlowSubscriber{
			Key: a.Key, Peer: v.peer(c), Topic: p.topic, Shared: a.Distribution != forward.Multicast, Queue: queue,
			Since: p.since, Rate: p.rate, Behind: p.backlog.Waiting + p.backlog.Unsettled,
		})
	}
}

// slowestSubscribers names the receivers and routers with the largest backlogs, among all that get the messages of an address.
func (st *State) slowestSubscribers(a *forward.Address, name func(*Connection) string) (names []string) {
	var all []forward.Backlog
	for _, to := range append([]*forward.Address{a}, a.FanOut()...) {
		if !isQueue(to) {
			all = append(all, to.Backlogs()...)
		}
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
