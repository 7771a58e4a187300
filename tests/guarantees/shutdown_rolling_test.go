package guarantees

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

var rollingSeeds = flag.Int("rolling.seeds", 12, "number of rolling restarts")

const (
	entries     = "entries" // a singleActive queue
	tenantQueue = "acme/q"  // of a tenant that only the edge routers know
	edgeTenants = config.Role("tenants")

	publishEvery = 50 * time.Millisecond
	// longestGap is what a subscriber at an edge router may miss while that moves to its standby uplink.
	longestGap = time.Second
	// longestHold is how long a stopping router may keep a producer whose jobs arrived after the signal.
	longestHold = 1500 * time.Millisecond
)

func withRollingQueues(o *bubble.Options) {
	queueLine("A").path.configure(o)
	i := slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.Prefix == queued })
	ordered := o.Addresses[i]
	ordered.Prefix = entries
	ordered.SingleActive = true
	grouped := o.Addresses[i]
	grouped.Prefix = parcels
	grouped.MessageGroups = true
	ofTenants := o.Addresses[i]
	ofTenants.Prefix = ""
	ofTenants.Pattern = "*/q"
	o.Addresses = append(o.Addresses, ordered, grouped, ofTenants, config.Address{Pattern: "*/" + dead, WorkQueue: true})
	o.Configure = func(c *config.Config) {
		if c.Router.Mode == config.EdgeMode {
			tenants := c.Listeners[0]
			tenants.Port = string(edgeTenants)
			tenants.MultiTenant = true
			c.Listeners = append(c.Listeners, tenants)
		}
	}
}

// A resident is a receiver that attaches again when its router has restarted.
type resident struct {
	router   string
	address  string
	prefetch int
	jobTime  time.Duration
	outcome  messaging.DeliveryState
	workers  []*worker // the last is the present one
}

// A rollout restarts each router of a random mesh once, and knows what that may cost.
type rollout struct {
	*run
	rng       *rand.Rand
	mesh      *bubble.Mesh
	interiors []string
	edges     []string
	standby   map[string]bool // the edge routers with two uplinks
	residents map[string]*resident
	stored    bool // the queues and their dead letters

	groupRNG     *rand.Rand  // separate, so that the groups change no other draw of a seed
	groupWorkers []*resident // of the queue with message groups
	passed       []*message  // see watchGroups

	accepted []*message // jobs that must be done or become dead letters
	load     rollingLoad
}

func TestShutdown_RollingRestart(t *testing.T) {
	const stuckDeadLetter = 969 // a large dead letter has only partly reached the next router when an edge router stops
	const heldGroup = 268       // a worker at an edge router holds a job of a group whose later jobs are handed over
	seeds := []int{stuckDeadLetter, heldGroup}
	for seed := range *rollingSeeds {
		if seed != stuckDeadLetter && seed != heldGroup {
			seeds = append(seeds, seed)
		}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { rollOut(t, seed, false) })
	}
}

// With stored queues, no job is handed over, and a sole interior router loses none either.
func TestShutdown_RollingRestartOfStoredQueues(t *testing.T) {
	for seed := range *rollingSeeds / 2 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { rollOut(t, seed, true) })
	}
}

func rollOut(t *testing.T, seed int, stored bool) {
	rng := rand.New(rand.NewPCG(uint64(seed), 0))
	p := path{routers: strings.Split(oneOf(rng, "A-E1", "A-B", "A-B", "A-B-C", "A-B-C"), "-"), configure: withLoadedQueues}
	if stored {
		p.configure = withStoredQueues
	}
	p.ring = len(p.routers) == 3 && rng.IntN(2) == 0
	c := cell{path: p, size: small, rtt: oneOf(rng, 0, shortRTT, 100*time.Millisecond)}
	executeWithoutLedger(t, c, func(r *run) {
		o := &rollout{run: r, rng: rng, mesh: r.routers[0].Mesh(), standby: map[string]bool{}, residents: map[string]*resident{}, stored: stored}
		o.groupRNG = rand.New(rand.NewPCG(uint64(seed), 1))
		o.addEdges()
		o.addGroupWorkers()
		o.addResidents()
		o.drawLoad()
		for _, id := range o.order() {
			o.restart(id)
		}
		o.checkJobs()
	})
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func (o *rollout) at(id string) site { return site{router: o.mesh.Router(id)} }

func (o *rollout) addEdges() {
	o.interiors = o.path.routers
	if o.path.routers[1] == "E1" {
		o.interiors = []string{"A"}
		o.edges = []string{"E1"}
		return
	}
	o.unlocked(func() {
		for i := range o.rng.IntN(3) {
			id := fmt.Sprint("E", i+1)
			edge := o.mesh.AddEdge(o.path.options(), id)
			o.edges = append(o.edges, id)
			o.standby[id] = o.rng.IntN(2) == 0
			hubs := o.rng.Perm(len(o.interiors))
			edge.Join(o.mesh.Router(o.interiors[hubs[0]]))
			if o.standby[id] {
				edge.Join(o.mesh.Router(o.interiors[hubs[1]]))
			}
		}
		o.mesh.Settle()
	})
}

func (o *rollout) addResidents() {
	all := slices.Concat(o.interiors, o.edges)
	add := func(percent int, routers []string, r resident) {
		if o.rng.IntN(100) < percent && len(routers) > 0 {
			r.router = oneOf(o.rng, routers...)
			o.residents[r.address] = &r
			o.attachResident(&r)
		}
	}
	pace := oneOf(o.rng, 50*time.Millisecond, 700*time.Millisecond, time.Hour)
	add(60, all, resident{address: queued, prefetch: oneOf(o.rng, 1, 10, 1000), jobTime: pace, outcome: messaging.Accepted})
	add(50, all, resident{address: imports, prefetch: 10, jobTime: 50 * time.Millisecond, outcome: messaging.Accepted})
	readerPace := oneOf(o.rng, 0, 20*time.Millisecond, 500*time.Millisecond)
	add(50, all, resident{address: dead, prefetch: oneOf(o.rng, 10, 100), jobTime: readerPace, outcome: messaging.Accepted})
	add(70, all, resident{address: entries, prefetch: 1, jobTime: 100 * time.Millisecond, outcome: messaging.Accepted})
	add(70, o.interiors, resident{address: tenantQueue, prefetch: 1, jobTime: 100 * time.Millisecond, outcome: badInput})
	add(100, o.interiors, resident{address: "acme/" + dead, prefetch: 100, outcome: messaging.Accepted})
	add(100, o.edges, resident{address: topic, prefetch: 100, outcome: messaging.Accepted})
	o.sleep(12 * time.Second) // for the election of the single active worker
}

func (o *rollout) addGroupWorkers() {
	for range o.groupRNG.IntN(4) {
		r := &resident{
			router: oneOf(o.groupRNG, slices.Concat(o.interiors, o.edges)...), address: parcels, outcome: messaging.Accepted,
			prefetch: oneOf(o.groupRNG, 1, 100), jobTime: oneOf(o.groupRNG, tick, 300*time.Millisecond),
		}
		o.groupWorkers = append(o.groupWorkers, r)
		o.attachResident(r)
	}
}

// submitGroups leaves a backlog of several groups at a router.
func (o *rollout) submitGroups(at site) {
	const n = 60
	first := len(o.messages)
	s := o.sender(at, parcels)
	for range n {
		s.enqueue(1, traits{group: fmt.Sprint("parcel-", o.groupRNG.IntN(4))}.template(100, false))
	}
	o.await(timeout, "the outcomes", func() bool { return s.sent == n && !s.waiting() })
	o.accepted = append(o.accepted, slices.DeleteFunc(slices.Clone(o.messages[first:]), func(m *message) bool { return m.sender != s })...)
	s.close()
}

// watchGroups notes the jobs that a later job of their group has passed on its way to w.
func (o *rollout) watchGroups(w *worker) {
	o.watchGroupOrder(w, func(job *message) bool {
		o.passed = append(o.passed, job)
		return true
	})
}

// checkGroups checks that a job was passed only if a stopping router has made it a dead letter, or has lost it for lack of a neighbour.
func (o *rollout) checkGroups() {
	for _, job := range o.passed {
		isDeadLetter := slices.ContainsFunc(job.receivers, func(w *worker) bool { return w.source.Address == dead })
		if o.stored || !isDeadLetter && !isUnfinished(job) {
			o.Errorf("%v was overtaken in its group", job)
		}
	}
}

func (o *rollout) attachResident(r *resident) {
	w := o.worker(o.at(r.router), r.address, r.prefetch, r.jobTime)
	if r.address == parcels {
		o.watchGroups(w)
	}
	w.decide = func() messaging.DeliveryState { return r.outcome }
	r.workers = append(r.workers, w)
}

// order is that of the guide, with interior routers first, or any other.
func (o *rollout) order() []string {
	ids := slices.Concat(o.interiors, o.edges)
	shuffled := ids[:oneOf(o.rng, len(o.interiors), len(ids))]
	o.rng.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	return ids
}

// submit has n jobs accepted, and leaves their sender attached.
func (o *rollout) submit(s *sender, n int) *sender {
	o.Helper()
	first := len(o.messages)
	s.send(n)
	o.await(timeout, "the outcomes", func() bool { return s.sent == n && !s.waiting() })
	for _, m := range o.messages[first:] {
		if m.sender == s {
			o.accepted = append(o.accepted, m)
		}
	}
	return s
}

// leaveLargeJobs sometimes has a sender leave without waiting for the outcomes of a few large jobs.
func (o *rollout) leaveLargeJobs(at site) {
	if o.rng.IntN(4) > 0 {
		return
	}
	first := len(o.messages)
	s := o.readySender(at, queued)
	s.size = 200 << 10
	s.autoClose = true
	s.send(2)
	o.sleep(tick)
	o.accepted = append(o.accepted, slices.DeleteFunc(slices.Clone(o.messages[first:]), func(m *message) bool { return m.sender != s })...)
}

// commitJobs sends jobs in a transaction, which needs no worker.
func (o *rollout) commitJobs(at site) {
	s := o.dial("transactor", at, config.RoleNormal).begin(0, false, sessionWindow)
	list := o.sendInTransaction(s, queued, newTemplate(nil, 100), 3, false)
	o.await(timeout, "the commit", func() bool { return list[0].outcome == messaging.StateAccepted })
	o.accepted = append(o.accepted, list...)
}

func (o *rollout) restart(id string) {
	at := o.at(id)
	o.submit(o.sender(at, entries), 20).close()
	o.submitGroups(at)
	if slices.Contains(o.edges, id) {
		tenant := site{router: at.router, hostname: "acme"}
		link := o.dial("tenant", tenant, edgeTenants).begin(0, false, sessionWindow).attach(amqptest.Sending("tenant", 0, "q"))
		o.submit(o.senderOn(link), 10).close()
	}
	o.leaveLargeJobs(at)
	if o.stored {
		o.commitJobs(at)
	}
	producer := o.submit(o.sender(site{router: at.router, rtt: 20 * time.Millisecond}, queued), oneOf(o.rng, 5, 60, 400))
	checkGap := o.publishBeside(id)
	endImport := o.importJobs(id)
	finishUpload := o.beginUpload(id)

	first := len(o.messages)
	producer.send(3) // these are on their way when the signal comes
	o.sleep(time.Millisecond)
	late := slices.DeleteFunc(slices.Clone(o.messages[first:]), func(m *message) bool { return m.sender != producer })
	o.accepted = append(o.accepted, late...) // Proton and rhea would not resend them
	o.unlocked(at.router.Stop)
	if !o.eventually(longestHold, func() bool { return producer.ended }) {
		o.Errorf("%s holds its producer", id)
	}
	finishUpload()
	o.unlocked(at.router.Ended)
	endImport()
	checkGap()
	o.checkLog(id)

	o.unlocked(func() { at.router.Restart() })
	for _, address := range []string{queued, imports, dead, entries, tenantQueue, "acme/" + dead, topic} {
		r := o.residents[address]
		if r != nil && r.router == id {
			o.attachResident(r)
		}
	}
	for _, r := range o.groupWorkers {
		if r.router == id {
			o.attachResident(r)
		}
	}
	// In a ring, the routes of a new router change as its neighbours connect, and a route change may reorder messages in flight.
	later := 3
	if o.path.ring {
		later = 1
	}
	o.submit(o.sender(o.at(id), entries), later).close()
	o.sleep(oneOf(o.rng, 0, 0, 8*time.Second))
}

// publishBeside publishes at an interior router while another one stops, if the subscriber can expect those messages. The function
// that it returns ends that, and checks the subscriber's longest gap.
func (o *rollout) publishBeside(stopping string) (check func()) {
	subscriber := o.residents[topic]
	others := slices.DeleteFunc(slices.Clone(o.interiors), func(id string) bool { return id == stopping })
	splits := len(o.interiors) == 3 && !o.path.ring && stopping == "B"
	if subscriber == nil || !o.standby[subscriber.router] || len(others) == len(o.interiors) || splits {
		return func() {}
	}
	o.sleep(6 * time.Second) // the standby uplink may still be connecting after the previous restart
	w := subscriber.workers[len(subscriber.workers)-1]
	publisher := o.readySender(o.at(oneOf(o.rng, others...)), topic)
	var publish func()
	var gap time.Duration
	lastAt := time.Now()
	received := len(w.received)
	publish = func() {
		if len(w.received) > received {
			received = len(w.received)
			lastAt = time.Now()
		}
		gap = max(gap, time.Since(lastAt))
		if publisher.open() {
			publisher.send(1)
			o.after(publishEvery, publish)
		}
	}
	publish()
	return func() {
		o.sleep(time.Second)
		if gap > longestGap+4*o.rtt {
			o.Errorf("while %s stopped, the subscriber at %s got nothing for %v", stopping, subscriber.router, gap)
		}
		publisher.conn.abort()
	}
}

// checkLog fails on a logged loss, unless no neighbour could take the jobs. That is so only at a sole interior router without a disk.
func (o *rollout) checkLog(id string) {
	alone := len(o.interiors) == 1 && id == "A" && !o.stored
	if alone {
		o.accepted = nil
	}
	for _, line := range o.mesh.Router(id).Inside().Logs.Recent(100) {
		if strings.Contains(line.Text, "jobs are lost") && !alone {
			o.Errorf("%s: %s", id, line.Text)
		}
	}
}

func (o *rollout) checkJobs() {
	o.sleep(15 * time.Second)
	o.checkEntries()
	for _, address := range []string{queued, imports, dead} {
		if slow := o.residents[address]; slow != nil {
			slow.workers[len(slow.workers)-1].conn.abort()
		}
	}
	for _, address := range []string{queued, imports, entries, "acme/" + dead} {
		o.worker(o.at("A"), address, 100, 0)
	}
	o.watchGroups(o.worker(o.at("A"), parcels, 100, 0))
	o.rejecter(o.at("A"), tenantQueue)
	outsider := o.worker(o.at("A"), dead, 100, 0)
	o.eventually(5*time.Minute, func() bool { return !slices.ContainsFunc(o.accepted, isUnfinished) })
	lost := slices.DeleteFunc(slices.Clone(o.accepted), func(m *message) bool { return !isUnfinished(m) })
	if len(lost) > 0 {
		o.Errorf("%d of %d jobs are lost, the first is %v", len(lost), len(o.accepted), lost[0])
	}
	o.checkGroups()
	repeated := slices.DeleteFunc(slices.Clone(o.accepted), func(m *message) bool { return acceptances(m) < 2 })
	o.Logf("%d jobs were accepted, and %d done more than once", len(o.accepted), len(repeated))
	readers := []*worker{outsider}
	if o.residents[dead] != nil {
		readers = append(readers, o.residents[dead].workers...)
	}
	for _, w := range readers {
		if slices.ContainsFunc(w.received, func(m *message) bool { return m.sender.name == "tenant" }) {
			o.Error("dead letters have left their tenant")
		}
	}
}

// checkEntries checks that the entries from each router have first arrived in their order.
func (o *rollout) checkEntries() {
	r := o.residents[entries]
	if r == nil {
		return
	}
	last := make(map[string]int)
	seen := make(map[*message]bool)
	for _, w := range r.workers {
		for _, m := range w.received {
			from := m.sender.conn.router.ID
			if !seen[m] && m.number < last[from] {
				o.Errorf("%v was overtaken by message %d", m, last[from])
				return
			}
			seen[m] = true
			last[from] = max(last[from], m.number)
		}
	}
}
