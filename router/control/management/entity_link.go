package management

import (
	"strconv"
	"strings"
	"time"

	"sluice/amqp/messaging"
)

func (d *Desk) linkKind() *kind {
	find := func(r LinkRange) []uint64 {
		ids, _ := d.router.FindLinks(r)
		return ids
	}
	k := linkGetters.indexedKind("router.link", func() []uint64 { return find(LinkRange{}) }, d.router.Link)
	k.part = func(s *selection, rows int) *list { return d.linkList(k, LinkRange{Count: rows, Match: linkFilter(s)}) }
	k.named = func(name string) (string, bool) {
		ids := find(LinkRange{Match: func(l LinkNames) bool { return l.Name == name }})
		if len(ids) == 0 {
			return "", false
		}
		return identityOf(ids[0]), true
	}
	k.update = func(identity string, a attributes) error {
		id, _ := strconv.ParseUint(identity, 10, 64)
		switch a["adminStatus"] {
		case nil:
			return badRequest("only the adminStatus of a link can be changed")
		case "disabled":
			return d.router.DetachLink(id)
		}
		return nil
	}
	return k
}

// linkList lists a range of the links. Each extension at least doubles the list, so that reading it to its end takes
// linear time.
func (d *Desk) linkList(k *kind, r LinkRange) *list {
	var ids []uint64
	l := linkGetters.numberedList(k, &ids, d.router.Link)
	l.extend = func() {
		found, more := d.router.FindLinks(r)
		ids = append(ids, found...)
		l.len, l.bytes = len(ids), 8*int64(cap(ids))
		if !more {
			l.extend = nil
		}
		if len(ids) > 0 {
			r.After, r.Count = ids[len(ids)-1], max(r.Count, len(ids))
		}
	}
	l.extend()
	return l
}

// linkFilter returns the LinkRange.Match of a selection.
func linkFilter(s *selection) func(LinkNames) bool {
	test := s.prefilter("name", "linkName", "owningAddr", "connectionContainer")
	if test == nil {
		return nil
	}
	var values []string
	return func(l LinkNames) bool {
		values = append(values[:0], l.Name, l.Name, l.Key, l.Container)
		return test(values)
	}
}

// linkPriority is the priority of what a link carries, the default where it
// carries all, as tools expect.
func linkPriority(l *Link) uint32 {
	switch {
	case l.Priority >= 0:
		return uint32(l.Priority)
	case l.Type == "router-control":
		return 9
	}
	return messaging.DefaultPriority
}

// Links of the control plane have no counters. Their delays are 0, because tools add them up.
var linkGetters = getters[Link]{
	"name":                   func(l *Link) any { return l.Name },
	"identity":               func(l *Link) any { return identityOf(l.ID) },
	"linkName":               func(l *Link) any { return l.Name },
	"linkType":               func(l *Link) any { return l.Type },
	"linkDir":                func(l *Link) any { return direction(l.In) },
	"owningAddr":             func(l *Link) any { return orNil(l.Key) },
	"trafficAddress":         func(l *Link) any { return orNil(l.TrafficAddress) },
	"connectionId":           func(l *Link) any { return identityOf(l.Connection) },
	"connectionContainer":    func(l *Link) any { return orNil(l.Container) },
	"peer":                   func(l *Link) any { return when(l.Peer != 0, identityOf(l.Peer)) },
	"adminStatus":            func(_ *Link) any { return "enabled" },
	"operStatus":             func(_ *Link) any { return "up" },
	"priority":               func(l *Link) any { return linkPriority(l) },
	"capacity":               func(l *Link) any { return when(l.Counted, l.Capacity) },
	"undeliveredCount":       func(l *Link) any { return when(l.Counted, uint64(l.Undelivered)) },
	"unsettledCount":         func(l *Link) any { return when(l.Counted, uint64(l.Unsettled)) },
	"deliveryCount":          func(l *Link) any { return when(l.Counted, l.Deliveries) },
	"presettledCount":        func(l *Link) any { return when(l.Counted, l.Presettled) },
	"droppedPresettledCount": func(l *Link) any { return when(l.Counted, l.DroppedPresettled) },
	"acceptedCount":          func(l *Link) any { return when(l.Counted, l.Accepted) },
	"rejectedCount":          func(l *Link) any { return when(l.Counted, l.Rejected) },
	"releasedCount":          func(l *Link) any { return when(l.Counted, l.Released) },
	"modifiedCount":          func(l *Link) any { return when(l.Counted, l.Modified) },
	"deliveriesStuck":        func(l *Link) any { return when(l.Counted, uint64(l.Stuck)) },
	"settleRate":             func(l *Link) any { return when(l.Counted, l.Rate) },
	"creditAvailable":        func(l *Link) any { return when(l.Counted, l.Credit) },
	"sessionWindow":          func(l *Link) any { return when(l.Counted, l.Window) },
	"incomingBytes":          func(l *Link) any { return when(l.Counted, l.IncomingBytes) },
	"messageBytes":           func(l *Link) any { return when(l.Counted, l.MessageBytes) },
	"outgoingBytes":          func(l *Link) any { return when(l.Counted, l.OutgoingBytes) },
	"transferredBytes":       func(l *Link) any { return when(l.Counted, l.TransferredBytes) },
	"missedCount":            func(l *Link) any { return when(l.Counted, l.Missed) },
	"deliveriesDelayed1Sec":  func(l *Link) any { return l.Delayed },
	"deliveriesDelayed10Sec": func(l *Link) any { return l.VeryDelayed },
	"zeroCreditSeconds":      func(l *Link) any { return uint32(l.NoCredit / time.Second) },
	"waitsFor":               func(l *Link) any { return orNil(l.WaitsFor) },
	"receiverRole":           func(l *Link) any { return orNil(l.ReceiverRole) },
	"waitReason":             func(l *Link) any { return orNil(l.WaitReason) },
	"waitsForAddress":        func(l *Link) any { return orNil(l.WaitsForAddress) },
	"waitsForPeer":           func(l *Link) any { return orNil(strings.Join(l.WaitsForPeer, ", ")) },
	"streamWaitsFor":         func(l *Link) any { return orNil(l.StreamWaitsFor) },
	"waitsSeconds":           func(l *Link) any { return when(l.WaitsFor != "", uint32(l.Waits/time.Second)) },
	"oldestUnsettledSeconds": func(l *Link) any { return age(l.Oldest) },
}
