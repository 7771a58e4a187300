package bubble

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"sluice/amqp/clock"
	"sluice/links"
	"sluice/router/forward"
)

// The audit checks that the routers have leaked no credit, memory or other resources. It reads their unexported counters by
// reflection, so that the product needs no accessors for them, and panics if a field name is outdated.

// A phase is the state of the routers in which an audit runs. A counter that must be zero in one phase must also be zero in
// the later phases.
type phase int

const (
	idle    phase = iota // no message is under way, and credit has had time to return
	stopped              // the routers have ended
)

// counters lists, for each type, the fields that must be zero or empty from each phase on. The fields in follow point to
// further objects to audit.
var counters = map[string]struct{ idle, stopped, follow string }{
	"admission.Router": {stopped: "leftovers.orphans Quota.accounts Quota.groups Quota.items"},
	"leftover.Ledger":  {idle: "users jobs.links jobs.sums"},
	"buffers.Pool":     {idle: "overflow", stopped: "holders committed footprint waiting.all"},
	"buffers.Holder":   {idle: "overflow", stopped: "held reserved committed footprint"},

	"transport.Endpoint": {follow: "session"},
	"transport.Conn":     {idle: "overflow withholding", stopped: "links names unanswered refused requested", follow: "cfg.Holder"},
	"transport.Session": {
		idle:    "backlogged incoming.backlog incoming.overflow",
		stopped: "incoming.received.count outgoing.sent.count incoming.committed incoming.incomingLinks",
		follow:  "conn",
	},

	"links.Receiver": {idle: "backlog.frames holds queued jobs", stopped: "weighed"},
	"links.Sender":   {idle: "begun departed.n queue account.held", follow: "outlet way"},
	"links.Way":      {idle: "pending pipelines", stopped: "streamLinks"},
	"links.Outlet": {
		idle: "account.held batched reserved pending returning concluded edgeLoad flowing attaching early busyLinks pipelines " +
			"partial parked kept queued",
	},

	"relay.Receiver":    {idle: "weighed backlog.frames", follow: "relay"},
	"relay.Sender":      {idle: "unsettled postings.awaited", follow: "relay"},
	"relay.Relay":       {idle: "held queue", follow: "coordinator"},
	"relay.coordinator": {stopped: "open postponed"},

	"forward.Address": {
		idle: "waits.messages senders.unrouted senders.suspended streams.waiting streams.stranded multicast.load.shared " +
			"multicast.load.streams.bytes remote.edges.sums.storedWaiting",
		stopped: "dests.credit dests.local dests.public senders.public senders.waiters " +
			"remote.edges.peers.key remote.edges.peers.many remote.edges.sums",
		follow: "dests.list",
	},
	"forward.Destination": {idle: "atQuota", follow: "Outlet"},
	"credit.Router":       {idle: "burst"},
}

// racing is true under the race detector, which would report the audit's reads without locks.
var racing bool

// creditTimeout is how long Audit waits for the counters to reach zero. It allows for the return of credit that a router has
// forgotten.
const creditTimeout = 80 * time.Second

// Audit checks that the counters of the idle phase are zero. It lets fake time pass until they are, and fails the test after
// creditTimeout. It checks nothing if a message is under way, or under the race detector. It also runs at the end of the
// test, so a test needs to call it only before disconnecting its own clients.
func (m *Mesh) Audit() {
	m.T.Helper()
	deadline := time.Now().Add(creditTimeout)
	for pause := 250 * time.Millisecond; !racing && !m.T.Failed(); pause *= 2 {
		synctest.Wait()
		var faults []string
		for _, r := range m.routers {
			if len(r.done) > 0 {
				continue
			}
			if len(r.UnderWay()) > 0 {
				return
			}
			r.rememberAddresses()
			faults = append(faults, r.audit(idle)...)
		}
		if len(faults) == 0 {
			return
		}
		if time.Now().After(deadline) {
			m.T.Errorf("no message is under way, but:\n%s", strings.Join(faults, "\n"))
			return
		}
		time.Sleep(pause)
	}
}

// rememberAddresses keeps pointers to the router's addresses and to its credit state for each peer router, so that they can
// still be audited after the router has removed them.
func (r *Router) rememberAddresses() {
	r.Inside().Shared.Table.All(func(a *forward.Address) { r.addresses[a] = true })
	if x := r.Inside().Exchange; x != nil {
		for number := range uint32(len(r.mesh.routers) + 1) {
			r.partners[x.Router(number)] = true
		}
	}
}

// An audit is the state of one pass over one router's objects.
type audit struct {
	phase   phase
	subject string
	seen    map[object]bool
	faults  []string
}

// An object identifies a value that the audit has visited. It includes the size, because a struct has the same address as
// its first field.
type object struct{ address, size uintptr }

func (r *Router) audit(p phase) (faults []string) {
	a := &audit{phase: p, subject: "router " + r.ID, seen: make(map[object]bool, 64)}
	a.visit(reflect.ValueOf(r.Inside().Shared))
	a.visit(reflect.ValueOf(r.Memory()))
	for partner := range r.partners {
		a.visit(reflect.ValueOf(partner))
	}
	if p == idle { // the ledger is swept only while the router runs
		a.visit(field(reflect.ValueOf(r.Inside().Shared), "leftovers").Addr())
	}
	if p == stopped {
		lent, _ := r.Memory().WindowPool(clock.Now() + int64(time.Minute)) // this call expires the loans of idle windows
		a.want("the used window pool", lent, 0)
		a.want("the charged memory", r.Memory().Charged(), 0)
		r.Inside().Shared.Table.Ledger.Each(func(address string, c links.BalanceCounts, _ *links.Failure) {
			a.want("the open balance of "+address, c.UnderWay(), 0)
			a.want("the messages under way at "+address, c.Messages.UnderWay(), 0)
		})
	}
	for at := range r.addresses {
		a.subject = "router " + r.ID + ", address " + at.Key
		a.visit(reflect.ValueOf(at))
		if p == idle {
			a.compareCredit(at)
		}
	}
	for l := range r.known {
		if l, ok := l.(links.Link); ok {
			a.subject = "router " + r.ID + ", link " + l.Endpoint().Name()
			a.visit(reflect.ValueOf(l))
			a.visit(reflect.ValueOf(l.Endpoint()))
		}
	}
	slices.Sort(a.faults)
	return a.faults
}

func (a *audit) want(what string, got, want int64) {
	if got != want {
		a.faults = append(a.faults, fmt.Sprintf("%s: %s is %d, want %d", a.subject, what, got, want))
	}
}

// visit checks the counters of the object that v points to, and of the objects reached through its follow fields. v may also
// be a slice of pointers.
func (a *audit) visit(v reflect.Value) {
	if v.Kind() == reflect.Slice {
		for _, each := range v.Seq2() {
			a.visit(each)
		}
		return
	}
	if !v.IsValid() || v.IsNil() {
		return
	}
	row := rowOf(v.Type().Elem())
	id := object{v.Pointer(), v.Type().Elem().Size()}
	if a.seen[id] {
		return
	}
	a.seen[id] = true
	for _, paths := range row.zero[:a.phase+1] {
		for _, p := range paths {
			if f := p.in(v); !isEmpty(f) {
				a.faults = append(a.faults, fmt.Sprintf("%s: %v.%s is %+v", a.subject, v.Type().Elem(), p.name, f))
			}
		}
	}
	for _, p := range row.follow {
		a.visit(p.in(v))
	}
}

// compareCredit checks that an address's record of its receivers' credit agrees with their links. It also checks that peer
// routers have no credit for the address, and that none of their messages waits there.
func (a *audit) compareCredit(at *forward.Address) {
	v := reflect.ValueOf(at)
	if field(v, "dests.list").Len() == 0 {
		return
	}
	view := at.View()
	a.want("the credit of other routers", int64(view.Granted), 0)
	a.want("the number of their messages", int64(view.Guests), 0)
	free, known := int64(0), true
	for _, d := range field(v, "dests.list").Seq2() {
		link := field(d, "Outlet.link")
		if link.IsNil() {
			continue
		}
		left := int64(int32(field(d, "limit").Uint() - field(d, "bound").Uint()))
		free, known = free+max(left, 0), known && field(d, "lag").IsNil()
		shared := !field(link, "hop").IsNil() // other addresses use its credit too
		if !shared && field(d, "takesCredit").Bool() && isEmpty(field(link, "journal.resend")) {
			unused := int64(int32(field(link, "credit.Limit").Uint() - field(link, "credit.DeliveryCount").Uint()))
			a.want("the credit of a receiver", left, unused-field(link, "burst.v").Int())
		}
	}
	if known {
		a.want("the sum of the credit", field(v, "dests.credit").Int(), free)
	}
}
