package guarantees

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	queuerules "sluice/router/forward/rules"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

var (
	lastingFirst = flag.Int("lasting.first", 0, "first seed of TestLasting")
	lastingSeeds = flag.Int("lasting.seeds", 0, "number of seeds of TestLasting; by default 100, or 12 with -short")
)

// TestLasting checks what each kind of subscription guarantees (lasting_checks_test.go). Each seed draws the routers, subscriptions
// and publishers, and a few episodes in which workers, routers and connections come and go.
func TestLasting(t *testing.T) {
	n, total := *lastingSeeds, coverage{}
	if n == 0 {
		n = slow.Size(12, 100)
	}
	for seed := *lastingFirst; seed < *lastingFirst+n; seed++ {
		t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLastingRun(t, seed, total)
				defer l.reportViolations()
				l.execute()
			})
		})
	}
	for _, name := range sortedKeys(total) {
		t.Logf("%7d %s", total[name], name)
	}
}

// With keepSubscriptionSeconds: 0, a subscription ends with its last worker, and the checks must notice that.
func TestLasting_FailsIfNothingIsKept(t *testing.T) {
	missing := map[serviceKind]bool{sharedService: true, durableService: true, sharedDurableService: true}
	for seed := 0; seed < 100 && len(missing) > 0; seed++ {
		synctest.Test(t, func(t *testing.T) {
			l := newLastingRun(t, seed, coverage{})
			l.keep = 0
			l.execute()
			maps.DeleteFunc(missing, func(k serviceKind, _ bool) bool { return l.violations[getsAll(k)] != nil })
		})
	}
	if len(missing) > 0 {
		t.Errorf("no seed has found a loss for %v", missing)
	}
}

// A lastingRun is one run of TestLasting. It has the network and the faults of the mixed test.
type lastingRun struct {
	*mixed
	ids                  []string // of the routers
	topics               []string
	largeEvents, streams bool
	crowd                serviceKind   // the kind of the subscriptions of crowdOut; empty if the run has none
	keep                 time.Duration // the routers' keepSubscriptionSeconds

	services    []*service
	publishers  []*publisher
	deadLetters map[string]int // by tenant

	episode
}

// An episode begins and ends with a healthy network, all workers attached, and no event under way.
type episode struct {
	first    int // the index of its first message
	beganAt  time.Time
	faulty   bool
	hasCut   bool
	stops    []routerStop
	blind    map[*bubble.Router]bool // the routers that have started with no neighbour to learn from
	poison   *service                // its workers fail the first event that they get, for good
	poisoned *message
	flooded  bool
}

type routerStop struct {
	router  *bubble.Router
	at      time.Time
	crashed bool
	alone   bool // no interior router could take over its jobs
}

// A serviceEpisode is what has happened to a service in the current episode.
type serviceEpisode struct {
	away       bool        // its workers are not to be replaced
	departedAt time.Time   // when a worker first left, or was lost
	leftAt     []time.Time // when workers have ended their links or connections themselves
	// endedAt is the earliest time at which the subscription may have ended. Nothing is owed to it from then on.
	endedAt time.Time
	// resumedAt is when every router knows the subscription again, if the test knows that.
	resumedAt time.Time
	// abandonedAt is when its time is over, if the test knows that.
	abandonedAt   time.Time
	mayBeOverdue  bool // it has been absent for lastingKeep
	mayBeClosed   bool // it is durable, and a worker has closed its link
	failsOnce     bool // its workers fail the next event once
	receipts      []*message
	countedFirst  uint64
	upstreamFirst uint64 // the same for its upstream subscription
}

func newLastingRun(t *testing.T, seed int, total coverage) *lastingRun {
	p := plan{seed: uint64(seed)}
	l := &lastingRun{keep: lastingKeep, deadLetters: map[string]int{}, mixed: &mixed{
		run:  &run{T: t, violations: map[string]*violation{}, quiet: *lastingSeeds != 1, start: time.Now(), sendsHeartbeats: true},
		plan: p, rng: p.random("lasting"), coverage: total,
	}}
	t.Cleanup(func() { // runs after the routers' own checks
		if t.Failed() {
			t.Logf("repeat with -lasting.first=%d -lasting.seeds=1\n%s", seed, strings.Join(l.history, "\n"))
		}
	})
	return l
}

// execute runs episodes until one has broken a rule, and checks that the routers are left as they began.
func (l *lastingRun) execute() {
	l.draw()
	l.drawPublishers()
	l.startNetwork(l.options)
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.disconnect()
	l.sleep(convergence + 2*l.propagation())
	initial := l.census()
	l.recover()
	for i := 0; i < 4 && len(l.violations) == 0; i++ {
		l.runEpisode()
	}
	if len(l.violations) > 0 {
		return
	}
	l.audit()
	l.disconnect()
	l.sleep(lastingKeep)
	l.checkCensus(initial)
	l.checkBalanceAtRest()
}

func (l *lastingRun) runEpisode() {
	l.episode = episode{first: len(l.messages), beganAt: time.Now(), blind: map[*bubble.Router]bool{}}
	for _, s := range l.services {
		s.serviceEpisode = serviceEpisode{countedFirst: l.countedLosses(s), upstreamFirst: l.upstreamLosses(s)}
	}
	l.logf("a new episode begins with message %d", l.first+1)
	switch s, n := pick(l.rng, l.services), l.rng.IntN(19); {
	case l.crowd != "" && l.first == 0:
		l.crowdOut()
	case l.bandwidth > 0 && n%2 == 0:
		l.stopWithBacklog(s)
	case n < 2:
		l.outstay(s)
	case n == 2:
		l.cutForLong()
	case n == 3:
		l.flood(s)
	case n == 4:
		l.failForGood(s)
	case n == 5:
		l.endForGood(s)
	case n == 6:
		l.closeForAWhile(s)
	default:
		l.interleave(l.drawFault(), l.drawChanges())
	}
	l.recover()
	l.drain(timeout)
	if l.checkEpisode(); len(l.violations) > 0 && !l.quiet {
		l.logDetails()
	}
}

// logDetails logs the events of the episode, and what the routers have to say.
func (l *lastingRun) logDetails() {
	for _, msg := range l.messages[l.first:min(l.first+200, len(l.messages))] {
		l.Log(l.describeEvent(msg))
	}
	for _, r := range l.routers {
		for _, line := range r.Inside().Logs.Recent(20) {
			l.Logf("router %s has logged: %s", r.ID, line.Text)
		}
		l.Logf("router %s has lost: %+v", r.ID, r.Inside().Shared.Table.Topics.RecentLosses())
	}
	l.Log(l.routerStatus())
}

// A script is a sequence of steps.
type script []func()

// interleave runs the steps of the scripts in a random order, and publishes between them.
func (l *lastingRun) interleave(fault script, changes []script) {
	scripts, budget := append(changes, fault), 12*time.Second
	pause := func() {
		l.publishSome()
		d := min(pick(l.rng, []time.Duration{0, 0, 1, 30, 200, 1000, 4000})*time.Millisecond, budget)
		budget -= d
		l.sleep(d)
		l.reconnect(false)
	}
	for pause(); ; pause() {
		if scripts = slices.DeleteFunc(scripts, func(s script) bool { return len(s) == 0 }); len(scripts) == 0 {
			return
		}
		i := l.rng.IntN(len(scripts))
		l.publishSome()
		l.sleep(pick(l.rng, []time.Duration{0, 0, l.rtt / 2, l.rtt, 2 * l.rtt}))
		scripts[i][0]()
		scripts[i] = scripts[i][1:]
	}
}

// reconnect replaces some or all of the clients that have lost their routers.
func (l *lastingRun) reconnect(all bool) {
	for _, p := range l.publishers {
		if (p.sender == nil || p.ended) && (all || !l.oneIn(3)) {
			l.connectPublisher(p)
		}
	}
	for _, s := range l.services {
		if !s.away && (all || l.oneIn(2)) {
			l.staff(s)
		}
	}
}

// awaitRoutes waits until the routers have recovered from all faults so far.
func (l *lastingRun) awaitRoutes() {
	for _, outage := range l.outages {
		l.sleep(time.Until(outage.end))
	}
}

// recover brings all clients back, and waits until every router knows of them.
func (l *lastingRun) recover() {
	for _, s := range l.services {
		s.away = false
	}
	l.reconnect(true)
	l.awaitRoutes()
	l.reconnect(true)
	l.sleep(convergence + l.propagation())
}

// drain waits until every event has been sent and has its outcome, and the workers have received no more for a while.
func (l *lastingRun) drain(limit time.Duration) {
	done := func() bool {
		return !slices.ContainsFunc(l.publishers, func(p *publisher) bool { return p.waiting() || p.open() && len(p.backlog) > 0 })
	}
	for deadline := time.Now().Add(limit); !done(); l.sleep(time.Second) {
		if time.Now().After(deadline) {
			l.violation("publishers wait without a reason", "%s\n%s", l.waitingEvents(), l.routerStatus())
			return
		}
	}
	for before := -1; before != l.progress(); l.sleep(2*time.Second + l.propagation()) {
		before = l.progress()
	}
}

func (l *lastingRun) noteDeparture(s *service) {
	if s.departedAt.IsZero() {
		s.departedAt = time.Now()
	}
	if s.kind == volatileService || s.kind == liveService {
		s.mayEnd(time.Now())
	}
}

func (s *service) mayEnd(at time.Time) {
	if s.kind != declaredService && (s.endedAt.IsZero() || at.Before(s.endedAt)) {
		s.endedAt = at
	}
}

// sendAway has all workers of a service leave.
func (l *lastingRun) sendAway(s *service) {
	s.away = true
	l.noteDeparture(s)
	for _, w := range s.workers {
		l.depart(s, w)
	}
}

// drawChanges returns what the workers of each service do in an episode.
func (l *lastingRun) drawChanges() (scripts []script) {
	for _, s := range l.services {
		leave, wait := func() { l.sendAway(s) }, func() {}
		comeBack := func() {
			s.away = false
			if l.staff(s); !l.faulty {
				s.resumedAt = time.Now().Add(l.propagation())
			}
		}
		switch n := l.rng.IntN(10); {
		case n < 4: // a deployment
			scripts = append(scripts, script{leave, wait, comeBack})
		case n == 4 && s.isDurable():
			scripts = append(scripts, script{leave, func() { s.mayEnd(time.Now()); l.unsubscribe(s) }, wait, comeBack})
		case n == 5 && s.kind != liveService:
			scripts = append(scripts, script{func() {
				if len(s.workers) > 0 {
					l.closeLink(s, s.workers[0])
				}
			}})
		case n == 6 && s.kind != liveService:
			scripts = append(scripts, script{func() { s.failsOnce = true }})
		}
	}
	return scripts
}

// drawFault returns what happens to the network in an episode.
func (l *lastingRun) drawFault() (steps script) {
	repair, wait := func() { l.repair() }, func() {}
	i, kind := l.rng.IntN(len(l.live)), l.rng.IntN(12)
	switch {
	case kind < 2:
		return nil
	case kind < 4:
		steps = script{func() { l.stop(i, stopsCleanly) }, wait, l.restart}
	case kind < 6:
		steps = script{func() { l.stop(i, pick(l.rng, []stopKind{crashes, crashes, freezes})) }, wait, l.restart}
	case kind < 8 || l.mesh == nil: // a rolling restart
		for _, i := range l.rng.Perm(len(l.live)) {
			steps = append(steps, func() { l.stop(i, stopsCleanly) }, l.restart, l.recover)
		}
	case kind < 10:
		steps = script{l.cutLine, wait, repair}
	case kind == 10:
		steps = script{l.resetLine}
	default: // a router restarts during a cut
		var restore func()
		steps = script{
			func() { l.cutLine(); restore, l.repair = l.repair, nil },
			func() { l.stop(i, pick(l.rng, []stopKind{stopsCleanly, crashes})) }, l.restart, wait, func() { restore() },
		}
	}
	l.faulty = true
	return steps
}

func (l *lastingRun) cutLine() {
	l.hasCut = true
	l.cut()
}

// resetLine breaks a connection, which its connector makes again. The listening router may notice only then.
func (l *lastingRun) resetLine() {
	c := pick(l.rng, l.cables)
	l.logf("the connection %s-%s is reset", c.from, c.to)
	l.hasCut = true
	l.endOutage(l.beginOutage(c.from, c.to), maxBackoff)
	l.unlocked(pick(l.rng, []func(){c.Reset, c.Lose}))
}

type stopKind string

const (
	stopsCleanly stopKind = "shuts down"
	crashes      stopKind = "crashes"
	freezes      stopKind = "freezes, and is then killed"
)

func (l *lastingRun) stop(i int, how stopKind) {
	r := l.live[i]
	l.stops = append(l.stops, routerStop{r, time.Now(), how != stopsCleanly, !l.hasInteriorNeighbour(r.ID, anyDirection)})
	for _, s := range l.services {
		if slices.ContainsFunc(s.workers, func(w *worker) bool { return w.conn.router == r }) {
			l.noteDeparture(s)
		}
	}
	l.stopRouterAt(i, string(how), func(r *bubble.Router) {
		if how == freezes && l.mesh != nil {
			l.unlocked(func() { l.mesh.Freeze(r.ID) })
			l.publishSome()
			l.sleep(pick(l.rng, []time.Duration{1, 5, 18}) * time.Second)
		}
		if how == stopsCleanly {
			l.unlocked(r.Stop)
		} else {
			l.crashRouter(r)
		}
	})
}

func (l *lastingRun) restart() {
	l.repair()
	l.blind[l.routers[len(l.routers)-1]] = !l.canLearn(l.routers[len(l.routers)-1].ID)
}

// outstay keeps the workers of a service away for longer than lastingKeep.
func (l *lastingRun) outstay(s *service) {
	l.interleave(nil, nil)
	l.sendAway(s)
	s.mayBeOverdue, s.abandonedAt = true, time.Now().Add(lastingKeep)
	s.mayEnd(s.abandonedAt)
	l.publishForLong()
	l.checkEnded(s)
}

// endForGood ends a subscription from a client, and keeps its workers away until every router must have heard of that.
func (l *lastingRun) endForGood(s *service) {
	if s.kind == sharedService { // its workers have no way to say so
		return
	}
	l.interleave(nil, nil)
	if !s.isDurable() && (s.kind != declaredService || l.oneIn(2)) {
		s.away = true
		for _, w := range s.workers {
			l.closeLink(s, w)
		}
	} else {
		l.sendAway(s)
		l.interleave(nil, nil)
		l.sleep(l.propagation()) // a router refuses while it knows of a worker
		l.unsubscribe(s)
	}
	s.mayEnd(time.Now())
	l.publishSome()
	l.sleep(promptly)
	l.checkEnded(s)
}

// closeForAWhile has all workers of a durable subscription close their links, and come back in time.
func (l *lastingRun) closeForAWhile(s *service) {
	if !s.isDurable() {
		return
	}
	l.interleave(nil, nil)
	s.away = true
	for _, w := range s.workers {
		l.closeLink(s, w)
	}
	l.publishSome()
	l.sleep(promptly)
	l.coverage["subscriptions that have been closed"]++
	if slices.ContainsFunc(l.publishers, func(p *publisher) bool { return p.waiting() }) {
		l.violation("publishers wait for a closed subscription", "%v:%s", s, l.waitingEvents())
	}
}

// stopWithBacklog stops a publisher's router that keeps a backlog for an absent subscription, which takes seconds to hand over.
func (l *lastingRun) stopWithBacklog(s *service) {
	p, topic, colour := l.publisherFor(s, func(*publisher) bool { return true })
	if p == nil || s.kind != sharedService {
		return
	}
	l.sendAway(s)
	l.sleep(l.propagation())
	l.flooded = true
	const events = fullCount * 3 / 4
	l.publish(p, events, slowLine/8*4/events, topic, colour)
	l.drain(time.Minute)
	l.faulty = true
	l.coverage["stops with a backlog on a slow line"]++
	l.stop(slices.Index(l.live, p.conn.router), stopsCleanly)
	l.restart()
}

// cutForLong cuts a connection for longer than lastingKeep.
func (l *lastingRun) cutForLong() {
	if l.mesh == nil {
		return
	}
	l.interleave(nil, nil)
	l.faulty = true
	for _, s := range l.services {
		s.mayBeOverdue = true
		s.mayEnd(time.Now().Add(lastingKeep))
	}
	l.cutLine()
	l.publishForLong()
	l.repair()
}

func (l *lastingRun) publishForLong() {
	for _, pause := range []time.Duration{0, time.Second, lastingKeep - 10*time.Second, 20 * time.Second, 5 * time.Second} {
		l.publishSome()
		l.sleep(pause)
	}
}

// publisherFor returns a publisher, a topic and a colour that reach a service, or nil.
func (l *lastingRun) publisherFor(s *service, suits func(*publisher) bool) (_ *publisher, topic, colour string) {
	for _, p := range l.publishers {
		for _, topic := range l.topics {
			t := &template{traits: traits{target: p.tenant + topic, colour: s.colour}}
			if suits(p) && (p.topic == "" || p.topic == topic) && s.matches(&message{template: t}) {
				return p, topic, s.colour
			}
		}
	}
	return nil, "", ""
}

// flood publishes more than a subscription can hold, while its workers are stalled or away.
func (l *lastingRun) flood(s *service) {
	p, topic, colour := l.publisherFor(s, func(p *publisher) bool { return !p.presettled || s.kind != liveService })
	if p == nil {
		return
	}
	l.flooded = true
	ends := false
	if s.kind != liveService && l.oneIn(2) {
		l.sendAway(s)
		l.sleep(l.propagation())
		if ends = s.isMerelyShared(); ends {
			s.mayEnd(time.Now())
		}
	}
	for _, w := range s.workers {
		w.become(stopped)
	}
	l.logf("%s floods %s", p.name, s.name)
	for wave := 0; wave == 0 || wave == 1 && (s.acceptsQueued || s.away && !ends) && len(p.backlog) == 0; wave++ { // early outcomes and parking raise the credit
		l.publish(p, p.credit()+floodEvents, 10, topic, colour)
		l.sleep(10 * time.Second)
	}
	l.checkFull(s, p, ends)
	for _, w := range s.workers {
		w.become(working)
	}
}

// failForGood has the workers of a service fail one event, however often they get it.
func (l *lastingRun) failForGood(s *service) {
	p, topic, colour := l.publisherFor(s, func(p *publisher) bool { return !p.presettled })
	if p == nil || s.kind == liveService || s.acceptsQueued && !s.deadLetters || s.isDurable() && !l.oneIn(3) {
		return
	}
	l.poison = s
	clear(l.deadLetters)
	readers := l.readDeadLetters()
	l.logf("%s fails an event of %s for good", s.name, p.name)
	l.publish(p, 1, 50, topic, colour)
	l.sleep(l.propagation())
	l.interleave(nil, nil)
	l.drain(queuerules.DefaultRetry + time.Minute)
	if s.deadLetters {
		l.eventually(2*time.Minute, func() bool { return len(l.deadLetters) > 0 })
		l.sleep(l.propagation())
	}
	for _, w := range readers {
		w.close()
	}
}
