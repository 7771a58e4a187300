package live

import (
	"sync/atomic"
	"time"

	"sluice/links"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/logging"
	"sluice/router/forward"
)

// stuck is what has waited for too long, as of the last look at the links. What
// is not atomic belongs to sweep.
type stuck struct {
	age               atomic.Int64 // from which on something is stuck, in nanoseconds; 0 for never
	links, deliveries atomic.Int64

	looked time.Time            // the look that has been judged
	warned map[uint64]time.Time // when a link was last warned of, by its number
}

// warnAgain is how often a link is warned of that stays stuck.
const warnAgain = 10 * time.Minute

// StuckAfter sets the age from which on a delivery is stuck, 0 for never, and tells
// whether that is news.
func (st *State) StuckAfter(age time.Duration) (changed bool) {
	return st.stuck.age.Swap(int64(age)) != int64(age)
}

// reasons say why a message is stuck, by what its link waits for (waitsFor).
var reasons = map[string]string{
	forOutcome: "the receiver has not settled it",
	forRouter:  "the next router has returned no outcome",
	forSocket:  "the receiver does not read from its socket",
	forWindow:  "the session window of the receiver is full",
	forCredit:  "the receiver gives no credit",
}

// jobTime is how long the operator allows a worker for a message of an address, which may be nil; 0 if that is not set.
func jobTime(a *forward.Address) time.Duration {
	if a == nil || a.Distribution == forward.Multicast {
		return 0
	}
	return time.Duration(a.Control().Treatment().UnsettledTimeout)
}

// stuck tells whether a receiver has kept messages waiting on the link for age or longer, what for, and since when.
func (k *knownLink) stuck(age time.Duration, now time.Time) (is bool, waits string, since time.Time) {
	if k.in || age == 0 {
		return false, "", since
	}
	age = max(age, k.jobTime)
	waits, since = k.waits, k.since
	if k.tally.Oldest != 0 && now.Sub(k.next) >= age {
		waits, since = k.unsettledFor(), k.next
	}
	if reasons[waits] == "" || now.Sub(since) < age {
		return false, "", since
	}
	return true, waits, since
}

// warnOfStuck warns of deliveries that nobody settled, and of those that could not
// go on, when the links were looked at last: once for each link in a while, and for few links at a time.
func (st *State) warnOfStuck() {
	age, s, now := time.Duration(st.stuck.age.Load()), &st.stuck, st.seen.looked
	if !now.After(s.looked) {
		return
	}
	s.looked = now
	var stuckLinks, deliveries int64
	warned := make(map[uint64]time.Time)
	for _, k := range st.seen.active {
		id := k.id
		is, waits, since := k.stuck(age, now)
		if !k.in && k.conn.Peer().Class() == links.Endpoint && age > 0 { // else the next router counts them
			deliveries += int64(k.tally.Stuck)
		}
		if !is {
			continue
		}
		stuckLinks++
		if last, is := s.warned[id]; is && now.Sub(last) < warnAgain {
			warned[id] = last
			continue
		}
		warned[id] = now
		st.warn(k, waits, now.Sub(since))
	}
	s.warned = warned
	s.links.Store(stuckLinks)
	s.deliveries.Store(deliveries)
}

// warn names a link, whom it leads to, and what it waits for.
func (st *State) warn(k *knownLink, waits string, age time.Duration) {
	log := k.conn.Log.Sample(st.Logs.Throttle(logging.Server, "deliveries stuck"))
	log.Warn().Str("container", k.conn.Handler.Container).Str("user", k.conn.Handler.UserName()).
		Str("link", k.link.(links.Link).Endpoint().Name()).Str("address", problems.AddressText(k.key())).
		Str("age", age.Round(time.Second).String()).Int("unsettled", k.tally.Deliveries).Int64("unsent", k.unsent).
		Msg("a message is stuck: " + reasons[waits])
}
