package live

import (
	"fmt"
	"slices"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/internal/problems"
	"sluice/router/forward"
)

// What a link waits for, as management says it.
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
)

// waitsFor says what keeps a link from going on, under the lock of its
// connection; nothing if it could, or has nothing to do.
func (st *State) waitsFor(k *knownLink, l *links.Status) string {
	switch {
	case !l.In:
		return st.receiverWaitsFor(k, l)
	case l.Paused:
		return forReceivers
	case !l.Routed():
		return st.senderWaitsFor(k, l)
	case l.Crowded:
		return forWindow
	case l.Credit == 0 && (!l.Onward || l.Available > 0):
		return forCredit
	}
	if other := st.seen.links[l.Other]; other != nil && k.tally.Old > 0 {
		return other.unsettledFor()
	}
	return ""
}

// senderWaitsFor is waitsFor for a link on which a peer sends.
func (st *State) senderWaitsFor(k *knownLink, l *links.Status) string {
	a := st.addressOf(k.key())
	switch {
	case k.conn.Peer().Class() == links.Endpoint && k.tally.Old > 0:
		return st.pendingFor(k, a) // links between routers wait for what the next one waits for
	case l.Crowded:
		return forWindow
	case a != nil && !a.Takes() && !welcomed(a, k.link):
		return forReceiver // the credit that it may still have is of no use
	case l.Credit > 0:
		return ""
	case l.Key == "" && (k.unexplained(l) || k.hasUndelivered(l)):
		return forAddress // that it, or its user's earlier links, have filled
	case a == nil || l.Key == "":
		return ""
	case a.Gate() == links.GateClosed && !welcomed(a, k.link):
		return forReceiver
	case a.Gate() == links.GateFull:
		return forAddress
	case l.Unsettled > 0:
		return st.pendingFor(k, a)
	case k.conn.Driver.Conn().Holder().Waits():
		return forMemory
	case (a.Publishes() || a.Spreads()) && k.unexplained(l):
		return forAddress // that it feeds
	}
	return ""
}

// welcomed reports whether a link is a JMS publisher that needs no receiver.
func welcomed(a *forward.Address, l transport.Link) bool {
	described, ok := l.(interface{ Info() links.Info })
	return ok && a.Welcomes(described.Info())
}

// unexplained reports whether a client's link lacks credit for no reason of its own.
func (k *knownLink) unexplained(l *links.Status) bool {
	idle := l.Unsettled == 0 && !l.Stopped && !k.conn.Driver.Conn().Holder().Waits()
	return idle && k.conn.Peer().Class() == links.Endpoint && k.conn.Role == config.RoleNormal
}

// hasUndelivered reports whether messages of a client's sender wait in this router.
func (k *knownLink) hasUndelivered(l *links.Status) bool {
	return k.conn.Role == config.RoleNormal && l.MessageBytes > 0
}

// pendingFor says what the messages of a sender wait for that have no outcome. Those
// that wait at the address count before those that somebody has.
func (st *State) pendingFor(k *knownLink, a *forward.Address) string {
	old := clock.At(st.seen.looked.Add(-stuckAfter))
	waits := k.tally.Waits != 0 && (k.tally.Waits < old || k.tally.Old == 0)
	if a != nil && a.Distribution == forward.Multicast {
		waits = a.View().Waiting > 0
	}
	switch {
	case waits && a != nil && a.Measure().Credit > 0:
		return forReceivers
	case waits:
		return forCredit
	case k.tally.Away:
		return forRouter
	}
	return forOutcome
}

// receiverWaitsFor is waitsFor for a link on which a peer receives.
func (st *State) receiverWaitsFor(k *knownLink, l *links.Status) string {
	if k.conn.Driver.Paused() {
		return forMemory // it may have given credit that has not been read
	}
	has := l.Unsent > 0
	if a := st.addressOf(l.Key); a != nil && !l.Routed() && !has && l.Credit == 0 {
		v := a.View()
		has = v.Waiting > 0 || v.Wanted > 0
	}
	late := k.tally.Oldest != 0 && st.seen.looked.Sub(k.next) >= stuckAfter
	switch {
	case k.conn.Driver.Conn().Blocked.Load() && l.OutgoingBytes > 0:
		return forSocket
	case l.Stream.Cause != "" && !late:
		return "" // it cannot take another message before the rest of this one has come
	case l.Window == 0 && l.Unsent == 0 && l.OutgoingBytes > 0: // in the middle of a message
		return forWindow
	case has && l.Credit == 0 && !late:
		return forCredit
	case has && l.Window == 0:
		return forWindow
	case late:
		return k.unsettledFor()
	}
	return ""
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
func (c *Connection) name() string {
	switch id := c.container(); {
	case c.Peer().Class() == links.Endpoint:
		return id
	case c.Role == config.RoleEdge && c.In:
		return "edge router " + id
	default:
		return "router " + id
	}
}
