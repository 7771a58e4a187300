package java

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"sluice/tests/harness"
)

// Four Spring Boot instances at two routers share a declared subscription, and are replaced one by one in the middle of
// bursts of events. Each group has one producer and nothing fails, so the guide allows no overlap.
func TestGroups_RollingDeployment(t *testing.T) {
	harness.SkipQuickRun(t, "a JVM")
	plan := harness.Pair()
	plan.Entities = harness.Distribution("events", "topic") + "address {\n pattern: $share/billing/events/#\n messageGroups: yes\n}\n"
	m := startGroupMesh(t, plan)
	url := func(i int) string { return "APP_URL=amqp://" + m.Addr(plan.Nodes[i%2].Name) }
	s := &groupSystem{t: t, groups: 500}
	for i := range 2 {
		s.producers = append(s.producers, startGroupProgram(t, []string{url(i), "APP_TARGET=events/parcels"}, "GroupClients"))
	}
	newInstance := func(i int) *application {
		s.workers = append(s.workers, startGroupProgram(t, []string{url(i), "APP_SOURCE=events/#"}, "GroupListener"))
		return s.workers[len(s.workers)-1]
	}
	var running [4]*application
	for i := range running {
		running[i] = newInstance(i)
	}
	for _, instance := range running {
		instance.tell("start", "listener")
	}
	const burst = 1000
	var bursts [][]int // the shares of the instances in each
	measureShares := func() {
		for _, node := range plan.Nodes {
			waitForWorkers(t, m.Router(node.Name), 2)
		}
		first := s.sent
		s.send(burst)
		s.waitAccepted(s.sent)
		var shares []int
		for _, instance := range running {
			shares = append(shares, len(slices.DeleteFunc(attemptsOf(instance), func(a attempt) bool { return a.event < first })))
		}
		t.Logf("shares of events %d to %d: %v", first, s.sent-1, shares)
		if slices.Contains(shares, 0) {
			t.Error("an instance got no work")
		}
		bursts = append(bursts, shares)
	}
	measureShares()
	for i, old := range running {
		running[i] = newInstance(i)
		s.send(1250)
		s.waitAccepted(s.sent - 1000)
		must(t, old.process.Signal(syscall.SIGTERM))
		_, err := old.process.Wait()
		must(t, err)
		t.Logf("instance %d has stopped with %d events to go", i, s.sent-s.accepted())
		running[i].tell("start", "listener")
		s.waitAccepted(s.sent)
		measureShares()
	}
	// An instance that is stopping may roll back the event that it has in hand.
	if duplicates := s.checkOrder(); duplicates > len(running) {
		t.Errorf("%d events were done twice in %d stops", duplicates, len(running))
	}
	for _, shares := range bursts {
		if slices.Min(shares) < burst*15/100 || slices.Max(shares) > burst*35/100 {
			t.Errorf("the instances did %v of %d events, want 15 to 35 %% each", shares, burst)
		}
	}
}

// Each way to settle a job after processing it keeps the order, although the first attempt at every seventh job fails.
func TestGroups_Acknowledgements(t *testing.T) {
	harness.SkipQuickRun(t, "a JVM")
	const tenant = `policy {
 enableVhostPolicy: yes
}
vhost {
 hostname: acme
 tenant: yes
 groups: {"staff": {"users": "anonymous", "remoteHosts": "*", "sources": "*", "targets": "*"}}
}
vhost {
 hostname: $default
 groups: {"operators": {"users": "anonymous", "remoteHosts": "*", "targets": "$management"}}
}
`
	for _, c := range []struct {
		name, kind string
		workers    string // their routers
		vhost      string
	}{
		{"commit and rollback", "receive-transacted", "AABB", ""},
		{"acknowledge and recover", "receive-client", "AABB", ""},
		{"MessageListener", "listener-auto", "AABB", ""},
		{"transacted container", "container-transacted", "AABB", ""},
		{"container with CLIENT_ACKNOWLEDGE", "container-client", "AABB", ""},
		{"one JmsTemplate polls", "template", "B", ""},
		{"tenant", "receive-transacted", "AABB", "acme"},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan, queue, options := harness.Pair(), "parcels", ""
			if c.vhost != "" {
				plan.Entities, queue, options = tenant, c.vhost+"/parcels", "?amqp.vhost="+c.vhost
			}
			plan.Entities += "address {\n prefix: " + queue + "\n messageGroups: yes\n}\n"
			m := startGroupMesh(t, plan)
			url := func(router string) string { return "amqp://" + m.Addr(router) + options }
			args := []string{c.kind}
			for _, router := range c.workers {
				args = append(args, url(string(router)))
			}
			clients := []*application{startGroupProgram(t, []string{"APP_URL=" + url("A"), "APP_TARGET=parcels"}, "GroupClients", args...)}
			s := &groupSystem{t: t, groups: 6, producers: clients, workers: clients}
			s.send(120)
			s.waitAccepted(s.sent)
			if duplicates := s.checkOrder(); duplicates > 0 {
				t.Errorf("%d jobs were done twice", duplicates)
			}
		})
	}
}

func startGroupMesh(t *testing.T, plan harness.Plan) *harness.Mesh {
	m := harness.StartMesh(t, plan)
	if missing := m.WaitTrunks(); missing != "" {
		t.Fatal(missing)
	}
	return m
}

func startGroupProgram(t *testing.T, env []string, class string, args ...string) *application {
	java := []string{harness.Tool(t, "java"), "-cp", classPath(t)}
	a := startApplication(t, slices.Concat(java, cheap, []string{"sluice.applications." + class}, args), env)
	if !harness.Eventually(recovery, func() bool { return a.has("is", "ready") }) {
		t.Fatalf("%s did not start:\n%s", class, a.log())
	}
	return a
}

// waitForWorkers waits until n clients receive from the subscription at a router.
func waitForWorkers(t *testing.T, router *harness.Binary, n int) {
	t.Helper()
	router.WaitMetric(`sluice_subscription_receivers{address="events/#",share="billing"}`, strconv.Itoa(n), func(v float64) bool { return v == float64(n) })
}

// A groupSystem has programs that send and process numbered events. Event n is in group n%groups.
type groupSystem struct {
	t         *testing.T
	groups    int // a multiple of len(producers), so that each group has one producer
	producers []*application
	workers   []*application // also those that have ended
	sent      int
}

func (s *groupSystem) producer(event int) *application { return s.producers[event%len(s.producers)] }

func (s *groupSystem) send(n int) {
	for range n {
		s.producer(s.sent).tell(fmt.Sprint("parcel-", s.sent%s.groups), strconv.Itoa(s.sent))
		s.sent++
	}
}

func (s *groupSystem) accepted() (n int) {
	for event := range s.sent {
		if s.producer(event).has("accepted", strconv.Itoa(event)) {
			n++
		}
	}
	return n
}

// waitAccepted waits until n events have been accepted. It gives up only when there is no progress.
func (s *groupSystem) waitAccepted(n int) {
	s.t.Helper()
	for before := s.accepted(); before < n; before = s.accepted() {
		if !harness.Eventually(recovery, func() bool { return s.accepted() > before }) {
			for _, a := range slices.Concat(s.producers, s.workers) {
				log := a.log()
				s.t.Log(log[max(0, len(log)-1000):])
			}
			s.t.Fatalf("only %d of %d events were accepted", before, s.sent)
		}
	}
}

// An attempt is one call of a worker's handler.
type attempt struct {
	event      int
	start, end int64
	succeeded  bool
}

func attemptsOf(worker *application) (attempts []attempt) {
	for line := range strings.Lines(worker.log()) {
		var a attempt
		_, text, _ := strings.Cut(line, " ") // after the time
		if _, err := fmt.Sscanf(text, "attempt %d %d %d %t", &a.event, &a.start, &a.end, &a.succeeded); err == nil {
			attempts = append(attempts, a)
		}
	}
	return attempts
}

// checkOrder requires that every event was done, and that no attempt began before the previous one of its group had ended
// or before the previous event had succeeded. It returns how often an event was repeated right after its success.
func (s *groupSystem) checkOrder() (duplicates int) {
	var attempts []attempt
	var done map[int]bool
	harness.Eventually(harness.Patience, func() bool { // a worker's output may arrive after the producer's
		attempts, done = nil, map[int]bool{}
		for _, w := range s.workers {
			attempts = append(attempts, attemptsOf(w)...)
		}
		for _, a := range attempts {
			if a.succeeded {
				done[a.event] = true
			}
		}
		return len(done) == s.sent
	})
	slices.SortFunc(attempts, func(a, b attempt) int { return cmp.Compare(a.start, b.start) })
	previous := map[int]attempt{}
	var failures int
	var overlapping, misplaced []int
	for _, a := range attempts {
		group := a.event % s.groups
		before, seen := previous[group]
		previous[group] = a
		want := group
		if seen {
			if want = before.event; before.succeeded {
				want += s.groups
			}
			if a.start < before.end {
				overlapping = append(overlapping, a.event)
			}
		}
		if !a.succeeded {
			failures++
		}
		if seen && before.succeeded && a.event == before.event {
			duplicates++
		} else if a.event != want {
			misplaced = append(misplaced, a.event)
		}
	}
	s.t.Logf("%d of %d events done; %d failed attempts, %d duplicates, %d overlaps, %d out of order",
		len(done), s.sent, failures, duplicates, len(overlapping), len(misplaced))
	if len(done) != s.sent || len(overlapping) > 0 || len(misplaced) > 0 {
		s.t.Errorf("%d events are missing; overlapping: %.200s; out of order: %.200s", s.sent-len(done), fmt.Sprint(overlapping), fmt.Sprint(misplaced))
	}
	return duplicates
}
