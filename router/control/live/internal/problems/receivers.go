package problems

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"sluice/router/control/live/internal/failures"
	"sluice/router/control/measure"
)

// maxExplained is the number of causes at which a problem stops adding to its list Explains.
const maxExplained = 16

const slowWorkersHeading = "Workers of %q do not keep up"

// stuckClients groups the stuck links by connection. It leaves out links to other routers, because the router that has the
// receiver reports the problem.
func (s *Snapshot) stuckClients() [][]*Link {
	return groupBy(s.Links, func(l *Link) (*Peer, bool) { return l.Peer, l.Stuck != nil && !l.Peer.Router })
}

func stuckReceivers(s *Snapshot) (list []finding) {
	for _, group := range s.stuckClients() {
		oldest := slices.MinFunc(group, func(a, b *Link) int { return a.Stuck.Since.Compare(b.Stuck.Since) })
		describe := func() measure.Problem { return s.stuckReceiver(oldest, group) }
		list = append(list, finding{key: oldest.Peer.key(), since: oldest.Stuck.Since, describe: describe})
	}
	return list
}

func (s *Snapshot) stuckReceiver(oldest *Link, all []*Link) measure.Problem {
	peer := oldest.Peer
	id := cmp.Or(peer.Container, peer.Host)
	p := measure.Problem{
		Type: "connection", Connection: peer.ID, Name: AddressText(oldest.Key), Address: AddressText(oldest.Key),
		Peers:  []string{id},
		Advice: "Close its connection", Command: s.here(fmt.Sprint("sluice manage close ", peer.ID)),
	}
	total := Stuck{WaitsFor: oldest.Stuck.WaitsFor}
	names := make(map[string]bool)
	for _, l := range all {
		total.Unsettled += l.Stuck.Unsettled
		total.Settles = total.Settles || l.Stuck.Settles
		if l.Stuck.Skipped {
			total.Skipped = true
			total.Missed += l.Stuck.Missed
		}
		name := AddressText(l.Key)
		repeated := names[name] && l.Stuck.Topic == ""
		names[name] = true
		if repeated || len(p.Explains) >= maxExplained {
			continue
		}
		p.Explains = append(p.Explains, backlogCause(name))
		if l.Stuck.Topic != "" {
			p.Explains = append(p.Explains, backlogCause(l.Stuck.Topic))
		}
	}
	from := strconv.Quote(Short(p.Name))
	if len(names) > 1 {
		from += " and " + Count(len(names)-1, "other address")
	}
	p.Text = fmt.Sprintf("%s (%s) %s", Short(id), peer.origin(), total.text(from))
	if oldest.Stuck.TimedOut {
		p.Text += "; an earlier message has timed out there"
		if id := oldest.Stuck.MessageID; id != "" {
			p.Text += ", and its message ID is " + id
		}
	}
	if oldest.Stuck.MayWork {
		p.Advice = "If jobs may take this long, set unsettledTimeoutSeconds on the address. Otherwise close its connection"
	}
	if a := oldest.Stuck.Abort; a != nil && !peer.Broker {
		cause, remedy := a.explain()
		p.Heading = fmt.Sprintf("Receiver of %q stopped after an aborted message", measure.Cut(p.Name, maxHeadingName))
		p.Text = fmt.Sprintf("%s (%s) has settled nothing from %q since a large message broke off on its way there; "+
			"many client libraries do not survive an aborted delivery, and %s", Short(id), peer.origin(), Short(p.Name), cause)
		p.Advice = remedy + ". Then restart the receiver, or close its connection"
	}
	if peer.Broker { // closing does not help: the router would reconnect, and the queue would still be full
		p.Type = "router.address"
		p.Entity = oldest.Key
		p.Advice, p.Command = "Check whether its queue at this broker is full. See the links to it", s.here(seeAutoLinks)
		if oldest.Routed {
			p.Command = s.here(seeStuckLinks)
		}
	}
	return p
}

// explain says why the message was forwarded before it was complete, and how to prevent that.
func (a *Abort) explain() (cause, remedy string) {
	switch {
	case a.WholeBytes == 0:
		return "the address has wholeBytes: 0", "Remove that setting, or raise it to at least the size of the address's largest message"
	case a.Size > a.WholeBytes:
		return "the message was larger than wholeBytes", "Raise wholeBytes on the address to at least the size of its largest message"
	}
	return "the message was streamed despite wholeBytes, or before that was set",
		"Raise memoryLimit at the routers that count messages in the column streamed of sluice stat general --all -o wide. " +
			"If none does, the message was larger than wholeBytes or older than the setting, or passed a router of Qpid Dispatch"
}

// text returns the predicate of a sentence about a stuck receiver. The argument from names the receiver's addresses.
func (k *Stuck) text(from string) string {
	switch {
	case k.Skipped:
		return fmt.Sprintf("is too slow for %s, so it is skipped and has missed %s", from, Count(k.Missed, "message"))
	case k.WaitsFor == ForOutcome && k.Settles:
		return fmt.Sprintf("has not settled a message from %s, although it settles others", from)
	case k.WaitsFor == ForOutcome && k.Unsettled == 1:
		return fmt.Sprintf("has 1 message from %s and does not settle it", from)
	case k.WaitsFor == ForOutcome:
		return fmt.Sprintf("has %d messages from %s and does not settle them", k.Unsettled, from)
	case k.WaitsFor == ForRequest:
		return "asks for no more jobs from " + from
	case k.WaitsFor == ForSocket:
		return "does not read its messages from " + from
	case k.WaitsFor == ForWindow:
		return fmt.Sprintf("takes no more messages from %s, because its session window is full", from)
	}
	return fmt.Sprintf("gives no credit, so messages from %s have to wait for it", from)
}

// slowSubscribers finds each subscription or address whose slowest receivers set the pace.
func slowSubscribers(s *Snapshot) (list []finding) {
	stuck := make(map[*Peer]bool) // these peers are already reported as stuck
	for _, group := range s.stuckClients() {
		stuck[group[0].Peer] = true
	}
	failing := s.mostlyFailing()
	byAddress := func(r *SlowSubscriber) (string, bool) {
		name := AddressText(r.Key) // a worker that fails is not merely slow, and more like it would not help
		fails := failing[failures.Subject{Address: name}] || failing[failures.Subject{Address: name, Connection: r.Peer.ID}]
		return r.Key, !stuck[r.Peer] && (!r.Queue || !fails)
	}
	for _, group := range groupBy(s.SlowSubscribers, byAddress) {
		slices.SortFunc(group, func(a, b *SlowSubscriber) int {
			return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Peer.ID, b.Peer.ID))
		})
		describe := func() measure.Problem { return s.slowSubscriber(group) }
		list = append(list, finding{key: group[0].Key, since: group[0].Since, describe: describe})
	}
	return sortedByKey(list)
}

func (s *Snapshot) slowSubscriber(all []*SlowSubscriber) measure.Problem {
	first := all[0]
	name := AddressText(first.Key)
	p := measure.Problem{
		Type: "connection", Connection: first.Peer.ID, Name: name, Address: name,
		Explains: []string{backlogCause(name)},
		Advice: "Speed it up, or set multicastPatienceSeconds on the address so that it is skipped. " +
			"To close its connection",
		Command: s.here(fmt.Sprint("sluice manage close ", first.Peer.ID)),
	}
	for _, r := range all[:min(len(all), maxPeers)] {
		p.Peers = append(p.Peers, cmp.Or(r.Peer.Container, r.Peer.Host))
	}
	if first.Topic != "" { // a publisher's edge router has its backlog under that name
		p.Explains = append(p.Explains, backlogCause(first.Topic))
	}
	p.Text = fmt.Sprintf("%s (%s) at router %s takes %s from %q and is %s behind",
		Short(p.Peers[0]), first.Peer.origin(), s.ID, rateText(first.Rate), Short(name), Count(first.Behind, "message"))
	if !first.Queue {
		p.Text += ", so it sets the pace for publishers and any other subscribers"
	}
	if len(all) > 1 {
		p.Text += fmt.Sprintf(", with %s there", Count(len(all)-1, "other slow receiver"))
	}
	if first.Shared { // its workers may be at several routers
		p.Cause = "workers/" + Digest(first.Key)
		p.Advice = "Add workers, or set multicastPatienceSeconds on the address so that they are skipped. See the workers"
		p.Command = seeSubscriptions + " --all"
	}
	if first.Queue {
		blameWorkers(&p)
	}
	return p
}

// blameWorkers gives a problem the heading and the advice for the slow workers of a queue.
func blameWorkers(p *measure.Problem) {
	p.Heading, p.SlowWorkers = fmt.Sprintf(slowWorkersHeading, measure.Cut(p.Name, maxHeadingName)), true
	p.Advice, p.Command = "Add workers, or speed them up. See the workers", withPattern(seeLinks, p.Name)+" --all"
}

// heldQueues finds the queues that hold back their senders. The router of the workers cannot see that while the backlog shrinks
// between two grants of credit. When it does report the workers, its problem explains this one.
func heldQueues(s *Snapshot) (list []finding) {
	for _, q := range s.HeldQueues {
		list = append(list, finding{key: "senders " + q.Key, since: q.Since, describe: func() measure.Problem {
			p := aboutAddress(q.Key, q.Sender)
			p.Cause, p.Waiting = backlogCause(p.Name), q.InFlight
			p.Text = fmt.Sprintf("senders to %q are held back at router %s, because workers at other routers take only %s from them, and are %s behind",
				Short(p.Name), s.ID, rateText(q.Rate), Count(q.InFlight, "message"))
			blameWorkers(&p)
			return p
		}})
	}
	return sortedByKey(list)
}

func rateText(rate float64) string {
	if rate < 1 {
		return "less than 1 message a second"
	}
	return Count(int(math.Round(rate)), "message") + " a second"
}

func fullQuotas(s *Snapshot) (list []finding) {
	for _, q := range s.FullQuotas {
		holder := "another router"
		if q.Peer != nil {
			holder = q.Peer.Name
		}
		list = append(list, finding{key: q.Key, describe: func() measure.Problem {
			p := aboutAddress(q.Key, q.Peer)
			p.Text = fmt.Sprintf("messages for %q wait at router %s, because %s has not settled %d MiB, "+
				"which is all that can be kept for redelivery", Short(p.Name), s.ID, Short(holder), q.Bytes>>20)
			p.Advice = "Have the receivers settle sooner, lower their prefetch, or raise memoryLimit. " +
				"See their unsettled messages"
			p.Command = s.here(seeLinks)
			return p
		}})
	}
	return list
}
