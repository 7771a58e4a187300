package live

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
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

// slowSubscribers reports one problem for each subscription or address whose slowest receivers set the pace. Stuck are
// the connections that are a problem already. It is called with looking held.
func (f *finding) slowSubscribers(stuck map[uint64]*receiver) {
	age := time.Duration(f.stuck.age.Load())
	groups := make(map[*forward.Address][]slowSubscriber)
	for _, p := range f.paces {
		if age == 0 || p.sampled.Sub(p.since) < age || f.now.Sub(p.moved) > age {
			continue
		}
		if c := f.connectionOf(p.backlog.Link); c != nil && stuck[c.ID] == nil {
			groups[p.address] = append(groups[p.address], slowSubscriber{c, p})
		}
	}
	list := slices.DeleteFunc(slices.Collect(maps.Keys(groups)), f.alone)
	slices.SortFunc(list, func(a, b *forward.Address) int { return cmp.Compare(a.Key, b.Key) })
	for _, a := range list[:min(len(list), mostProblems)] {
		f.slowSubscriber(a, groups[a])
	}
	if n := len(list) - mostProblems; n > 0 {
		f.others(measure.SlowSubscriber, n, f.began(measure.SlowSubscriber, "", 0),
			"other subscriptions at router "+f.Router.ID+" slow down their publishers", seeLinks)
	}
}

type slowSubscriber struct {
	conn *Connection
	*pace
}

func (f *finding) slowSubscriber(a *forward.Address, all []slowSubscriber) {
	slices.SortFunc(all, func(a, b slowSubscriber) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.conn.ID, b.conn.ID))
	})
	first, name := all[0], addressText(a.Key)
	p := measure.Problem{
		Kind: measure.SlowSubscriber, Type: "connection", Entity: fmt.Sprint(first.conn.ID), Name: name, Key: a.Key, Since: first.since,
		Explains: []string{backlogCause(name)},
		Advice:   "Speed it up, or set multicastPatienceSeconds on the address so that it is skipped. To close its connection",
		Command:  fmt.Sprintf("sluice manage close %d", first.conn.ID),
	}
	for _, s := range all[:min(len(all), maxPeers)] {
		p.Peers = append(p.Peers, cmp.Or(s.conn.container(), s.conn.Host))
	}
	if first.topic != "" { // a publisher's edge router has its backlog under that name
		p.Explains = append(p.Explains, backlogCause(first.topic))
	}
	p.Text = fmt.Sprintf("%s%s at router %s takes %s from %q and is %s behind, so it sets the pace for publishers and other subscribers",
		told(p.Peers[0]), first.conn.origin(), f.Router.ID, rateText(first.rate), told(name), number(first.backlog.Waiting+first.backlog.Unsettled, "message"))
	if len(all) > 1 {
		p.Text += fmt.Sprintf(", with %s there", number(len(all)-1, "other slow receiver"))
	}
	if a.Distribution != forward.Multicast { // a shared subscription, whose workers may be at several routers
		p.Cause = "workers/" + digest(a.Key)
		p.Advice, p.Command = "Add workers, or set multicastPatienceSeconds on the address so that they are skipped. See the workers", "sluice stat subscriptions --all"
		f.addForMesh(p)
		return
	}
	f.add(p)
}

func rateText(rate float64) string {
	if rate < 1 {
		return "less than 1 message a second"
	}
	return number(int(math.Round(rate)), "message") + " a second"
}

// backlogCause is the measure.Problem.Cause of messages that wait for the receivers of an address.
func backlogCause(name string) string { return causeOf("backlog", name) }

// causeOf keeps a cause short, whatever name a client has chosen.
func causeOf(what, name string) string {
	if len(name) > maxTold {
		name = digest(name)
	}
	return what + "/" + name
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
