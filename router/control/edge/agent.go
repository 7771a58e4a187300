package edge

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/base/lock"
	"sluice/router/control/logging"
	"sluice/router/forward"
	"sluice/router/forward/quota"
	"sluice/router/forward/reattach"
	"sluice/router/peer/uplink"
	"sluice/router/wire"
)

// An Agent runs the Engine of an edge router. It is the uplink.Control of the
// router's uplinks, and hears from the table which addresses are in use.
type Agent struct {
	shared *uplink.Shared
	log    zerolog.Logger
	// Throttle bounds the lines about proxies that are refused; nil for no bound.
	Throttle zerolog.Sampler
	// Ending tells whether this router is shutting down, so that nobody misses its
	// uplink; nil for never.
	Ending func() bool

	wake    chan struct{} // one slot
	status  atomic.Pointer[Status]
	figures atomic.Pointer[wire.Report] // see SetReport

	mu    lock.Mutex[Agent] // guards the fields below
	inbox []news
	local map[near]use // who is here, since it was last looked at
	next  []func()     // see catchUp

	refusals map[uplink.Proxy]Refusal // from the active uplink

	// Owned by Run.
	engine  *Engine
	uplinks map[uint64]*uplink.Uplink
	beyond  *forward.Address // what leads to the network, while there is one
	behind  []follower       // oldest first
	noRoom  string           // the last reason for which a proxy waits for room

	maxSilence time.Duration // see SetFailover
	suspicion  suspicion     // the latest one
}

// near is what Local tells of.
type near struct {
	uplink.Proxy
	beside bool
}

// news is an event, and the uplink if it is new.
type news struct {
	event   Event
	up      *uplink.Uplink
	refusal *amqp.Error // with which the interior router has ended a Lost proxy
}

// NewAgent returns the agent of a router whose uplinks have shared in common. It
// takes the hooks of the table, so that it must come before the first link.
func NewAgent(shared *uplink.Shared, log zerolog.Logger) *Agent {
	a := &Agent{
		shared:   shared,
		log:      log,
		wake:     make(chan struct{}, 1),
		local:    make(map[near]use),
		refusals: make(map[uplink.Proxy]Refusal),
		engine:   NewEngine(time.Now()),
		uplinks:  make(map[uint64]*uplink.Uplink),
	}
	if shared.Quota != nil {
		a.engine.weight = func(p uplink.Proxy) int64 {
			return shared.Quota.Report(quota.Item{Key: p.Key, Sends: p.Direction == uplink.Out}).Connection[quota.Memory]
		}
	}
	a.SetFailover(0, 0)
	a.status.Store(new(Status))
	shared.Control, shared.CatchUp = a, a.catchUp
	shared.Table.Receivers = func(at *forward.Address, has bool) { a.used(at, uplink.In, has) }
	shared.Table.Senders = func(at *forward.Address, has bool) { a.used(at, uplink.Out, has) }
	shared.Table.Beyond = shared.Hop
	shared.Table.Topics.SetUplink(shared.Hop, func() *forward.Address { return shared.Table.Find(address.Uplink) })
	return a
}

// SetReport has the next heartbeat carry r to the interior router.
func (a *Agent) SetReport(r wire.Report) { a.figures.Store(&r) }

// use is what has changed at an address.
type use struct {
	has bool // somebody is here
	all bool // each message goes to all receivers
}

// used notes whether an address has consumers or producers here. If that
// changes several times before the agent looks, only the last change counts.
func (a *Agent) used(at *forward.Address, d uplink.Direction, has bool) {
	if address.Class(at.Key[0]) != address.Mobile {
		return
	}
	a.mu.Lock()
	u := use{has, at.Distribution == forward.Multicast}
	a.local[near{uplink.Proxy{Key: at.Key, Direction: d}, false}] = u
	if twin := at.Twin(); twin != "" && d == uplink.In {
		a.local[near{uplink.Proxy{Key: twin, Direction: uplink.Out}, true}] = u
	}
	a.mu.Unlock()
	a.poke()
}

// Up implements uplink.Control.
func (a *Agent) Up(u *uplink.Uplink) { a.tell(news{event: Up{u.ID}, up: u}) }

// Down implements uplink.Control.
func (a *Agent) Down(u *uplink.Uplink) { a.tell(news{event: Down{u.ID}}) }

// Ready implements uplink.Control.
func (a *Agent) Ready(u *uplink.Uplink) { a.tell(news{event: Usable{u.ID}}) }

// Tracked implements uplink.Control.
func (a *Agent) Tracked(u *uplink.Uplink, key string, has bool) {
	a.tell(news{event: Tracked{u.ID, key, has}})
}

// Answered implements uplink.Control.
func (a *Agent) Answered(u *uplink.Uplink, p uplink.Proxy) { a.tell(news{event: Answered{u.ID, p}}) }

// Lost implements uplink.Control.
func (a *Agent) Lost(u *uplink.Uplink, p uplink.Proxy, why transport.CloseCause) {
	if reattach.Requested(why.Err) { // no failure, so no backoff
		a.tell(news{event: Removed{u.ID, p}})
		return
	}
	log := a.log
	if a.Throttle != nil {
		log = log.Sample(a.Throttle)
	}
	level, name := zerolog.InfoLevel, p.Key[2:]
	if s, ok := subscription.ParseKey(p.Key); ok {
		level, name = zerolog.WarnLevel, s.Source()
	}
	e := log.WithLevel(level)
	if err := why.Err; err != nil {
		e = e.Str("condition", string(err.Condition)).Str("description", err.Description)
	}
	what := "edge: a link to the interior router was detached; reattaching"
	if why.Remote {
		what = "edge: the interior router has closed a link, and this router will open it again"
	}
	e.Str("conn", logging.Conn(u.ID)).Str("address", name).Stringer("dir", p.Direction).Msg(what)
	n := news{event: Lost{u.ID, p}}
	if why.Remote {
		n.refusal = why.Err
	}
	switch {
	case n.refusal == nil:
	case n.refusal.Condition == amqp.CondResourceLimitExceeded:
		n.event = noRoom{Lost{u.ID, p}}
	case n.refusal.Condition == amqp.CondUnauthorizedAccess:
		n.event = denied{Lost{u.ID, p}}
	}
	a.tell(n)
}

// Unrouted implements uplink.Control.
func (a *Agent) Unrouted(u *uplink.Uplink, route string, status int64) {
	a.log.Warn().Str("conn", logging.Conn(u.ID)).Str("name", route).Int64("status", status).
		Msg("edge: the interior router refused a link route, so only clients of this router reach the broker")
}

func (a *Agent) tell(n news) {
	a.mu.Lock()
	a.inbox = append(a.inbox, n)
	a.mu.Unlock()
	a.poke()
}

func (a *Agent) poke() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// Run serves until ctx is done.
func (a *Agent) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			a.shut()
			a.take(time.Now())
			a.release(math.MaxUint64)
			return
		case <-a.wake:
		case <-timer.C:
		}
		a.take(time.Now())
		for {
			now := time.Now()
			a.engine.Tick(now)
			actions := a.engine.Ready()
			a.act(now, actions)
			if a.release(a.engine.worked); len(actions) == 0 {
				break
			}
			a.take(now)
		}
		a.report()
		next := a.engine.Next()
		if at := a.watchUplink(time.Now()); next.IsZero() || !at.IsZero() && at.Before(next) {
			next = at
		}
		if !next.IsZero() {
			timer.Reset(max(time.Until(next), time.Millisecond))
		}
	}
}

// take steps the news.
func (a *Agent) take(now time.Time) {
	a.mu.Lock()
	inbox, local, next := a.inbox, a.local, a.next
	a.inbox, a.next = nil, nil
	if len(local) > 0 {
		a.local = make(map[near]use)
	} else {
		local = nil
	}
	a.mu.Unlock()
	for p, u := range local {
		a.engine.Step(now, Local{p.Proxy, u.has, p.beside, u.all})
		switch {
		case p.beside:
		case u.has:
			a.recallRefusal(p.Proxy)
		default:
			a.forgetRefusal(p.Proxy)
		}
	}
	for _, n := range inbox {
		if n.up != nil {
			a.uplinks[n.up.ID] = n.up
		}
		if d, ok := n.event.(Down); ok {
			delete(a.uplinks, d.Uplink)
		}
		a.trackRefusal(n)
		a.engine.Step(now, n.event)
		a.keepReason(n)
	}
	for _, f := range next {
		a.behind = append(a.behind, follower{a.engine.worked + uint64(len(a.engine.work)), f})
	}
}

// A follower is called when the engine has looked at a number of addresses, and its actions are done.
type follower struct {
	worked uint64
	call   func()
}

// catchUp is uplink.Shared.CatchUp.
func (a *Agent) catchUp(f func()) {
	a.mu.Lock()
	a.next = append(a.next, f)
	a.mu.Unlock()
	a.poke()
}

// release calls the followers whose turn it is.
func (a *Agent) release(worked uint64) {
	for len(a.behind) > 0 && a.behind[0].worked <= worked {
		a.behind[0].call()
		a.behind[0], a.behind = follower{}, a.behind[1:]
	}
}

// act does what the engine wants done: what concerns one uplink, of which only
// one is used at a time, under one hold of its lock.
func (a *Agent) act(now time.Time, actions []Action) {
	for len(actions) > 0 {
		id := a.on(actions[0])
		n := 1
		for n < len(actions) && a.on(actions[n]) == id {
			n++
		}
		if u := a.uplinks[id]; u != nil {
			u.Conn.Do(func(*transport.Conn) {
				for _, o := range actions[:n] {
					a.actOn(now, u, o)
				}
			})
		} else {
			for _, o := range actions[:n] {
				a.actHere(o)
			}
		}
		actions = actions[n:]
	}
}

// on is the uplink that an action concerns; 0 for none.
func (a *Agent) on(o Action) uint64 {
	switch o := o.(type) {
	case Activate:
		return o.Uplink
	case Add:
		return o.Uplink
	case Remove:
		return o.Uplink
	case Join:
		return o.Uplink
	case Leave:
		return o.Uplink
	case Beat:
		return o.Uplink
	}
	return 0
}

func (a *Agent) actOn(now time.Time, u *uplink.Uplink, o Action) {
	switch o := o.(type) {
	case Activate:
		a.log.Info().Str("conn", logging.Conn(u.ID)).Str("interior", u.Conn.Remote().ContainerID).Msg("edge: this router is connected to an interior router")
		if err := u.Activate(); err != nil {
			u.Conn.Close(amqp.Errorf(amqp.CondResourceLimitExceeded, "cannot open the links to the interior router: %v", err))
		}
	case Add:
		if err := u.Add(o.Proxy); err != nil {
			a.log.Warn().Err(err).Str("conn", logging.Conn(u.ID)).Str("address", o.Proxy.Key[2:]).Msg("edge: this router cannot open a link to the interior router")
			a.engine.Step(now, Lost{u.ID, o.Proxy})
		}
	case Remove:
		if u.Remove(o.Proxy) {
			a.engine.Step(now, Removed{u.ID, o.Proxy})
		} else {
			a.engine.Step(now, Busy{u.ID, o.Proxy})
		}
	case Join:
		u.Join(o.Key)
	case Leave:
		u.Leave(o.Key)
	case Beat:
		u.Heartbeat(o.N, a.figures.Load())
	}
}

func (a *Agent) actHere(o Action) {
	switch o := o.(type) {
	case Release:
		a.shared.Release(o.Key)
	case endDiscovery:
		if name, ok := address.ParseKey(o.key); ok {
			if at := a.shared.Table.Find(name); at != nil {
				at.CancelDiscovery()
			}
		}
	case Open:
		if a.beyond == nil {
			a.beyond = a.shared.Table.Acquire(address.Uplink)
			a.beyond.SetFar(forward.Far{Hop: a.shared.Hop, Cost: 1})
		}
	case Shut:
		if a.Ending == nil || !a.Ending() {
			a.log.Warn().Msg("edge: there is no connection to an interior router, so messages reach only receivers of this router")
		}
		a.shut()
	}
}

// shut ends what leads to the network.
func (a *Agent) shut() {
	if a.beyond != nil {
		a.beyond.DropFar(a.shared.Hop)
		a.beyond = nil
		a.shared.DropClients()
	}
}
