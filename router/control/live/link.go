package live

import (
	"cmp"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/management"
)

// Link looks at a link.
func (st *State) Link(id uint64) (v management.Link, ok bool) {
	k, known := st.link(id)
	if !known {
		return v, false
	}
	now := time.Now()
	v = management.Link{ID: id, Connection: k.conn.ID, Stuck: k.tally.Old, WaitsFor: k.waits, Priority: -1}
	v.WaitReason = string(k.reason)
	if !k.noCredit.IsZero() {
		v.NoCredit = now.Sub(k.noCredit)
	}
	if k.waits != "" {
		v.Waits = now.Sub(k.since)
	}
	if k.tally.Oldest != 0 {
		v.Oldest = clock.Time(k.tally.Oldest)
	}
	k.conn.Driver.Do(func(tc *transport.Conn) { v.Container, ok = tc.Remote().ContainerID, st.view(&v, &k) })
	if k.other != nil {
		if other := st.known(k.other); other != nil {
			v.Peer = other.id
		}
	}
	v.Missed, _ = st.skipped(&k)
	st.looking.Lock()
	stream := st.streamWaitOf(&k)
	st.looking.Unlock()
	v.StreamWaitsFor = stream.cause
	switch key := cmp.Or(k.deadLetterKey, k.key()); {
	case !ok || k.waits == "":
	case k.in && k.stream.Since != 0 && (k.waits == forStream || k.waits == forReceivers):
		if v.WaitsForAddress = stream.key; stream.peer != nil {
			v.WaitsForPeer = []string{stream.peer.name()}
		}
	default:
		v.WaitsForAddress, v.WaitsForPeer = key, st.peersOf(&k, key)
	}
	return v, ok
}

// skipped returns how many messages the receiver on a link has missed because it was too slow, and whether
// it is being skipped now.
func (st *State) skipped(k *knownLink) (missed uint64, now bool) {
	s, counted := k.link.(links.Link)
	if !counted || k.in {
		return 0, false
	}
	if a := st.addressOf(k.address); a != nil {
		return a.Skipped(s)
	}
	return 0, false
}

// view fills in what the link itself says, under the lock of its connection. It
// returns false if the link has gone.
func (st *State) view(v *management.Link, k *knownLink) bool {
	bound, ok := k.link.(interface{ Endpoint() *transport.Endpoint })
	if !ok {
		return false
	}
	ep := bound.Endpoint()
	v.Rate = ep.SettleRate(clock.Now())
	v.Name, v.In, v.Type = ep.Name(), ep.Role() == amqp.RoleReceiver, "router-control"
	if link, ok := k.link.(links.Link); ok { // links of the control plane count nothing
		l := link.Status()
		v.Key, v.Type, v.Priority = l.Key, st.linkType(classOf(&l, k.conn.Peer().Class()), l.Key), l.Priority
		v.TrafficAddress, v.ReceiverRole = publicName(l.Key), l.Role.String()
		if s, ok := link.(interface{ Info() links.Info }); ok && !l.In && v.TrafficAddress == "" && s.Info().Dynamic {
			v.TrafficAddress = s.Info().Address
		}
		v.Capacity, v.Credit, v.Window = l.Capacity, l.Credit, l.Window
		v.Counted, v.Deliveries, v.TransferredBytes = true, l.Counters.Deliveries, l.Counters.Bytes
		v.Add(&l.Counters)
		v.DroppedPresettled, v.Undelivered, v.Unsettled = l.Dropped, l.Unsent, l.Unsettled
		v.IncomingBytes, v.MessageBytes, v.OutgoingBytes = l.SessionBytes, l.MessageBytes, l.OutgoingBytes
		if !l.In {
			v.Unsettled = int64(k.tally.Deliveries)
		}
	}
	return ep.Attached()
}

// classOf is the class of a link on a connection of the given class.
func classOf(l *links.Status, conn links.Class) links.Class {
	if l.Routed() {
		return conn
	}
	return l.Class
}

// linkType is the kind of a link, by its class and the key of its address. An edge router has one
// link for all that is inside it; its others are for its clients, and like theirs.
func (st *State) linkType(c links.Class, key string) string {
	behind := c == links.EdgeUplink && st.Edges != nil
	switch {
	case behind && key != "" && address.Class(key[0]) == address.Edge:
		return "edge-downlink"
	case behind || c == links.Endpoint:
		return "endpoint"
	}
	return "inter-router"
}
