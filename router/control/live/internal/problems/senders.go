package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sluice/router/control/measure"
)

// aboutAddress returns the common fields of a problem about the address with this key, including the names of its first few
// peers.
func aboutAddress(key string, peers ...*Peer) measure.Problem {
	p := measure.Problem{Type: "router.address", Entity: key, Name: AddressText(key)}
	for _, peer := range peers {
		if peer != nil && len(p.Peers) < maxPeers && !slices.Contains(p.Peers, peer.Name) {
			p.Peers = append(p.Peers, peer.Name)
		}
	}
	slices.Sort(p.Peers)
	return p
}

// waitingSenders returns the number of senders that wait. It leaves out brokers, whose queues keep their messages, and edge
// routers that report their own clients.
func (a *BlockedAddress) waitingSenders() int {
	n := a.Senders
	for _, p := range a.Peers {
		if p.Broker || p.ReportsClients {
			n--
		}
	}
	return n
}

func sendersWait(n int) string {
	if n == 1 {
		return "1 sender waits"
	}
	return Count(n, "sender") + " wait"
}

// whoWaits returns a clause such as "2 senders and 5 messages wait". It mentions messages because the senders of a work
// queue's jobs may be anonymous or gone.
func (a *BlockedAddress) whoWaits() string {
	senders := a.waitingSenders()
	waiting := Count(a.Waiting, "message")
	if a.DeadLetters >= a.Waiting {
		waiting = Count(a.Waiting, "dead letter")
	}
	switch {
	case a.Waiting == 0:
		return sendersWait(senders)
	case senders > 0:
		return Count(senders, "sender") + " and " + waiting + " wait"
	case a.Waiting == 1:
		return waiting + " waits"
	}
	return waiting + " wait"
}

// explainDurable adds to a problem of the address why its senders wait for workers despite acceptWhen: queued, if they do.
func (a *BlockedAddress) explainDurable(p measure.Problem) measure.Problem {
	if a.DurableJobs {
		p.Text += "; durable jobs, the default of JMS and NMS, are accepted only when they are done, despite acceptWhen: queued"
	}
	return p
}

func fullAddresses(s *Snapshot) []finding {
	list := fullQueues(s)
	for i := range s.Blocked {
		if a := &s.Blocked[i]; a.Full {
			describe := func() measure.Problem { return a.explainDurable(s.fullAddress(a)) }
			list = append(list, finding{key: a.Key, episode: a.FullTimes, describe: describe})
		}
	}
	return slices.CompactFunc(sortedByKey(list), func(a, b finding) bool { return a.key == b.key })
}

func (s *Snapshot) fullAddress(a *BlockedAddress) measure.Problem {
	p := aboutAddress(a.Key, a.Peers...)
	p.Cause = backlogCause(p.Name)
	p.Waiting = a.Waiting
	p.Text = fmt.Sprintf("address %q is full: %s wait at router %s, and senders get no credit",
		Short(p.Name), Count(a.Waiting, "message"), s.ID)
	if a.waitingSenders() == 0 {
		p.Text += ". That includes senders to the address's topic or exchange, " +
			"and new anonymous links of users who have left messages there"
	}
	p.Advice, p.Command = "See which receivers are slow", s.here(withPattern(seeStuckLinks, p.Name))
	return p
}

// blockedBy reports whether l is an incoming link that has waited for at least stuckGrace for the resource what, such as
// ForCredit.
func (s *Snapshot) blockedBy(what string, l *Link) bool {
	return l.In && l.WaitsFor == what && s.Now.Sub(l.Since) >= stuckGrace(s)
}

// fullQueues finds the addresses of brokers that give no credit to routed links.
func fullQueues(s *Snapshot) (list []finding) {
	for _, group := range groupBy(s.Links, func(l *Link) (string, bool) { return l.Key, l.In && l.Routed }) {
		var peers []*Peer
		var blocked []*Link
		for _, l := range group {
			peers = append(peers, l.Peer)
			if s.blockedBy(ForCredit, l) && !l.Peer.Router {
				blocked = append(blocked, l)
			}
		}
		if len(blocked) == 0 {
			continue
		}
		oldest := slices.MinFunc(blocked, func(a, b *Link) int { return a.Since.Compare(b.Since) })
		list = append(list, finding{key: oldest.Key, since: oldest.Since, describe: func() measure.Problem {
			p := aboutAddress(oldest.Key, peers...)
			p.Text = fmt.Sprintf("%s takes no more messages for %q, and %s at router %s",
				Short(brokerText(blocked[0].RoutedTo)), Short(p.Name), sendersWait(len(blocked)), s.ID)
			p.Advice = "Check whether the queue is full. See the links that wait"
			p.Command = s.here(withPattern(seeStuckLinks, p.Name))
			return p
		}})
	}
	return list
}

func brokerText(p *Peer) string {
	switch {
	case p == nil:
		return "the broker"
	case p.Broker:
		return "broker " + p.Name
	}
	return p.Name
}

// fullSessions finds senders that wait only because another link has filled the window of their session.
func fullSessions(s *Snapshot) (list []finding) {
	groups := groupBy(s.Links, func(l *Link) (*Peer, bool) {
		inStream := l.Stream != nil && l.Stream.Cause == "session" // stalledStreams reports this case
		return l.Peer, s.blockedBy(ForWindow, l) && !inStream
	})
	for _, group := range groups[:min(len(groups), maxListed)] { // no summary, since this kind's summary counts addresses
		l := slices.MinFunc(group, func(a, b *Link) int { return cmp.Compare(a.Key, b.Key) })
		peer, name := l.Peer, AddressText(l.Key)
		limit := "the maximum for such messages"
		remedy := "Give"
		if peer.OverflowAtQuota {
			limit = "all that its memory quota allows"
			remedy = "Raise memoryLimit, give"
		}
		list = append(list, found(measure.Problem{
			Type: "connection", Connection: peer.ID, Name: name, Address: name,
			Key:   peer.key(),
			Peers: []string{peer.Name}, Since: l.Since,
			Text: fmt.Sprintf("%s cannot send to %q, because messages for a slow receiver have filled the session "+
				"that its links share, and an overflow of %d MiB, which is %s",
				Short(peer.Name), Short(name), peer.Overflow>>20, limit),
			Advice: remedy + " each link its own session, or set initialCredit: 1 on the listener. " +
				"See the links that wait",
			Command: s.here(seeStuckLinks),
		}))
	}
	return list
}

// unsettledLimits finds the links that get no credit because receivers have left too many messages unsettled.
func unsettledLimits(s *Snapshot) (list []finding) {
	var limited []*Link
	for i := range s.Links {
		if l := &s.Links[i]; l.UnsettledLimit > 0 {
			limited = append(limited, l)
		}
	}
	slices.SortFunc(limited, func(a, b *Link) int { return cmp.Compare(a.ID, b.ID) })
	for _, l := range limited {
		list = append(list, finding{key: fmt.Sprint("L", l.ID), describe: func() measure.Problem {
			name := AddressText(l.Key)
			return measure.Problem{
				Type: "connection", Connection: l.Peer.ID, Name: name, Address: name,
				Peers: []string{l.Peer.Name},
				Text: fmt.Sprintf("%s gets no credit for %q at router %s, because receivers have not settled "+
					"%d of its messages, which is the limit of a link",
					Short(l.Peer.Name), Short(name), s.ID, l.UnsettledLimit),
				Advice: "Have the receivers acknowledge in smaller batches, or raise or remove linkCapacity " +
					"if the sender's listener or connector sets it. See the links",
				Command: s.here(seeLinks),
			}
		}})
	}
	return list
}

// dominantSenders finds the senders that congest an address. Each router knows only its own clients, so a list of the mesh must
// show them all. A sender that is alone at its router may only be sending a batch, so it is listed as a part of the backlog.
func dominantSenders(s *Snapshot) (list []finding) {
	for i := range s.DominantSenders {
		d := &s.DominantSenders[i]
		list = append(list, finding{key: d.ID, since: d.Since, describe: func() measure.Problem { return s.dominantSender(d) }})
	}
	return sortedByKey(list)
}

func (s *Snapshot) dominantSender(d *DominantSender) measure.Problem {
	name := AddressText(d.Key)
	p := measure.Problem{
		Type: "connection", Connection: d.Peer.ID, Name: name, Address: name,
		Peers:   []string{cmp.Or(d.Peer.Container, d.Peer.Host)},
		Advice:  "Fix the sender, add receivers, or set maxMessagesPerSecond in the sender's user group. To close its connection",
		Command: s.here(fmt.Sprint("sluice manage close ", d.Peer.ID)),
	}
	to := fmt.Sprintf("to %q", Short(name))
	if name == "" {
		to = "on anonymous links"
		p.Heading = "One sender dominates the anonymous links"
	}
	p.Text = fmt.Sprintf("%s (%s) at router %s sends %s faster than the receivers can follow: they take %s from it. "+
		"It has %d of the %s that this router's clients have in flight there",
		Short(p.Peers[0]), Short(d.Peer.origin()), s.ID, to, rateText(d.Rate), d.InFlight, Count(int(d.Total), "message"))
	if d.Limit > 0 {
		p.Advice = fmt.Sprintf("Fix the sender, add receivers, or lower maxMessagesPerSecond in the sender's user group from %d. "+
			"To close its connection", d.Limit)
	}
	if d.Alone {
		p.Cause, p.Partial = backlogCause(name), true
		p.Heading = "One sender outpaces its receivers"
		p.Advice = "A batch needs no action. If other senders wait behind it, add receivers, or limit its user with maxMessagesPerSecond. See the senders"
		p.Command = withPattern(seeTraffic, name) + " --all"
	}
	if d.Alone && d.WorkQueue { // so that the entry keeps its heading while the workers' router takes the backlog for shrinking
		p.Heading = fmt.Sprintf(slowWorkersHeading, measure.Cut(name, maxHeadingName))
	}
	return p
}

// jobOwners finds the users whose jobs take too much memory, the heaviest first.
func jobOwners(s *Snapshot) (list []finding) {
	heavier := func(a, b JobOwner) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Tenant, b.Tenant), cmp.Compare(a.User, b.User))
	}
	for _, o := range slices.SortedFunc(slices.Values(s.JobOwners), heavier) {
		who := fmt.Sprintf("user %q", Short(o.User))
		if o.Tenant != "" {
			who += fmt.Sprintf(" of tenant %q", Short(strings.TrimSuffix(o.Tenant, "/")))
		}
		list = append(list, s.aboutRouter(measure.Problem{
			Key: fmt.Sprintf("jobs of %q %q", o.Tenant, o.User),
			Text: fmt.Sprintf("router %s holds back new senders of %s, because that user's earlier senders have left about %.1f MiB of jobs "+
				"that no worker has finished", s.ID, who, float64(o.Bytes)/(1<<20)),
			Advice:  "Start the workers, give jobs a ttl, or raise memoryLimit. See where the jobs wait",
			Command: seeTraffic,
		})...)
	}
	return list
}
