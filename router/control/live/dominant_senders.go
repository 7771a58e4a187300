package live

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/policy"
	"sluice/router/forward"
)

// This file finds the sender that dominates a congested address. Backpressure carries congestion back to the sender's own
// router, wherever the slow receiver is, so that router can tell from the link alone: the sender keeps as many messages in
// flight as it may, and they are finished only slowly. Senders that merely suffer from the congestion have credit to spare.
// Everything here uses the figures of a scan, and is guarded by State.looking.

const (
	// A sender dominates if it has at least this share of the messages that the router's clients have in flight to an address.
	dominantShare = 2.0 / 3
	// A backlog that is finished within minCongestion delays nobody much.
	minCongestion = 100 * time.Millisecond
	// largeBacklog is the number of messages in flight from which a sender may congest an address although it has credit left.
	largeBacklog = 250
	// minStall is how long a sender must have waited for credit between two scans to count as held although it has credit now.
	// A scan can come again and again before the sender has used its latest grant.
	minStall = watchInterval / 10
	// maxLull is how long a sender counts as dominant while no scan finds it so. It allows for one scan just after its backlog has left.
	maxLull = 2*watchInterval + time.Second
)

// A senderLoad is what a scan has found of a client's incoming link. It is zero for other links.
type senderLoad struct {
	inFlight  int64         // messages that are undelivered or unsettled
	finished  uint64        // all other messages of the link
	progress  uint64        // by how much finished has grown since the previous scan
	stalled   time.Duration // links.Status.Stalled
	held      bool          // backpressure leaves it without credit, or has done so for minStall since the previous scan
	perSecond int           // the rate limit of its user; 0 for none
	sampled   bool
}

// noteLoad updates k.load. It is called under the lock of the link's connection.
func (k *knownLink) noteLoad(l *links.Status) {
	if !l.In || l.Routed() || k.conn.Role != config.RoleNormal {
		return
	}
	last := k.load
	class := waitClasses[l.WaitReason]
	k.load = senderLoad{
		inFlight: l.Unsettled, stalled: l.Stalled, sampled: true,
		finished: max(l.Counters.Deliveries-min(uint64(max(l.Unsettled, 0)), l.Counters.Deliveries), last.finished),
		held:     l.Paused || (l.Credit == 0 && (class.backlog || class.waitsFor == forAddress)),
	}
	if last.sampled {
		k.load.progress = k.load.finished - last.finished
		k.load.held = k.load.held || l.Stalled-last.stalled >= minStall
	}
	if r := k.conn.Handler.Rights; r != nil {
		k.load.perSecond = r.MessagesPerSecond
	}
}

// A senderID names the links of one user to one address, or that user's anonymous links. A client that has not logged in is
// known by its connection.
type senderID struct {
	key, user  string
	connection uint64
}

func senderOf(k *knownLink) senderID {
	if user := k.conn.Handler.UserName(); user != policy.Anonymous {
		return senderID{key: k.address, user: user}
	}
	return senderID{key: k.address, connection: k.conn.ID}
}

// A senderSample sums the links of a sender in one scan.
type senderSample struct {
	heaviest *knownLink
	links    int // with a target
	inFlight int64
	progress uint64
	held     bool
	queued   bool // some of its unsettled messages wait at their address
}

// A dominance tracks a sender for as long as the scans find it dominant.
type dominance struct {
	problems.DominantSender // without Peer, Since and Rate

	throughput

	conn *Connection
	seen time.Time // the last scan that found it dominant

	// The messages that its address had taken from other interior routers at first, and passed to other peers than its clients.
	fromRouters, passedOn uint64
	harmless              bool // its address certainly has no other sender
}

// A throughput counts the messages that are finished from some time on.
type throughput struct {
	began    time.Time
	finished uint64
	moved    time.Time // when finished last grew
	sampled  time.Time
}

// add counts the messages that have been finished since the last scan.
func (t *throughput) add(finished uint64, now time.Time) {
	t.finished, t.sampled = t.finished+finished, now
	if finished > 0 {
		t.moved = now
	}
}

// rate returns the messages per second that have been finished.
func (t *throughput) rate() float64 {
	return float64(t.finished) / max(t.sampled.Sub(t.began), time.Second).Seconds()
}

// progresses reports whether at least minFinished messages have been finished, and more still are, at about the usual intervals.
func (t *throughput) progresses(minFinished uint64, now time.Time) bool {
	const missedIntervals = 3
	idle := now.Sub(t.moved)
	return t.finished >= minFinished && (idle <= maxLull || idle.Seconds()*t.rate() <= missedIntervals)
}

// wasStuck reports whether no message has been finished for at least the given time.
func (t *throughput) wasStuck(now time.Time, limit time.Duration) bool {
	return now.Sub(t.began) >= limit && now.Sub(t.moved) >= limit
}

// judgeRivals decides whether the sender s can delay others, given the messages that all clients have in flight. Only a queue whose
// messages stay at this router shows all its senders here.
func (d *dominance) judgeRivals(a *forward.Address, s *senderSample, total int64) {
	d.Alone, d.harmless = total == s.inFlight, false
	if a == nil {
		return
	}
	d.WorkQueue = a.Control().Treatment().WorkQueue
	// The order of the readings keeps a delivery to a client that happens between them from counting as passed on.
	from, egress := a.Stats.FromRouters.Load(), a.Stats.Egress.Load()
	toClients := a.Traffic().ToClients
	if d.seen.IsZero() {
		d.fromRouters, d.passedOn = from, max(a.Stats.Egress.Load(), toClients)-toClients
	}
	d.Alone = d.Alone && a.Measure().Producers <= s.links && from == d.fromRouters
	d.harmless = d.Alone && egress <= toClients+d.passedOn && isQueue(a) && !a.Publishes()
}

// sampleSenders updates State.dominant after a scan.
func (st *State) sampleSenders(now time.Time) {
	samples, totals := make(map[senderID]*senderSample), make(map[string]int64)
	for _, k := range st.seen.active {
		if k.load.inFlight <= 0 && k.load.progress == 0 {
			continue
		}
		id := senderOf(k)
		s := samples[id]
		if s == nil {
			s = &senderSample{heaviest: k}
			samples[id] = s
		}
		if k.load.inFlight > s.heaviest.load.inFlight {
			s.heaviest = k
		}
		if k.address != "" {
			s.links++
		}
		s.inFlight += k.load.inFlight
		s.progress += k.load.progress
		s.held = s.held || k.load.held
		s.queued = s.queued || k.tally.Waits != 0
		totals[k.key()] += k.load.inFlight
	}
	st.sampleHeldQueues(samples, now)
	for id, s := range samples {
		d, k := st.dominant[id], s.heaviest
		if d != nil && s.progress > 0 && d.wasStuck(now, time.Duration(st.stuck.age.Load())) {
			d = nil // its backlog is the effect of a stuck receiver or group, so its time begins again
			delete(st.dominant, id)
		}
		if d != nil {
			d.add(s.progress, now)
		}
		total := max(totals[k.key()], s.inFlight) // its anonymous links may send to several addresses
		if (!s.held && s.inFlight < largeBacklog) || s.inFlight <= 0 || float64(s.inFlight) < dominantShare*float64(total) {
			continue
		}
		if d == nil {
			d = &dominance{throughput: throughput{began: now, sampled: now}}
			st.dominant[id] = d
		}
		if d.seen.IsZero() || st.congests(s, d.rate()) {
			d.judgeRivals(st.addressOf(k.key()), s, total)
			d.conn, d.seen = k.conn, now
			d.Key, d.InFlight, d.Total, d.Limit = cmp.Or(k.key(), d.Key), s.inFlight, total, k.load.perSecond
			d.ID = id.name()
		}
	}
	maps.DeleteFunc(st.dominant, func(_ senderID, d *dominance) bool { return now.Sub(d.seen) > maxLull })
}

func (id senderID) name() string {
	return fmt.Sprintf("%s/%s/%d", problems.Digest(id.key), problems.Digest(id.user), id.connection)
}

// congests reports whether a sender's backlog, which is finished at the given rate, delays other messages. Receivers with a
// large prefetch take the backlog without causing backpressure, so a long backlog counts even if none of it waits here. That
// does not hold for a work queue, whose workers may be running all of these jobs.
func (st *State) congests(s *senderSample, rate float64) bool {
	takesLongerThan := func(d time.Duration) bool { return float64(s.inFlight) >= rate*d.Seconds() }
	if s.held || s.queued {
		return takesLongerThan(minCongestion)
	}
	a := st.addressOf(s.heaviest.key())
	return (a == nil || !a.Control().Treatment().WorkQueue) && takesLongerThan(max(maxDelay, jobTime(a)))
}

// dominantSenders adds the dominant senders to the snapshot. It leaves out those whose messages make no progress, because
// they wait for a receiver that is stuck or absent, and those that delay nobody else.
func (v *survey) dominantSenders() {
	const minFinished = 10
	for _, d := range v.dominant {
		lasts := v.s.StuckAfter > 0 && d.seen.Sub(d.began) >= v.s.StuckAfter
		if !lasts || d.harmless || !d.progresses(minFinished, v.s.Now) || d.conn.scanned != v.seen.scans {
			continue
		}
		s := d.DominantSender
		s.Peer, s.Since, s.Rate = v.peer(d.conn), d.began, d.rate()
		v.s.DominantSenders = append(v.s.DominantSenders, s)
	}
}
