package tap

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/qd"
)

const (
	// A neighbour that has the tap from elsewhere is asked again after retryDuplicate, since it may lose it.
	retryDuplicate = 2 * time.Second
	retryRefused   = 10 * time.Second
	// answerTimeout is how long a router may take to tell its status.
	answerTimeout = 3 * time.Second

	branchCredit = 128
)

// branches are the links of a tap to the next routers.
type branches struct {
	tap   *tap
	all   map[*Peer]*branch
	began int64 // clock.Now
}

// A branch is one neighbour. It has a link, or waits until it is asked again.
type branch struct {
	conn     *transport.Conn
	id       string
	tenant   string
	edge     bool
	link     *branchLink // nil while there is none
	asked    int64       // clock.Now
	retryAt  int64
	statuses map[string]status // of it and the routers behind it
}

// A branchLink is written under the lock of its connection, and read by the goroutine of the tap.
type branchLink struct {
	session   *transport.Session
	records   chan links.ControlMessage // has room for the credit
	supported atomic.Bool
	ended     atomic.Pointer[transport.CloseCause]
}

// grow asks the neighbours that have no link, and forgets those that have gone.
func (bs *branches) grow(now int64) {
	t := bs.tap
	if t.Identity.Edge && t.peer.Kind != Client { // an edge router does not join interior routers
		return
	}
	for key, value := range t.neighbours.Range {
		p, conn := key.(*Peer), value.(*transport.Conn)
		if bs.all[p] == nil {
			bs.all[p] = &branch{conn: conn, edge: p.Kind == Edge}
		}
		if b := bs.all[p]; b.link == nil && now >= b.retryAt {
			do(conn, func() { b.attach(p, t.request, now) })
		}
	}
	for p, b := range bs.all {
		if _, open := t.neighbours.Load(p); !open && b.link == nil {
			delete(bs.all, p)
		}
	}
}

// attach is called under the lock of the neighbour's connection.
func (b *branch) attach(p *Peer, q request, now int64) {
	b.id, b.tenant, b.asked, b.retryAt = p.Container, string(p.Tenant), now, math.MaxInt64
	var inside bool
	switch q.Address, inside = inTenant(q.Address, b.tenant); {
	case slices.Contains(q.Path, b.id):
		return
	case !p.Connection.Peer().Active():
		b.retryAt = now
		return
	case !slices.Contains(b.conn.Remote().OfferedCapabilities, qd.CapSure):
		b.set(unsupported, "it is not a sluice router")
		return
	case !inside:
		b.set(refused, "it belongs to a tenant, and has only addresses that begin with "+b.tenant)
		return
	}
	l := &branchLink{records: make(chan links.ControlMessage, branchCredit)}
	in := links.NewControlReceiver(nil, links.ControlReceiverOptions{
		Credit: branchCredit, MaxMessageSize: maxRecord,
		Deliver: func(m links.ControlMessage) {
			b.conn.Holder().Charge(int64(len(m.Bytes)))
			l.records <- m
		},
		ControlEvents: links.ControlEvents{
			Answered: func(a *frames.Attach) { l.supported.Store(slices.Contains(a.OfferedCapabilities, Capability)) },
			Ended:    func(why transport.CloseCause) { l.ended.Store(&why) },
		},
	})
	var err error
	if l.session, err = b.conn.Begin(); err == nil {
		if _, err = l.session.Attach(in, q.attach()); err != nil {
			l.session.End(nil)
		}
	}
	if err != nil {
		b.set(unreachable, amqp.Text(err))
		b.retryAt = now + int64(retryRefused)
		return
	}
	b.link = l
}

// set says what is known of a neighbour that does not speak for itself.
func (b *branch) set(state, reason string) {
	b.statuses = map[string]status{b.id: {Router: b.id, State: state, Reason: reason}}
}

// receive returns the messages and reports that have arrived, and notes all else.
func (bs *branches) receive(now int64) (list []record) {
	t := bs.tap
	for _, b := range bs.all {
		if b.link == nil {
			continue
		}
		why := b.link.ended.Load()
		for range len(b.link.records) {
			r, ok := decodeRecord(b.next())
			if !ok {
				continue
			}
			if b.edge {
				r.confine(b.id, b.tenant)
			}
			t.skipped.Add(r.Skipped)
			for _, s := range r.Routers {
				b.note(s)
				t.changed = true
			}
			if m := r.Message; m != nil && t.matches(m.Address) && tappable(address.Parse(m.Address, address.Identity{})) {
				list = append(list, record{Message: m})
			} else if r.Report != nil {
				list = append(list, record{Report: r.Report})
			}
		}
		if why != nil {
			b.ended(why, now)
			t.changed = true
		}
	}
	return list
}

// next takes a record that has arrived.
func (b *branch) next() []byte {
	m := <-b.link.records
	m.Done(messaging.Accepted)
	b.conn.Holder().Charge(-int64(len(m.Bytes)))
	return m.Bytes
}

func (b *branch) note(s status) {
	if b.statuses == nil {
		b.statuses = map[string]status{}
	}
	s.Reason = s.Reason[:min(len(s.Reason), 2*maxName)]
	if b.statuses[s.Router] = s; rank[s.State] == 0 {
		delete(b.statuses, s.Router)
	}
}

// ended decides when the neighbour is asked again.
func (b *branch) ended(why *transport.CloseCause, now int64) {
	supported := b.link.supported.Load()
	b.detach()
	b.statuses, b.retryAt = nil, now+int64(retryDuplicate)
	switch err := why.Err; {
	case err == nil || !why.Remote || err.Condition == errDuplicate.Condition || err.Condition == amqp.CondConnectionForced:
	case !supported:
		b.set(unsupported, "it is too old for taps, and does not pass them on; upgrade it")
		b.retryAt = math.MaxInt64
	default:
		b.note(status{Router: b.id, State: refused, Reason: err.Description})
		b.retryAt = now + int64(retryRefused)
	}
}

func (b *branch) detach() {
	do(b.conn, func() { b.link.session.End(nil) })
	for range len(b.link.records) {
		b.next()
	}
	b.link = nil
}

// statuses returns those of all routers behind this one. The first interior router adds those that no branch has reached.
func (bs *branches) statuses(now int64) map[string]status {
	t, all := bs.tap, map[string]status{}
	add := func(s status) {
		if rank[s.State] > rank[all[s.Router].State] && !slices.Contains(t.Path, s.Router) {
			all[s.Router] = s
		}
	}
	for _, b := range bs.all {
		for _, s := range b.statuses {
			add(s)
		}
		if b.link != nil && len(b.statuses) == 0 && now-b.asked >= int64(answerTimeout) {
			add(status{Router: b.id, State: unreachable, Reason: "it does not answer"})
		}
	}
	if t.peer.Kind != Interior && now-bs.began >= int64(answerTimeout) {
		for _, id := range t.Routers() {
			add(status{Router: id, State: unreachable, Reason: "no router that passes taps on is connected to it"})
		}
	}
	return all
}

func (bs *branches) close() {
	for _, b := range bs.all {
		if b.link != nil {
			b.detach()
		}
	}
}
