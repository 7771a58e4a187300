package guarantees

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

var (
	groupSeeds     = flag.Int("groups.seeds", 40, "number of runs of TestRandomGroups")
	firstGroupSeed = flag.Int("groups.first", 0, "first seed of TestRandomGroups")
)

// busyDispatcherSeed sends a large job to a dispatcher whose own worker has no credit. The job must not travel back and forth.
const busyDispatcherSeed = 620

// sendGroups sends n jobs of a few groups, some of which are large, urgent or without a group.
func sendGroups(s *sender, rng *rand.Rand, to string, n int) {
	for range n {
		t := traits{target: to, group: oneOf(rng, "", "a", "a", "b", "c", "d"), priority: oneOf[uint8](rng, 0, 0, 0, 9)}
		bytes := 100
		if rng.IntN(40) == 0 {
			bytes = 160 << 10
		}
		s.enqueue(1, t.template(bytes, true))
	}
}

// isDecided reports whether some worker has accepted or rejected the job.
func isDecided(job *message) bool {
	return slices.ContainsFunc(job.verdicts, func(v verdict) bool { return !v.retry })
}

// watchGroupOrder reports each job that reaches w before the previous job of its group and sender is decided. The function
// mayHaveEnded says whether a job can have ended in another way. No fault excuses such a job.
func (r *run) watchGroupOrder(w *worker, mayHaveEnded func(*message) bool) {
	deliver := w.onDelivery
	w.onDelivery = func(d delivery) {
		defer deliver(d)
		for _, m := range slices.Backward(r.messages[:d.number-1]) {
			if m.sender != d.sender || m.group != d.group {
				continue
			}
			if d.group != "" && !isDecided(m) && !mayHaveEnded(m) {
				r.violation("job of a group overtaken", "%s gets %v before %v is done, at %v", w.name, d.message, m, time.Since(r.start))
			}
			return
		}
	}
}

// A groupRun stirs the producers, workers and routers of one queue or subscription with message groups.
type groupRun struct {
	*run
	rng            *rand.Rand
	target, source string
	timesOut       bool
	unsteadyUntil  time.Time // jobs of one group may overlap before this time
	restarted      map[*bubble.Router]bool
}

// TestRandomGroups checks the order of each producer's jobs through every fault, and that the jobs of a group overlap only in the
// cases that the guide names.
func TestRandomGroups(t *testing.T) {
	var seeds []int
	for i := range *groupSeeds {
		seeds = append(seeds, *firstGroupSeed+i)
	}
	if *firstGroupSeed == 0 && !slices.Contains(seeds, busyDispatcherSeed) {
		seeds = append(seeds, busyDispatcherSeed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(seed), 0))
			g := &groupRun{rng: rng, target: parcels, source: parcels, timesOut: rng.IntN(3) == 0, restarted: map[*bubble.Router]bool{}}
			if rng.IntN(3) == 0 {
				g.target, g.source = events+"/scans", "$share/billing/"+events+"/#"
			}
			line := oneOf(rng, "A", "A-B", "A-B", "A-B-C", "A-B-C", "E1-A-E2", "E1-A-B", "E1-A-B-E2", "E1-A-B-C-E2")
			p := path{routers: strings.Split(line, "-"), ring: line == "A-B-C" && rng.IntN(2) == 0, configure: g.configure}
			executeWithoutLedger(t, cell{path: p, size: small, rtt: oneOf(rng, 0, shortRTT, 100*time.Millisecond)}, func(r *run) {
				g.run, r.quiet = r, *groupSeeds > 1
				g.stir()
				g.check()
			})
		})
	}
}

func (g *groupRun) configure(o *bubble.Options) {
	queue := config.DefaultAddress()
	queue.MessageGroups = true
	if queue.Prefix = parcels; g.source != parcels {
		queue.Prefix, queue.Pattern = "", g.source
	}
	if g.timesOut {
		queue.UnsettledTimeout = jobTimeout
	}
	o.Addresses = append(o.Addresses, queue)
}

func (g *groupRun) stir() {
	actions := []func(){g.hire, g.fire, g.submit, g.submit, g.submit, g.submit}
	if len(g.line) > 0 && g.rng.IntN(2) == 0 {
		actions = append(actions, g.cut)
	}
	if len(g.line) > 0 && g.rng.IntN(2) == 0 {
		actions = append(actions, g.restart)
	}
	if g.timesOut {
		actions = append(actions, g.hang)
	}
	g.hire()
	for range 40 {
		oneOf(g.rng, actions...)()
		g.sleep(oneOf(g.rng, 0, 0, tick, tick, propagation, 4*time.Second))
	}
}

func (g *groupRun) unsettle(d time.Duration) {
	if until := time.Now().Add(d); until.After(g.unsteadyUntil) {
		g.unsteadyUntil = until
	}
}

func (g *groupRun) hire() {
	w := g.worker(site{router: oneOf(g.rng, g.routers...)}, g.source, oneOf(g.rng, 1, 5, 100), oneOf(g.rng, 0, tick, 5*tick))
	w.decide = func() messaging.DeliveryState {
		if g.rng.IntN(25) == 0 {
			return oneOf(g.rng, messaging.Released, deliveryFailed, badInput)
		}
		return messaging.Accepted
	}
	g.logf("%s attaches", w.name)
	g.noteWorkerChange()
	g.watchGroupOrder(w, g.hasEnded)
	deliver := w.onDelivery
	w.onDelivery = func(d delivery) {
		g.logf("%s gets %v of group %q", w.name, d.message, d.group)
		g.checkExclusion(w, d.message)
		deliver(d)
	}
}

// hasEnded reports whether a job was given up, or lost with its router.
func (g *groupRun) hasEnded(job *message) bool {
	return job.hasOutcome && job.outcome == messaging.StateRejected
}

// noteWorkerChange allows overlaps while the dispatcher may change, if that matters.
func (g *groupRun) noteWorkerChange() {
	if len(g.producerRouters()) > 1 {
		g.unsettle(2 * time.Second)
	}
}

func (g *groupRun) producerRouters() map[string]bool {
	routers := make(map[string]bool)
	for _, s := range g.senders {
		routers[s.conn.router.ID] = true
	}
	return routers
}

func (g *groupRun) checkExclusion(w *worker, job *message) {
	producers := g.producerRouters()
	bypasses := slices.ContainsFunc(g.workers, func(w *worker) bool { return w.conn.router.ID[0] == 'E' && producers[w.conn.router.ID] })
	if job.group == "" || !w.open() || time.Now().Before(g.unsteadyUntil) || (bypasses && len(producers) > 1) {
		return
	}
	for _, other := range g.workers {
		for _, d := range other.pending {
			if other.open() && other.state != stopped && d.group == job.group {
				g.violation("jobs of a group overlap", "%s gets %v while %s has %v, at %v", w.name, job, other.name, d.message, time.Since(g.start))
			}
		}
	}
}

func (g *groupRun) openWorkers() []*worker {
	return slices.DeleteFunc(slices.Clone(g.workers), func(w *worker) bool { return !w.open() })
}

func (g *groupRun) fire() {
	if open := g.openWorkers(); len(open) > 0 {
		w := oneOf(g.rng, open...)
		g.logf("%s leaves with %d jobs", w.name, len(w.pending))
		oneOf(g.rng, w.close, w.conn.abort)()
		g.noteWorkerChange()
	}
}

func (g *groupRun) hang() {
	if open := g.openWorkers(); len(open) > 1 {
		w := oneOf(g.rng, open...)
		g.logf("%s hangs", w.name)
		w.become(stopped)
	}
}

func (g *groupRun) submit() {
	open := slices.DeleteFunc(slices.Clone(g.senders), func(s *sender) bool { return s.ended })
	if len(open) == 0 || (len(open) < 3 && g.rng.IntN(6) == 0) {
		s := g.sender(site{router: oneOf(g.rng, g.routers...)}, oneOf(g.rng, g.target, ""))
		s.presettled, s.answersDrain = g.rng.IntN(4) == 0, func() bool { return false }
		g.logf("%s attaches, pre-settled %t", s.name, s.presettled)
		g.noteWorkerChange()
		open = append(open, s)
	}
	sendGroups(oneOf(g.rng, open...), g.rng, g.target, 1+g.rng.IntN(40))
}

func (g *groupRun) cut() {
	i := g.rng.IntN(len(g.line))
	g.logf("line %d breaks", i)
	g.unsettle(15 * time.Second)
	g.unlocked(g.line[i].Reset)
}

func (g *groupRun) restart() {
	i := g.rng.IntN(len(g.routers))
	router := g.routers[i]
	g.restarted[router] = true
	g.unsettle(time.Hour)
	if g.rng.IntN(2) == 0 {
		g.logf("%s stops", router.ID)
		g.unlocked(router.Stop)
	} else {
		g.logf("%s crashes", router.ID)
		for _, c := range g.conns {
			if c.router == router {
				c.abort()
			}
		}
		g.unlocked(router.Crash)
	}
	g.unlocked(func() { g.routers[i] = router.Restart() })
	g.unsteadyUntil = time.Now().Add(15 * time.Second)
}

// check lets one more worker finish the backlog. Only the restart of its own router excuses a job that is not done.
func (g *groupRun) check() {
	for _, w := range g.workers {
		if w.state == stopped {
			w.conn.abort()
		}
	}
	g.hire()
	isLeft := func(job *message) bool {
		awaitsOutcome := !job.hasOutcome && !job.sender.presettled
		return !g.restarted[job.sender.conn.router] && (awaitsOutcome || (!isDecided(job) && !g.hasEnded(job)))
	}
	isSending := func(s *sender) bool { return !s.ended && len(s.backlog) > 0 }
	if !g.eventually(10*time.Minute, func() bool {
		return !slices.ContainsFunc(g.messages, isLeft) && !slices.ContainsFunc(g.senders, isSending)
	}) {
		g.Fatalf("jobs are left: %v; %s", slices.DeleteFunc(slices.Clone(g.messages), func(m *message) bool { return !isLeft(m) }), g.status())
	}
	for _, job := range g.messages {
		if job.hasOutcome && job.outcome != messaging.StateRejected && isUnfinished(job) {
			g.Errorf("%v is %v, but no worker has accepted it", job, job.outcome)
		}
	}
}
