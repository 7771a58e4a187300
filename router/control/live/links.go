package live

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/management"
	"sluice/router/forward"
	"sluice/router/forward/pending"
)

const (
	// watchInterval is how often links are looked at without anybody asking.
	watchInterval = 5 * time.Second
	// stuckAfter is the age from which on a delivery counts as stuck, and a link
	// without credit as blocked.
	stuckAfter = 10 * time.Second
)

// knownLink is a link that management has seen. Links have no numbers of their
// own, because nobody but management needs any.
type knownLink struct {
	id       uint64
	conn     *Connection
	link     transport.Link
	endpoint *transport.Endpoint
	listed   bool // management has shown its id, which must then stay the same

	// From its links.Status; zero for a link of the control plane.
	in      bool
	address string // key
	other   transport.Link
	unsent  int64
	stream  links.StreamWait

	lookup *routeLookup // nil unless it is a receiver of ADDRESS::QUEUE at an edge router

	unsettledLimit int64
	load           senderLoad
	jobTime        time.Duration // of its address, while its receiver has a message

	afterAbort    bool  // its receiver has made no progress since an aborted delivery
	abortSize     int64 // the bytes of that message that had arrived
	abortTimesOut bool  // the later messages have timed out, so none of them gets old enough to be stuck

	timeouts    uint64    // deliveries that have timed out
	finished    uint64    // deliveries that the receiver has accepted or rejected
	silentSince time.Time // the time of the last timeout, if the receiver has had no message and given no credit since; otherwise zero

	tally    links.Outstanding
	next     time.Time // since when the oldest message of tally is the next one to be answered
	moved    uint64    // a sum of what the peer has got and answered, which grows as long as it does anything
	written  uint64    // bytes, to the socket
	answers  uint64    // of the peer
	answered time.Time // when they were last seen to grow
	noCredit time.Time // since when it has got no credit and has none; zero if it has
	granted  amqp.SequenceNo
	reason   links.WaitReason
	waits    string    // what it waits for
	since    time.Time // since when it does
	rate     uint32    // settlements per second

	deadLetterKey string // of the dead-letter address, while the reason is waitsForDeadLetter
}

// seen is what the last look has found.
type seen struct {
	links    map[transport.Link]*knownLink
	byNumber linkIndex
	// See shrink.Map.
	mostLinks int
	lastID    uint64 // of a link
	looked    time.Time

	scans       uint64
	connections []*Connection
	count       int          // of all links, also those without a record
	active      []*knownLink // that it has updated and that are not idle

	facts addressFacts

	suspects map[*knownLink]*problems.Suspect
	failed   map[transport.Link]failedReceiver

	topology string // of the mesh, as of changed
	changed  time.Time
}

func newSeen(numberBase uint64) seen {
	return seen{
		links: make(map[transport.Link]*knownLink), suspects: make(map[*knownLink]*problems.Suspect),
		failed: make(map[transport.Link]failedReceiver), lastID: numberBase,
	}
}

// Watch looks at the links every few seconds, so that management can say for how
// long they have been as they are. It is called about once a second.
func (st *State) Watch(now time.Time) {
	st.sampleThroughput(now)
	st.sampleMesh(now)
	st.expireTraffic(now)
	looked := st.watch(now)
	sampled := st.sampleFailures(now)
	if looked || sampled {
		list := st.problems(2 * watchInterval) // which notes when each has begun, whether somebody asks or not
		st.logExpiries(list, now)
		if st.Agent != nil {
			st.reportUpstream(list, now)
		}
	}
}

// watch is Watch for what the links say. It tells whether it has looked at them.
func (st *State) watch(now time.Time) (looked bool) {
	st.looking.Lock()
	defer st.looking.Unlock()
	st.changed(now)
	st.samplePaces(now)
	if looked = now.Sub(st.seen.looked) >= watchInterval; looked {
		st.look(now)
	}
	st.warnOfStuck()
	return looked
}

// update brings what is known of a link up to date, under the lock of its
// connection. It tells whether that will stay true until the link is used again.
func (st *State) update(k *knownLink, tallies map[transport.Link]links.Outstanding, now time.Time) (idle bool) {
	link, ok := k.link.(links.Link)
	if !ok {
		return true
	}
	l, last := link.Status(), k.tally
	k.in, k.address, k.other, k.unsent, k.tally = l.In, l.Key, l.Other, l.Unsent, tallies[k.link]
	k.stream, k.unsettledLimit = l.Stream, l.UnsettledLimit
	k.afterAbort, k.abortSize, k.abortTimesOut = l.StoppedAfterAbort(k.tally.Deliveries)
	k.noteTimeouts(&l, now)
	k.noteLoad(&l)
	k.jobTime, k.rate = 0, link.Endpoint().SettleRate(clock.At(now))
	if !k.in && k.tally.Oldest != 0 {
		k.jobTime = jobTime(st.addressOf(k.key()))
	}
	if l.Unsent > 0 {
		activateSource(&l) // the address relies on this to expire messages with a long ttl
	}
	if l.FailedAttempts > 0 {
		st.seen.failed[k.link] = failedReceiver{endedDeliveries(l.Counters.Deliveries, k.tally.Deliveries), l.FailedAttempts, l.LastFailure}
	}
	credit, granted, settled, moved := l.Credit, l.Granted, concluded(&l.Counters), k.moved
	if !l.In {
		moved = settled + l.Counters.Deliveries + l.Counters.Bytes
	}
	switch t := &k.tally; {
	case t.Oldest == last.Oldest && t.First >= last.First:
	case last.Oldest != 0: // the one before it has been answered
		k.next = now
	default: // it was sent after the last look
		k.next = clock.Time(t.Oldest)
	}
	// A receiver that asks for one message at a time has credit only for moments, which no look sees.
	written := k.conn.Driver.BytesOut.Load()
	given, moves, reads := granted != k.granted, moved != k.moved, written != k.written
	k.granted, k.moved, k.written = granted, moved, written
	if settled != k.answers {
		k.answers, k.answered = settled, now
		if last.Oldest == 0 && k.tally.Oldest != 0 && k.rate == 0 { // no scan may have seen the link since its last answer
			k.answered = clock.Time(k.tally.Oldest)
		}
	}
	switch {
	case credit > 0:
		k.noCredit = time.Time{}
	case k.noCredit.IsZero() || given:
		k.noCredit = now
	}
	// Who is slow, and goes on, does not wait for anything since long ago.
	reason, w := st.waitOf(k, &l)
	k.reason = reason
	if w == "" && k.streamStalled(now) {
		w = forStream
	}
	if w != k.waits || moves || given && w == forCredit || reads && w == forSocket {
		k.waits, k.since = w, now
	}
	switch {
	case k.streamStalled(now) && (k.waits == forStream || l.Paused):
		k.since = clock.Time(k.stream.Since)
	case k.in && k.tally.Waits != 0 && (k.waits == forCredit || k.waits == forReceivers):
		k.since = clock.Time(k.tally.Waits)
	case k.tally.Oldest == 0 || k.waits != forOutcome && k.waits != forRouter:
	case k.in:
		k.since = clock.Time(k.tally.Oldest)
	default:
		k.since = k.next
	}
	return k.waits == "" && k.stream.Cause == "" && k.tally.Deliveries == 0 && !k.abortTimesOut && k.silentSince.IsZero() &&
		l.Unsent == 0 && l.OutgoingBytes == 0 && l.MessageBytes == 0 && l.SessionBytes == 0
}

// noteTimeouts updates silentSince. It is called before k.granted is updated.
func (k *knownLink) noteTimeouts(l *links.Status, now time.Time) {
	finished := l.Counters.Accepted + l.Counters.Rejected
	switch {
	case l.Credit > 0, k.tally.Deliveries > 0, finished != k.finished:
		k.silentSince = time.Time{}
	case l.Counters.TimedOut != k.timeouts:
		k.silentSince = now
	case l.Granted != k.granted:
		k.silentSince = time.Time{}
	}
	k.timeouts = l.Counters.TimedOut
	k.finished = finished
}

// blocked reports whether the link has had no credit for long. A receiver that fetches one message at a time has none
// while it works, or between two polls, and counts only if it has nothing to do while messages wait.
func (k *knownLink) blocked(now time.Time) bool {
	fetches := !k.in && k.moved > 0 && k.tally.Deliveries <= 1
	if fetches && (k.tally.Deliveries == 1 || k.waits != forCredit) {
		return false
	}
	return !k.noCredit.IsZero() && now.Sub(k.noCredit) >= stuckAfter
}

func concluded(c *links.Counters) uint64 {
	return c.Presettled + c.Accepted + c.Rejected + c.Released + c.Modified
}

func (st *State) addressOf(key string) *forward.Address {
	name, ok := address.ParseKey(key)
	if !ok {
		return nil
	}
	return st.Shared.Table.Find(name)
}

// key returns the key of the address of a link, or of what it holds: a link between
// routers has no address of its own.
func (k *knownLink) key() string { return cmp.Or(k.address, keyAt(k.tally.Of)) }

// keyAt returns the key of the address for which a message waits at a place. It is empty for nil.
func keyAt(place links.Address) string {
	if a, ok := place.(*forward.Address); ok {
		return a.Key
	}
	if name, ok := pending.AddressOf(place); ok {
		return "M0" + name
	}
	return ""
}

// Links are the numbers of the links of connections with peers.
func (st *State) Links() []uint64 {
	ids, _ := st.FindLinks(management.LinkRange{})
	return ids
}

// known returns what is known of a link; nil if it has not been seen yet.
func (st *State) known(l transport.Link) *knownLink {
	st.looking.Lock()
	defer st.looking.Unlock()
	return st.seen.links[l]
}

// Numbers returns the numbers of links; 0 for one that has gone, and for nil.
func (st *State) Numbers(list []transport.Link) []uint64 {
	st.looking.Lock()
	defer st.looking.Unlock()
	if slices.ContainsFunc(list, func(l transport.Link) bool { return l != nil && st.seen.links[l] == nil }) {
		st.scan(time.Now(), &listing{})
	}
	numbers := make([]uint64, len(list))
	for i, l := range list {
		if k := st.seen.links[l]; k != nil {
			numbers[i], k.listed = k.id, true
		}
	}
	return numbers
}

// link returns what is known of a link.
func (st *State) link(id uint64) (k knownLink, ok bool) {
	st.looking.Lock()
	defer st.looking.Unlock()
	if e := st.seen.byNumber.find(id); e != nil {
		return *e, true
	}
	return k, false
}
