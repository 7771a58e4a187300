package live

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/amqp/clock"
	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
	"sluice/router/forward/pending"
)

// The values of the management attribute waitsFor, which is coarser than waitReason.
const (
	forReceiver  = "receiver"          // somebody who receives from the address
	forReceivers = "receivers"         // room on the way to the receivers, who are slow
	forAddress   = "address"           // fewer messages that wait at the address
	forCredit    = problems.ForCredit  // credit of the receivers, which is used up or was never given
	forOutcome   = problems.ForOutcome // a receiver that has a message to settle it
	forRouter    = "router"            // another router that has a message to tell an outcome
	forWindow    = problems.ForWindow  // room in the window of the receiver's session
	forSocket    = problems.ForSocket  // the receiver to read
	forMemory    = "memory"            // the messages that its connection has sent before to be taken
	forStream    = "stream"            // what its incomplete message waits for (streams.go)
	forRate      = "rate"              // its turn under the rate limit of its user
)

// The reasons that a link does not know itself.
const (
	readsPausedForMemory  links.WaitReason = "read-paused-memory"
	readsPausedForFilters links.WaitReason = "read-paused-filters"
	waitsForDeadLetter    links.WaitReason = "dead-letter"
)

// A waitClass translates a reason to waitsFor.
type waitClass struct {
	waitsFor string
	// backlog says that the sender's earlier messages are the cause, if it has any. It then waits for what they wait for.
	backlog bool
}

// waitClasses has each reason that a links.Status can have. A test in tests/arch compares it with their declarations.
var waitClasses = map[links.WaitReason]waitClass{
	"no-receiver":          {waitsFor: forReceiver},
	"address-full":         {waitsFor: forAddress},
	"spool-full":           {waitsFor: forAddress},
	"spool-failing":        {waitsFor: forAddress},
	"multicast-full":       {waitsFor: forAddress},
	"subscription-full":    {waitsFor: forAddress},
	"downstream-full":      {waitsFor: forAddress},
	"discovery":            {waitsFor: forAddress},
	"departed-senders":     {waitsFor: forAddress},
	"poll-gap":             {backlog: true},
	"link-capacity":        {backlog: true},
	"link-bytes":           {backlog: true},
	"unsettled-limit":      {backlog: true},
	"receiver-demand":      {backlog: true},
	"durable-job":          {backlog: true},
	"stopped":              {backlog: true},
	"subscription-barrier": {backlog: true},
	"startup":              {backlog: true},
	"memory-quota":         {backlog: true, waitsFor: forMemory},
	"rate-limit":           {waitsFor: forRate},
	"outgoing-bytes":       {waitsFor: forReceivers},
	"unbound-message":      {waitsFor: forReceivers},
	"stream-order":         {waitsFor: forReceivers},
	"stream-link":          {waitsFor: forReceivers},
	"session-window":       {waitsFor: forWindow},
	"no-credit":            {waitsFor: forCredit},
	"socket":               {waitsFor: forSocket},
}

// waitOf returns the attributes waitReason and waitsFor of a link, under the lock of its connection.
func (st *State) waitOf(k *knownLink, l *links.Status) (links.WaitReason, string) {
	if !l.In {
		return st.receiverWait(k, l)
	}
	reason, waits := senderReason(k.conn.Driver, k.link, l), st.senderWaitsFor(k, l)
	k.deadLetterKey = ""
	if to, readerWaits := st.deadLetterWait(k, waits); to != nil && !k.conn.Driver.Paused() {
		k.deadLetterKey, reason, waits = to.Key, waitsForDeadLetter, readerWaits
	}
	return reason, waits
}

// deadLetterWait returns the dead-letter address that holds a sender up, or nil, and the value of the attribute waitsFor at that
// address. The argument waits is the value of waitsFor at the address that the sender sends to.
func (st *State) deadLetterWait(k *knownLink, waits string) (*forward.Address, string) {
	if t := k.tally.DeadLetters; t != nil {
		to, _ := t.Of.(*forward.Address)
		switch {
		case to == nil:
		case t.Waits != 0 && to.View().Destinations == 0:
			return to, forReceiver
		case t.Old > 0:
			return to, st.pendingFor(t, to)
		}
	}
	// While the dead-letter address is full, the jobs that were given up fill their queue, which holds up all its senders.
	if !slices.Contains([]string{forAddress, forCredit, forReceiver, forReceivers}, waits) {
		return nil, ""
	}
	a := st.addressOf(k.key())
	if a == nil {
		return nil, ""
	}
	queue := st.seen.facts.workQueue(a)
	if queue == nil || !queue.DeadLettersWait {
		return nil, ""
	}
	to := st.addressOf("M0" + queue.DeadLetter)
	if to != nil && to.View().Destinations == 0 {
		return to, forReceiver
	}
	return to, forAddress
}

// senderReason is the reason of an incoming link, unless its connection or its pending messages have a deeper one.
func senderReason(d *driver.Driver, link transport.Link, l *links.Status) links.WaitReason {
	conn := d.Conn()
	switch {
	case d.Paused():
		return readsPausedForMemory
	case conn.Holder().Suspended():
		return readsPausedForFilters
	}
	return cmp.Or(pending.ReasonOf(conn, link), l.WaitReason)
}

// senderWaitsFor translates the reason of an incoming link. A sender also waits for outcomes that are overdue.
func (st *State) senderWaitsFor(k *knownLink, l *links.Status) string {
	class, overdue := waitClasses[l.WaitReason], k.tally.Old > 0
	switch {
	case l.Paused:
	case l.Routed():
		if other := st.seen.links[l.Other]; other != nil && overdue {
			return cmp.Or(class.waitsFor, other.unsettledFor())
		}
	case overdue && k.conn.Peer().Class() == links.Endpoint: // a router waits for what the next link waits for
		return st.pendingFor(&k.tally, st.addressOf(k.key()))
	case class.backlog && l.Credit > 0:
		return ""
	case class.backlog:
		return cmp.Or(st.backlogWaitsFor(k, l), class.waitsFor)
	}
	return class.waitsFor
}

// backlogWaitsFor says what the earlier messages of a sender wait for, if it has any.
func (st *State) backlogWaitsFor(k *knownLink, l *links.Status) string {
	switch a := st.addressOf(l.Key); {
	case a == nil: // an anonymous link
		if k.conn.Role == config.RoleNormal && l.MessageBytes > 0 {
			return forAddress
		}
	case a.Gate() == links.GateFull:
		return forAddress
	case l.Unsettled > 0:
		return st.pendingFor(&k.tally, a)
	}
	return ""
}

// pendingFor says what the messages of a sender wait for that have no outcome. Those
// that wait at the address count before those that somebody has.
func (st *State) pendingFor(t *links.Outstanding, a *forward.Address) string {
	old := clock.At(st.seen.looked.Add(-stuckAfter))
	waits := t.Waits != 0 && (t.Waits < old || t.Old == 0)
	if a != nil && a.Distribution == forward.Multicast {
		waits = a.View().Waiting > 0
	}
	switch {
	case waits && a != nil && !a.Takes(), st.seen.facts.awaitedSubscription(a) != nil:
		return forReceiver
	case waits && a != nil && st.seen.facts.receiverCredit(a) > 0:
		return forReceivers
	case waits:
		return forCredit
	case t.Away:
		return forRouter
	}
	return forOutcome
}

// receiverWait is waitOf for an outgoing link.
func (st *State) receiverWait(k *knownLink, l *links.Status) (links.WaitReason, string) {
	if k.conn.Driver.Paused() {
		return readsPausedForMemory, forMemory // it may have given credit that has not been read
	}
	reason, waits := l.WaitReason, waitClasses[l.WaitReason].waitsFor
	if waits == forCredit && !st.hasMessagesFor(l) {
		reason, waits = "", ""
	}
	overdue := k.tally.Oldest != 0 && st.seen.looked.Sub(k.next) >= stuckAfter
	switch {
	case !overdue:
	case waits == forCredit && l.Window == 0:
		waits = forWindow
	case waits == forCredit || waits == "":
		waits = k.unsettledFor()
	}
	return reason, waits
}

// hasMessagesFor reports whether messages wait for an outgoing link. It cannot see those at its address.
func (st *State) hasMessagesFor(l *links.Status) bool {
	a := st.addressOf(l.Key)
	if l.Unsent > 0 || l.Routed() || a == nil || l.Role == links.RoleStandby {
		return l.Unsent > 0
	}
	v := a.View()
	return (v.Waiting > 0 || v.Wanted > 0) && !a.Lasting().Absent // an edge router keeps its link for the jobs during an absence
}

// unsettledFor says what a link waits for on which messages were sent that are not
// settled.
func (k *knownLink) unsettledFor() string {
	if k.conn.Peer().Class() == links.Endpoint {
		return forOutcome
	}
	return forRouter
}

// maxPeers is how many peers are named that a link waits for.
const maxPeers = 3

// whom names those that a link waits for, as far as they are known.
func (st *State) whom(k *knownLink, key string, name func(*Connection) string) []string {
	switch {
	case !k.in:
		return []string{name(k.conn)}
	case k.other != nil:
		if other := st.known(k.other); other != nil {
			return []string{name(other.conn)}
		}
		return nil
	}
	if to := awaitedSubscription(st.addressOf(key)); to != nil {
		return []string{"subscription " + problems.Short(problems.AddressText(to.Key))}
	}
	forDestinations := slices.Contains([]string{forCredit, forOutcome, forRouter, forReceivers, forAddress}, k.waits)
	if a := st.addressOf(key); a != nil && forDestinations {
		if names := st.slowestSubscribers(a, name); len(names) > 0 {
			return names
		}
	}
	switch k.waits {
	case forCredit:
		return st.cause(key, name, func(k *knownLink) bool { return !k.noCredit.IsZero() },
			func(f *forward.FarView) bool { return f.NoCredit || f.Pending > 0 })
	case forOutcome:
		return st.cause(key, name, func(k *knownLink) bool { return k.tally.Deliveries > 0 }, nil)
	case forRouter:
		return st.cause(key, name, nil, func(f *forward.FarView) bool { return f.Pending > 0 })
	case forReceivers, forAddress:
		return st.cause(key, name, func(*knownLink) bool { return true },
			func(f *forward.FarView) bool { return f.NoCredit || f.Pending > 0 })
	}
	return nil
}

// cause names the receivers of an address that are meant, and the routers that have such.
// Either function may be nil, for none.
func (st *State) cause(key string, name func(*Connection) string, here func(*knownLink) bool, far func(*forward.FarView) bool) (names []string) {
	a := st.addressOf(key)
	if a == nil {
		return nil
	}
	var late []*Connection
	st.looking.Lock()
	a.Destinations(func(s *links.Sender) {
		if k := st.seen.links[s]; here != nil && k != nil && here(k) && len(late) < maxPeers && !slices.Contains(late, k.conn) {
			late = append(late, k.conn)
		}
	})
	st.looking.Unlock()
	for _, c := range late {
		names = append(names, name(c))
	}
	for _, f := range a.Far() {
		if far != nil && len(names) < maxPeers && far(&f) {
			names = append(names, "router "+f.Hop)
		}
	}
	return names
}

// label is name with the number of a client's connection, since clients may share a container-id.
func (c *Connection) label() string {
	if c.Peer().Class() != links.Endpoint {
		return c.name()
	}
	return fmt.Sprintf("%s (connection %d)", problems.Short(c.name()), c.ID)
}

// name is the peer's container-id, behind a word for a router.
func (c *Connection) name() string { return c.qualify(c.container()) }

func (c *Connection) qualify(id string) string {
	switch {
	case c.Peer().Class() == links.Endpoint:
		return id
	case c.Role == config.RoleEdge && c.In:
		return "edge router " + id
	default:
		return "router " + id
	}
}
