package table

import (
	"strings"
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/forward"
)

// Changes applies new rules to the addresses in use.
//
// Limits change in place. The distribution, fallback and phases of an Address are constant, so an Address whose rule
// differs in these is stale until it is replaced: it leaves the table, the next user creates a new Address, and the old one
// lives on until its users have left. Package reattach decides when.
type Changes struct {
	t         *Table
	wake      chan struct{} // has a buffer of one
	followers []func(old []*forward.Address)
	pauses    atomic.Int32 // number of paused addresses in all shards

	rule atomic.Pointer[func(address.Address) (forward.Treatment, bool)] // of the last Apply, for dormant addresses
}

// Changes returns the operations with which new rules reach addresses in use.
func (t *Table) Changes() *Changes { return &t.changes }

// A mismatch is how a stale address differs from its rule.
type mismatch struct {
	name         string // as clients know it
	text         string
	distribution forward.Distribution // of the rule
}

// phases lists all phases that an address can have.
const phases = "0123456789" + string(address.PhaseFallback)

func mobile(text string) address.Address {
	return address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: text}
}

// Notify makes Notified ready.
func (c *Changes) Notify() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Notified is ready when the rules, or the announcements of a stale address, may have changed.
func (c *Changes) Notified() <-chan struct{} { return c.wake }

// Apply gives every address the limits of its rule, and determines which are stale. Rule also reports
// whether a section matches the address. Apply and Replace are called from one goroutine.
func (c *Changes) Apply(rule func(address.Address) (t forward.Treatment, explicit bool)) {
	type update struct {
		a *forward.Address
		t forward.Treatment
	}
	var updates []update
	c.rule.Store(&rule)
	for i := range c.t.shards {
		s := &c.t.shards[i]
		s.mu.Lock()
		s.stale = nil
		updates = updates[:0]
		c.wakeStale(s)
		for name, e := range s.entries {
			t, explicit := rule(name)
			updates = append(updates, update{e.a, t})
			if m := c.compare(e, t, explicit); m.text != "" {
				s.setStale(e, m)
			}
		}
		s.mu.Unlock()
		for _, u := range updates {
			u.a.Control().SetLimits(u.t)
		}
	}
}

func (s *shard) setStale(e *entry, m mismatch) {
	if s.stale == nil {
		s.stale = make(map[*entry]mismatch)
	}
	s.stale[e] = m
}

// disputed reports whether other routers announce a distribution other than the new one. The argument is a bit set, as for
// SetAnnounced.
func (m *mismatch) disputed(announced uint8) bool { return announced&^(1<<m.distribution) != 0 }

// compare returns a mismatch without text if e agrees with its rule. The shard is locked.
func (c *Changes) compare(e *entry, rule forward.Treatment, explicit bool) mismatch {
	if e.name.Class != address.Mobile {
		return mismatch{}
	}
	if spec, hidden := subscription.Parse(e.name.Text); hidden {
		source := c.t.treatment(mobile(spec.Source()))
		served := serves(source, &spec)
		e.ofTopic = e.ofTopic || served
		if !e.ofTopic || served {
			return mismatch{}
		}
		if spec.Implicit {
			return mismatch{spec.Source(), "distribution from implicit topic to " + source.DistributionName(), rule.Distribution}
		}
		topic := forward.Treatment{Distribution: forward.Multicast, Topic: true}
		return mismatch{spec.Source(), topic.Differences(&source), rule.Distribution}
	}
	return differences(e.name, e.a.Shape(), e.configured, rule, explicit)
}

// differences is compare for an ordinary address, which has been made with treatment t.
func differences(name address.Address, t *forward.Treatment, configured forward.Distribution, rule forward.Treatment, explicit bool) mismatch {
	// Other routers decide where no section does, and auto-links may use what is unavailable to clients.
	if mayDiffer := !explicit || rule.Distribution == forward.Unavailable; mayDiffer && rule.Distribution == configured {
		rule.Distribution = t.Distribution
	}
	return mismatch{name.Text, t.Differences(&rule), rule.Distribution}
}

// Stale calls f for each stale address, under no lock. Name is that of the address, or the source of
// a subscription. Disputed says that another router announces a distribution other than the new one.
func (c *Changes) Stale(f func(a *forward.Address, name, differences string, disputed bool)) {
	type item struct {
		mismatch
		a        *forward.Address
		disputed bool
	}
	var list []item
	c.t.eachShard(func(s *shard) {
		for e, m := range s.stale {
			list = append(list, item{m, e.a, m.disputed(e.announced)})
		}
	})
	for _, i := range list {
		f(i.a, i.name, i.text, i.disputed)
	}
}

// SetAnnounced records the distributions with which other routers announce an address, as 1 << Distribution each.
func (c *Changes) SetAnnounced(name address.Address, distributions uint8) {
	s := c.t.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.entries[name]; e != nil && e.announced != distributions {
		e.announced = distributions
		if _, stale := s.stale[e]; stale {
			c.Notify()
		}
	}
}

// AutoLinkChanged is called when Table.AutoLinked has changed for the address text or, if many is set, for any address that
// begins with text.
func (c *Changes) AutoLinkChanged(text string, many bool) {
	if a, _ := c.t.Peek(mobile(text)); a != nil {
		a.Control().SetAutoLinked(c.t.AutoLinked(text))
	}
	if !many {
		return
	}
	prefix := mobile(text).Key()
	c.t.All(func(a *forward.Address) {
		if strings.HasPrefix(a.Key, prefix) {
			a.Control().SetAutoLinked(c.t.AutoLinked(a.Key[len(prefix)-len(text):]))
		}
	})
}

// Phases returns the addresses with this name, in all phases.
func (c *Changes) Phases(text string) (list []*forward.Address) {
	name := mobile(text)
	s := c.t.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	c.t.wake(s, name)
	for _, phase := range []byte(phases) {
		if e := s.entries[name.WithPhase(phase)]; e != nil {
			list = append(list, e.a)
		}
	}
	return list
}

// OnReplace registers f to be called, under no lock, with the addresses that Replace has taken out of the table. It is for
// users that hold an address other than by a link. OnReplace must be called before the first link attaches.
func (c *Changes) OnReplace(f func(old []*forward.Address)) { c.followers = append(c.followers, f) }

// Replaces reports whether Replace takes a out of the table. The address of a subscription stays, because its
// treatment depends on its name alone.
func (c *Changes) Replaces(a *forward.Address) bool {
	name, _ := address.ParseKey(a.Key)
	_, hidden := subscription.Parse(name.Text)
	return !hidden
}

// Replace takes addresses out of the table. The list must have all phases of each address, so that none keeps an old twin
// (fallback address).
func (c *Changes) Replace(list []*forward.Address) {
	var old []*forward.Address
	for _, a := range list {
		name, _ := address.ParseKey(a.Key)
		if !c.Replaces(a) {
			c.update(name, a, func(_ *shard, e *entry) { e.ofTopic = false })
			continue
		}
		a.Control().Withdraw()
		traffic := a.Traffic()
		evicted := c.update(name, a, func(s *shard, e *entry) {
			delete(s.entries, name)
			if s.replaced == nil {
				s.replaced = make(map[*entry]struct{})
			}
			s.replaced[e], e.replaced = struct{}{}, true
			a.Control().MoveStats(&c.t.Past)
		})
		if evicted {
			c.t.Closed.Add(a.Key, traffic)
			old = append(old, a)
		}
	}
	for _, a := range old {
		c.t.Topics.Rebind(a)
	}
	if len(old) > 0 {
		for _, f := range c.followers {
			f(old)
		}
	}
}

// update ends the staleness of a, and calls f with its shard locked. It returns false if a has left the table.
func (c *Changes) update(name address.Address, a *forward.Address, f func(*shard, *entry)) bool {
	s := c.t.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[name]
	if e == nil || e.a != a {
		return false
	}
	delete(s.stale, e)
	f(s, e)
	return true
}

// Replaced returns the addresses that have been replaced and still have users.
func (c *Changes) Replaced() (list []*forward.Address) {
	c.t.eachShard(func(s *shard) {
		for e := range s.replaced {
			list = append(list, e.a)
		}
	})
	return list
}

// Changing reports whether a, which the caller uses, has been replaced or is paused.
func (c *Changes) Changing(a *forward.Address) bool {
	name, _ := address.ParseKey(a.Key)
	s := c.t.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[name]
	return e == nil || e.a != a || s.paused[name.Text] != nil
}

// A pause holds the attaches and messages that wait until an address is resumed.
type pause struct {
	attaches map[*func(resumed bool)]struct{}
	messages map[*transport.Conn]*forward.Postponed
	order    []*forward.Postponed // the values of messages that Resume has not taken yet, oldest first
	routers  bool                 // the messages of other routers wait too
	ending   bool                 // new messages wait only if their connection still has postponed messages
}

// withPause calls f with the shard locked, if the address is paused.
func (c *Changes) withPause(text string, f func(*shard, *pause)) {
	s := c.t.shard(mobile(text))
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.paused[text]; p != nil {
		f(s, p)
	}
}

// Pause makes new senders of an address wait, and the messages of clients' anonymous links, until Resume.
func (c *Changes) Pause(text string) {
	s := c.t.shard(mobile(text))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paused == nil {
		s.paused = make(map[string]*pause)
	}
	if s.paused[text] == nil {
		s.paused[text] = &pause{attaches: make(map[*func(bool)]struct{}), messages: make(map[*transport.Conn]*forward.Postponed)}
		c.pauses.Add(1)
	}
}

// PauseRouters extends a pause to the messages that other routers send on anonymous links.
func (c *Changes) PauseRouters(text string) {
	c.withPause(text, func(_ *shard, p *pause) { p.routers = true })
}

// AnyPaused reports whether an address is paused. It takes no lock.
func (c *Changes) AnyPaused() bool { return c.pauses.Load() > 0 }

// Await registers done to be called once, under no lock, by Resume or TurnAway. It returns nil if the address is not
// paused.
func (c *Changes) Await(text string, done func(resumed bool)) (cancel func()) {
	c.withPause(text, func(_ *shard, p *pause) {
		p.attaches[&done] = struct{}{}
		cancel = func() { c.withPause(text, func(_ *shard, p *pause) { delete(p.attaches, &done) }) }
	})
	return cancel
}

// Postpones returns where the messages of a connection for an address have to wait; nil if they need not.
func (c *Changes) Postpones(text string, from *transport.Conn, fromRouter bool) (q *forward.Postponed) {
	c.withPause(text, func(_ *shard, p *pause) {
		if q = p.messages[from]; q == nil && !p.ending && (p.routers || !fromRouter) {
			q = &forward.Postponed{Conn: from}
			p.messages[from], p.order = q, append(p.order, q)
		}
	})
	return q
}

// Resume ends a pause. New messages wait until the postponed ones have been forwarded. Messages that arrive meanwhile are
// forwarded in a second round, during which only their own connections wait for them, so that busy senders cannot prolong
// the pause.
func (c *Changes) Resume(text string) {
	for _, ending := range []bool{false, true} {
		var round []*forward.Postponed
		c.withPause(text, func(_ *shard, p *pause) { round, p.order, p.ending = p.order, nil, ending })
		for _, q := range round {
			q.Resume(func() { c.withPause(text, func(_ *shard, p *pause) { delete(p.messages, q.Conn) }) })
		}
	}
	var ended pause
	c.withPause(text, func(s *shard, p *pause) {
		ended = *p
		delete(s.paused, text)
		c.pauses.Add(-1)
	})
	for done := range ended.attaches {
		(*done)(true)
	}
}

// TurnAway refuses the senders that wait for a paused address. The pause continues.
func (c *Changes) TurnAway(text string) {
	var refused map[*func(bool)]struct{}
	c.withPause(text, func(_ *shard, p *pause) { refused, p.attaches = p.attaches, make(map[*func(bool)]struct{}) })
	for done := range refused {
		(*done)(false)
	}
}
