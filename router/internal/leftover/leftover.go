package leftover

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/lock"
)

// A Ledger has the users of a router who have left too much behind. The zero value is empty.
type Ledger struct {
	mu    lock.Mutex[Ledger]
	users map[string]*user
}

type user struct {
	addresses int // that are full
	waiting   map[*links.Receiver]struct{}
}

// An Account is one user in a Ledger. Equal accounts stand for the same user. The zero value never waits.
type Account struct {
	ledger *Ledger
	name   string
}

// Account returns that of a user.
func (l *Ledger) Account(name string) Account { return Account{l, name} }

// Charge counts one more full address. It calls GateChanged when it has room again.
func (a Account) Charge() {
	l := a.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users == nil {
		l.users = make(map[string]*user)
	}
	if l.users[a.name] == nil {
		l.users[a.name] = &user{waiting: make(map[*links.Receiver]struct{})}
	}
	l.users[a.name].addresses++
}

// GateChanged undoes one Charge. After the last, it wakes the links that wait.
func (a Account) GateChanged(by *transport.Conn) {
	l := a.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.users[a.name]
	if u.addresses--; u.addresses > 0 {
		return
	}
	delete(l.users, a.name)
	for r := range u.waiting {
		r.GateChanged(by)
	}
}

// Wait reports whether a new link has to wait. If so, it is woken when it need not any more.
func (a Account) Wait(r *links.Receiver) (waits bool) {
	a.with(func(u *user) { u.waiting[r], waits = struct{}{}, true })
	return waits
}

// Forget is for a link that leaves, and may have waited.
func (a Account) Forget(r *links.Receiver) {
	a.with(func(u *user) { delete(u.waiting, r) })
}

// with calls f if the user has been charged.
func (a Account) with(f func(*user)) {
	if l := a.ledger; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		if u := l.users[a.name]; u != nil {
			f(u)
		}
	}
}
