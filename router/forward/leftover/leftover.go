package leftover

import (
	"maps"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/base/lock"
)

// A Ledger records, for one router, the messages that each user's departed links have left behind. The zero value is empty.
type Ledger struct {
	mu      lock.Mutex[Ledger] // guards the fields below, and those of each user
	users   map[accountKey]*user
	jobs    jobCharges
	orphans map[Orphan]*transport.Conn
	sweep   *time.Timer // nil unless there are backlogs or jobs
	closed  bool
}

type user struct {
	addresses int // number of full addresses that the user is charged with
	waiting   map[*links.Receiver]struct{}

	backlogs  map[Backlog]float64 // the fraction of a high watermark that each backlog takes
	shares    float64             // their sum
	over      bool                // shares has reached 1, and has not yet fallen to half
	goodUntil int64               // hasBacklogs does not recount before this time, by clock.Now
}

func (u *user) blocked() bool { return u.addresses > 0 || u.over }

// An Account is one user in a Ledger. Equal accounts stand for the same user. The zero value never waits.
type Account struct {
	ledger *Ledger
	key    accountKey
}

// An accountKey names a user. For routed links it may name another router or a target instead.
type accountKey struct {
	tenant, user   string
	router, target string
	routed         bool // the leftovers of routed links hold back no anonymous link
	scope          scope
}

// A scope says which kind of leftovers an account counts. The zero value is for the backlogs that hold back links.
type scope uint8

const (
	userQueues scope = iota + 1 // queues.go
	tenantQueues

	// Jobs add up in these (jobs.go). Each is a part of the next.
	queueJobs  // that a user's anonymous links have sent to one queue
	targetJobs // of one user, whose anonymous links count as one target
	userJobs
	tenantJobs
)

// within returns the user's account for a scope, or the tenant's.
func (a Account) within(s scope, target string) Account {
	a.key.scope = s
	a.key.target = target
	if s == tenantQueues || s == tenantJobs {
		a.key.user = ""
	}
	return a
}

// Account returns the account of a user. Users with the same name in different tenants have different accounts.
func (l *Ledger) Account(tenant, user string) Account {
	return Account{l, accountKey{tenant: tenant, user: user}}
}

// A Backlog is a set of messages that a departed client has left where no address of this router has a watermark for them.
type Backlog interface {
	// Recount calls SetBacklog. It is called under no lock of an address, at least once a second.
	Recount()
}

// Charge charges the user with one more full address. The address calls GateChanged when it has room again.
func (a Account) Charge() { a.update(nil, func(u *user) { u.addresses++ }) }

// GateChanged undoes one Charge.
func (a Account) GateChanged(by *transport.Conn) { a.update(by, func(u *user) { u.addresses-- }) }

// SetBacklog records which fraction of a high watermark b takes; 0 when it is gone. The backlogs of a user count as a full
// address from when their fractions add up to 1 until they are down to half. SetBacklog reports whether they currently
// count as one.
func (a Account) SetBacklog(b Backlog, share float64, by *transport.Conn) (over bool) {
	a.update(by, func(u *user) {
		u.shares += share - u.backlogs[b]
		if share == 0 {
			delete(u.backlogs, b)
		} else {
			u.backlogs[b] = share
			a.ledger.scheduleSweep()
		}
		u.over = u.shares >= 1 || (u.over && u.shares > 0.5)
		over = u.over
	})
	return over
}

// Recount brings the backlogs up to date, if they keep links waiting. It is called under no lock of an address.
func (a Account) Recount() {
	var list []Backlog
	a.with(func(u *user) {
		if u.over {
			list = slices.Collect(maps.Keys(u.backlogs))
		}
	})
	for _, b := range list {
		b.Recount()
	}
}

// scheduleSweep schedules recountAll in one second, unless it is already scheduled or the ledger is closed. The caller
// holds l.mu.
func (l *Ledger) scheduleSweep() {
	if l.sweep == nil && !l.closed {
		l.sweep = time.AfterFunc(time.Second, l.recountAll)
	}
}

// recountAll brings all backlogs and jobs up to date. If any remain, the next sweep is scheduled.
func (l *Ledger) recountAll() {
	var list []Backlog
	l.mu.Lock()
	l.sweep = nil
	l.jobs.recount()
	if len(l.jobs.links) > 0 {
		l.scheduleSweep()
	}
	for _, u := range l.users {
		list = slices.AppendSeq(list, maps.Keys(u.backlogs))
	}
	l.mu.Unlock()
	for _, b := range list {
		b.Recount()
	}
}

// update changes the user, and wakes the links that need not wait any more.
func (a Account) update(by *transport.Conn, change func(*user)) {
	l := a.ledger
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.users[a.key]
	if u == nil {
		if l.users == nil {
			l.users = make(map[accountKey]*user)
		}
		u = &user{waiting: make(map[*links.Receiver]struct{}), backlogs: make(map[Backlog]float64)}
		l.users[a.key] = u
	}
	change(u)
	if u.blocked() {
		return
	}
	for r := range u.waiting {
		r.GateChanged(by)
	}
	clear(u.waiting)
	if len(u.backlogs) == 0 {
		delete(l.users, a.key)
	}
}

// Wait reports whether a new link has to be limited. If so, it is woken when the limit ends.
func (a Account) Wait(r *links.Receiver) (waits bool) {
	a.with(func(u *user) {
		waits = u.blocked()
		if waits {
			u.waiting[r] = struct{}{}
		}
	})
	return waits
}

const (
	// maxBacklogs is the maximum number of backlogs of one user. It is limited because each backlog is recounted every
	// second.
	maxBacklogs = 4096
	// defaultMemory is how many bytes of messages a router without a memory limit holds before users are Exhausted.
	defaultMemory = 256 << 20
)

// Exhausted reports whether the limited links of a user must stop entirely. They must when the user has maxBacklogs
// backlogs, or when half of the memory is in use, so that other clients keep their quotas.
func Exhausted(a Account, memory *buffers.Pool) (exhausted bool) {
	a.with(func(u *user) { exhausted = len(u.backlogs) >= maxBacklogs })
	if memory.Limit() == 0 {
		return exhausted || memory.InUse() >= defaultMemory
	}
	return exhausted || memory.Free() < memory.Limit()/2
}

// Forget removes a departing link from the links that Wait has registered, if it is among them.
func (a Account) Forget(r *links.Receiver) {
	a.with(func(u *user) { delete(u.waiting, r) })
}

// with calls f if the user has left something behind.
func (a Account) with(f func(*user)) {
	if l := a.ledger; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		if u := l.users[a.key]; u != nil {
			f(u)
		}
	}
}
