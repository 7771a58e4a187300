package tap

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address/subscription"
)

const (
	tick = 50 * time.Millisecond
	// reviewTicks is how many ticks pass between two checks of the neighbours and the link routes.
	reviewTicks = 10

	// A tap holds at most maxHeld bytes of messages that are not ready, and maxQueued for its link.
	maxHeld   = 1 << 20
	maxQueued = 512 << 10
	// overhead is the approximate memory of an observation or a report, besides the bytes of a message.
	overhead = 512

	// maxStatuses is the maximum number of router statuses in one record.
	maxStatuses = 32
)

// A tap is one tap at one router. Except for its intake and the fields that open sets, only its goroutine uses it.
type tap struct {
	*Taps
	intake
	request
	id      uint64
	matches func(text string) bool
	remote  []Caller // the callers that are not connected to this router

	peer     *Peer
	conn     *transport.Conn
	out      *links.ControlSender
	detached chan struct{}

	own      status
	told     map[string]status // the statuses that have been sent on the link, by router
	changed  bool              // the current statuses may differ from told
	branches branches
	pending  []*observed
	joiner   *joiner // nil unless the peer is the client
	search   *search // nil unless the request is a search

	allowance float64 // messages that may be passed on, from all routers together
	fraction  float64 // of a token
	held      int64   // bytes
	memory    memory
	shown     uint64
}

// open reads the request and enters the tap into the router's list. It is called under the lock of the connection.
func (t *tap) open(a *frames.Attach) (refusal *amqp.Error) {
	p := t.peer
	t.request, refusal = parseRequest(a.Properties, p.Kind, p.Container)
	t.remote = t.Callers
	if p.Kind != Interior {
		t.Callers = append(slices.Clip(t.Callers), p.describe())
	}
	if refusal != nil {
		return refusal
	}
	if slices.Contains(t.Path, t.Identity.ID) {
		return errDuplicate
	}
	t.Path = append(t.Path, t.Identity.ID)
	if p.Kind != Interior {
		_, refusal = t.authorizePeer(p, t.Address)
	}
	if refusal = cmp.Or(refusal, t.checkOrigin(a.Source)); refusal != nil {
		return refusal
	}
	if t.isSearch() {
		t.search = &search{tap: t, outcome: make(chan outcome, 1)}
	} else if p.Kind == Client {
		t.joiner = &joiner{tap: t, byID: map[uint64]*joined{}}
	}
	t.id, t.matches = t.request.id(), t.matcher()
	t.observed = make(chan *observed, 2*max(t.Rate, defaultRate))
	t.told = map[string]status{}
	t.branches = branches{tap: t, all: map[*Peer]*branch{}, began: clock.Now()}
	t.tokens.Store(int64(t.Rate))
	t.allowance = float64(2 * t.Rate)
	return t.add(t)
}

func (t *tap) run(ctx context.Context) {
	step := t.step
	if t.search != nil {
		scanning, stop := context.WithCancel(ctx)
		defer stop()
		step = func(review bool) *amqp.Error { return t.search.step(scanning, review) }
	}
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var why *amqp.Error
	defer func() { t.close(why) }()
	for n := 0; ; n++ {
		if why = step(n%reviewTicks == 0); why != nil {
			return
		}
		select {
		case <-ticker.C:
		case <-t.detached:
			return
		case <-ctx.Done():
			why = errShutdown
			return
		}
	}
}

// step collects the records that are ready, checks the permission, and only then sends them, so nothing is shown that has
// arrived after the permission was withdrawn.
func (t *tap) step(review bool) *amqp.Error {
	now := clock.Now()
	own := t.collect(now)
	relayed := t.branches.receive(now)
	if refusal := t.authorize(); refusal != nil {
		return refusal
	}
	if review {
		routed := t.own.State == tapped && t.LinkRouted(t.Address, subscription.IsPattern(t.Address))
		t.own.LinkRoutes = routed
		t.changed = true
		t.branches.grow(now)
	}
	t.sendStatuses(now)
	if t.own.State != tapped {
		own = nil
	}
	for _, r := range append(own, relayed...) {
		t.pass(r, now)
	}
	t.joiner.flush(now)
	if n := t.skipped.Swap(0); n > 0 && !t.send(&record{Skipped: n}) {
		t.skipped.Add(n)
	}
	t.refill()
	t.memory.charge(t.held + t.out.Queued())
	return nil
}

// authorize returns an error if the peer may not have the tap any more. If a caller at another router lacks the permission,
// the tap continues, but stops showing the messages of this router.
func (t *tap) authorize() (refusal *amqp.Error) {
	if t.peer.Kind != Interior {
		var c Caller
		do(t.conn, func() { c, refusal = t.authorizePeer(t.peer, t.Address) })
		if refusal == nil && !reflect.DeepEqual(c, t.Callers[len(t.Callers)-1]) { // other routers have the old description
			refusal = denied("the rights of user %.128q have changed; start the %s again", c.User, t.noun())
		}
		if refusal != nil {
			return refusal
		}
	}
	s := status{Router: t.Identity.ID, State: tapped, LinkRoutes: t.own.LinkRoutes}
	refusal = t.authorizeRemote(t.remote, t.Address)
	if refusal != nil {
		s = status{Router: s.Router, State: refused, Reason: refusal.Description}
	}
	switch {
	case s == t.own:
		return nil
	case refusal == nil:
		t.audit(t.Audit.Info()).Msg(t.noun() + " started")
	case t.own.State == tapped:
		t.logEnd(refusal)
	default:
		t.logRefusal(refusal)
	}
	t.own = s
	t.changed = true
	t.shows.Store(refusal == nil)
	return nil
}

// collect returns the records of the observations that have ended or are overdue.
func (t *tap) collect(now int64) (ready []record) {
	for range len(t.observed) {
		t.pending = append(t.pending, <-t.observed)
	}
	t.pending = slices.DeleteFunc(t.pending, func(o *observed) bool {
		seen := o.Seen()
		if seen.Ended || now-o.arrived >= int64(t.wait()) {
			t.held -= o.cost
			ready = append(ready, t.recordOf(o, &seen))
			o.Discard()
			return true
		}
		if cost := overhead + int64(cap(seen.Head)); o.cost == 0 {
			o.cost = cost
			if !t.hold(cost) {
				o.Discard()
				t.skip(o.message)
				return true
			}
		}
		return false
	})
	return ready
}

func (t *tap) recordOf(o *observed, seen *links.Observed) record {
	r := report{ID: o.id, Router: t.Identity.ID, Copies: seen.Copies, Next: seen.NextRouters}
	for _, leg := range seen.Receivers {
		r.Receivers = append(r.Receivers, party{Router: r.Router, Container: brief(leg.To), Link: brief(leg.Link)})
	}
	m := o.message
	if m == nil {
		return record{Report: &r}
	}
	m.report, m.Size, m.Outcome = r, seen.Size, outcomeOf(seen, o.presettled)
	m.Excerpt, m.Truncated, m.Undecoded = excerpt(seen.Head, seen.Complete && int64(len(seen.Head)) == seen.Size)
	if seen.Ended && seen.HasFate && !seen.Aborted {
		m.CountedAs = seen.Fate.String()
	}
	if seen.Settled != 0 {
		m.LatencyUS = new(time.Duration(seen.Settled - o.arrived).Microseconds())
	}
	if seen.Outcome.Raw != nil {
		if err, _ := messaging.ParseRejected(seen.Outcome); err != nil { // an outcome without a readable error is shown without one
			m.Error = cmp.Or(err.Description, string(err.Condition))
		}
	}
	return record{Message: m}
}

// outcomeOf returns the outcome that the router has given the sender, or a word for why there is none.
func outcomeOf(seen *links.Observed, presettled bool) string {
	left := seen.Copies > 0 || len(seen.NextRouters) > 0
	switch {
	case seen.Outcome.Kind != messaging.StateNone:
		return seen.Outcome.Kind.String()
	case seen.Aborted:
		return "aborted"
	case !seen.Complete:
		return "streaming"
	case !left && seen.Ended:
		return "dropped"
	case !left:
		return "waiting"
	case presettled:
		return "presettled"
	case seen.Ended:
		return "unknown"
	}
	return "unsettled"
}

// pass sends a record on toward the client.
func (t *tap) pass(r record, now int64) {
	if m := r.Message; m != nil {
		if t.allowance < 1 {
			t.skip(m)
			return
		}
		t.allowance--
	}
	if t.joiner != nil {
		t.joiner.add(r, now)
	} else {
		t.show(r)
	}
}

// show sends a message or a report, unless the peer is too slow or short of memory.
func (t *tap) show(r record) {
	if t.memory.tight() || t.out.Queued() > maxQueued-maxRecord || !t.send(&r) {
		t.skip(r.Message)
	} else if r.Message != nil {
		t.shown++
	}
}

func (t *tap) send(r *record) bool {
	b := r.encode()
	return len(b) <= maxRecord && t.out.Send(b, true, nil) == nil
}

// sendStatuses sends the statuses that have changed since they were last sent.
func (t *tap) sendStatuses(now int64) {
	if !t.changed {
		return
	}
	all := t.branches.statuses(now)
	all[t.own.Router] = t.own
	if t.search != nil {
		t.search.completeStatuses(all)
	}
	for id := range t.told {
		if _, known := all[id]; !known {
			all[id] = status{Router: id, State: lost, Reason: "the connection to it was lost"}
		}
	}
	maps.DeleteFunc(all, func(id string, s status) bool { return t.told[id] == s })
	list := slices.SortedFunc(maps.Values(all), func(a, b status) int { return cmp.Compare(a.Router, b.Router) })
	for part := range slices.Chunk(list, maxStatuses) {
		if !t.send(&record{Routers: part}) {
			return
		}
		for _, s := range part {
			t.told[s.Router] = s
			if s.State == lost {
				delete(t.told, s.Router)
			}
		}
	}
	t.changed = false
}

// refill adds the tokens of one tick. The message path gets none while their messages would be dropped anyway.
func (t *tap) refill() {
	perTick := float64(t.Rate) * tick.Seconds()
	t.allowance = min(t.allowance+perTick, float64(2*t.Rate))
	if t.out.Queued() > maxQueued-maxRecord || t.memory.tight() {
		t.tokens.Store(0)
		return
	}
	t.fraction += perTick
	n := int64(t.fraction)
	t.fraction -= float64(n)
	t.tokens.Add(min(n, int64(t.Rate)-t.tokens.Load()))
}

// hold takes bytes from the budget, if it has them.
func (t *tap) hold(bytes int64) bool {
	if t.held+bytes > maxHeld || t.memory.tight() {
		return false
	}
	t.held += bytes
	return true
}

func (t *tap) close(why *amqp.Error) {
	t.remove(t)
	do(t.conn, func() { t.out.Endpoint().Detach(true, why) })
	t.branches.close()
	for range len(t.observed) {
		(<-t.observed).Discard()
	}
	for _, o := range t.pending {
		o.Discard()
	}
	t.memory.charge(0)
	if t.own.State == tapped {
		t.logEnd(why)
	}
}

// audit adds the tapped address, or the message-id of a search, and the caller to a log line. An edge router can name any user, so its own login is added
// too.
func (t *tap) audit(e *zerolog.Event) *zerolog.Event {
	if t.isSearch() {
		e.Str("message_id", t.Find[:min(len(t.Find), maxAddress)])
	} else {
		e.Str("address", t.Address[:min(len(t.Address), maxAddress)])
	}
	if len(t.Callers) == 0 {
		return e.Str("user", t.peer.UserName())
	}
	e.Str("user", t.Callers[0].User).Stringer("peer", t.Callers[0].Host)
	if len(t.Callers) > 1 {
		e.Str("edge_user", t.Callers[1].User).Stringer("edge_peer", t.Callers[1].Host)
	}
	return e.Strs("path", t.Path)
}

func (t *tap) logRefusal(why *amqp.Error) {
	log := t.Audit.Sample(t.RefusalLines)
	t.audit(log.Info()).Msg(t.noun() + " refused: " + why.Description)
}

func (t *tap) logEnd(why *amqp.Error) {
	e := t.audit(t.Audit.Info()).Uint64("shown", t.shown)
	if why != nil {
		e.Str("because", why.Description)
	}
	e.Msg(t.noun() + " ended")
}
