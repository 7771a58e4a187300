package tap

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/wire"
)

const (
	// A neighbour that already has the tap from another router is asked again after retryDuplicate, since it may lose that
	// link.
	retryDuplicate = 2 * time.Second
	retryRefused   = 10 * time.Second
	// answerTimeout is how long a router may take to report its status.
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
	heard    int64       // when its last record has arrived; 0 before the first
	retryAt  int64
	statuses map[string]status // of it and the routers behind it

	isDone      bool // it has finished its search
	isDuplicate bool // it has the tap from another router
}

// A branchLink is written under the lock of its connection, and read by the goroutine of the tap.
type branchLink struct {
	session *transport.Session
	records []links.ControlMessage // guarded by the lock of the connection
	arrived atomic.Bool            // there may be records
	ended   atomic.Pointer[transport.CloseCause]
}

// grow attaches the tap to the neighbours that have no link and are due to be asked, and forgets the neighbours that have
// disconnected.
func (bs *branches) grow(now int64) {
	t := bs.tap
	if t.Identity.Edge && t.peer.Kind != Client { // an edge router does not join interior routers
		return
	}
	for key, value := range t.neighbours.Range {
		p := key.(*Peer)
		conn := value.(*transport.Conn)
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

// attach asks the neighbour for the tap, or records why it cannot be asked. It is called under the lock of the neighbour's
// connection.
func (b *branch) attach(p *Peer, q request, now int64) {
	b.id = p.Container
	b.tenant = string(p.Tenant)
	b.asked = now
	b.retryAt = math.MaxInt64
	var inside bool
	switch q.Address, inside = inTenant(q.Address, b.tenant); {
	case slices.Contains(q.Path, b.id):
		return
	case q.isSearch() && !wire.Searches(b.conn.Remote()):
		b.set(unsupported, "it does not run sluice 0.10 or later")
		return
	case !p.Connection.Peer().Active():
		b.retryAt = now
		return
	case !isSluice(b.conn):
		b.set(unsupported, "it is not a sluice router")
		return
	case !inside && !q.isSearch():
		b.set(refused, "it belongs to a tenant, and has only addresses that begin with "+b.tenant)
		return
	}
	l := new(branchLink)
	in := links.NewControlReceiver(nil, links.ControlReceiverOptions{
		Credit: branchCredit, MaxMessageSize: maxRecord,
		Deliver: func(m links.ControlMessage) {
			b.conn.Holder().Charge(int64(len(m.Bytes)))
			l.records = append(l.records, m)
			l.arrived.Store(true)
		},
		ControlEvents: links.ControlEvents{Ended: func(why transport.CloseCause) { l.ended.Store(&why) }},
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

// set records the status of a neighbour that does not report its own.
func (b *branch) set(state, reason string) {
	b.statuses = map[string]status{b.id: {Router: b.id, State: state, Reason: reason}}
}

// A batch is the messages and reports that one step takes from all branches together. Each neighbour may send at the
// tap's rate, and there may be thousands.
type batch struct {
	records  []record
	messages int   // how many more messages it has room for
	bytes    int64 // how many more bytes it has room for
}

// receive returns the messages and reports that have arrived from the branches. It also records their statuses and skip
// counts, and handles links that have ended.
func (bs *branches) receive(now int64) []record {
	t := bs.tap
	in := batch{messages: int(t.allowance), bytes: maxHeld}
	for _, b := range bs.all { // in random order, so that none is preferred
		if b.link == nil {
			continue
		}
		why := b.link.ended.Load()
		for _, m := range b.take() {
			b.heard = now
			bs.read(b, recordText(m.Bytes), &in)
		}
		if why != nil {
			b.ended(why, now)
			t.changed = true
		}
	}
	return in.records
}

// read handles one record of a branch. A message or report that the batch has no room for is not decoded.
func (bs *branches) read(b *branch, text string, in *batch) {
	t := bs.tap
	full := in.bytes <= 0
	if (full || in.messages <= 0) && strings.HasPrefix(text, messagePrefix) {
		t.skipped.Add(1)
		return
	}
	if full && strings.HasPrefix(text, reportPrefix) {
		return
	}
	r, ok := decodeRecord(text)
	if !ok {
		return
	}
	if b.edge {
		r.confine(b.id, b.tenant)
	}
	t.skipped.Add(r.Skipped)
	for _, s := range r.Routers {
		b.note(s)
		t.changed = true
	}
	switch m := r.Message; {
	case t.search != nil:
		b.isDone = b.isDone || r.Done
		t.search.relay(r.Found)
		return
	case full:
		return
	case m != nil && t.matches(m.Address) && tappable(address.Parse(m.Address, address.Identity{})):
		in.records = append(in.records, record{Message: m, size: r.size})
		in.messages = in.messages - 1
	case r.Report != nil:
		in.records = append(in.records, record{Report: r.Report, size: r.size})
	default:
		return
	}
	in.bytes -= overhead + r.size
}

// take returns the records that have arrived, and gives their credit back.
func (b *branch) take() (list []links.ControlMessage) {
	if l := b.link; l.arrived.Swap(false) {
		do(b.conn, func() { list, l.records = l.records, nil })
	}
	for _, m := range list {
		m.Done(messaging.Accepted)
		b.conn.Holder().Charge(-int64(len(m.Bytes)))
	}
	return list
}

func (b *branch) note(s status) {
	if b.statuses == nil {
		b.statuses = map[string]status{}
	}
	s.Reason = strings.Clone(s.Reason[:min(len(s.Reason), 2*maxName)])
	b.statuses[s.Router] = s
	if rank[s.State] == 0 {
		delete(b.statuses, s.Router)
	}
}

// ended handles the end of the branch's link, and decides when the neighbour is asked again.
func (b *branch) ended(why *transport.CloseCause, now int64) {
	b.detach()
	b.statuses = nil
	b.retryAt = now + int64(retryDuplicate)
	b.isDuplicate = why.Err != nil && why.Err.Condition == errDuplicate.Condition
	switch err := why.Err; {
	case err == nil || !why.Remote || b.isDuplicate || err.Condition == amqp.CondConnectionForced:
	default:
		b.note(status{Router: b.id, State: refused, Reason: err.Description})
		b.retryAt = now + int64(retryRefused)
	}
}

func (b *branch) detach() {
	do(b.conn, func() { b.link.session.End(nil) })
	b.take()
	b.link = nil
}

// statuses returns the statuses of all routers behind this one. The first interior router on the path adds the routers that
// no branch has reached.
func (bs *branches) statuses(now int64) map[string]status {
	t := bs.tap
	all := map[string]status{}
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
	if t.peer.Kind != Interior && t.search == nil && now-bs.began >= int64(answerTimeout) {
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
