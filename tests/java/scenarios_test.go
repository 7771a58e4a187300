package java

import (
	"maps"
	"regexp"
	"slices"
	"sync"
	"testing"

	"sluice/tests/harness"
)

// concurrency is the number of scenarios that run at a time. They mostly wait, so it does not depend on -parallel.
const concurrency = 8

// A suite runs scenarios. Those that disturb nothing share one deployment per
// path, which is started on first use.
type suite struct {
	t         *testing.T
	runner    *runner
	scenarios []scenario

	mu     sync.Mutex
	shared map[string]*deployment
}

//ci:clients
func TestScenarios(t *testing.T) {
	r := sharedRunner(t)
	s := &suite{t: t, runner: r, scenarios: r.scenarios(t), shared: map[string]*deployment{}}
	var running sync.WaitGroup
	slots := make(chan struct{}, concurrency)
	for _, sc := range s.scenarios {
		if testing.Short() && sc.name != "txMove-routed-waypoint" {
			continue
		}
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(sc.name, func(t *testing.T) { s.compare(t, sc) })
		})
	}
	running.Wait()
}

func (s *suite) compare(t *testing.T, sc scenario) {
	want := s.runner.run(t, sc.name, s.deployment(t, direct, sc))
	t.Logf("direct: %v", want)
	if failure := want["failure"]; failure != "" {
		t.Fatalf("the scenario fails on a direct connection: %s", failure)
	}
	// Under load, Artemis may count a delivery twice when a direct client crashes in a transaction. A router must not.
	if key := "counted at most once"; want[key] != "" {
		want[key] = "true"
	}
	// After a reset of direct connections, it may likewise give a message to the consumer that it has not yet seen leave.
	for _, key := range []string{"listener, routed", "listener, waypoint"} {
		if want[key] == "0 1#2" {
			want[key] = "0-1"
		}
	}
	// It closes a connection whose client ID is in use, and the client's ExceptionListener may hear of that. A router closes none.
	if want["second client"] == "threw InvalidClientIDException" && want["exceptions"] == "[JmsConnectionFailedException]" {
		want["exceptions"] = "[]"
	}
	for _, p := range routedPaths {
		if p.noBroker && sc.needsBroker() || testing.Short() && p.name != "mesh" {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			got := s.runner.run(t, sc.name, s.deployment(t, p, sc))
			check(t, got, want, allowedDifferences(sc.name, p.name))
		})
	}
}

func (s *suite) deployment(t *testing.T, p path, sc scenario) *deployment {
	if sc.isolated() {
		return p.deploy(t, s.runner, sc)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shared[p.name] == nil {
		s.shared[p.name] = p.deploy(s.t, s.runner, slices.DeleteFunc(slices.Clone(s.scenarios), scenario.isolated)...)
	}
	return s.shared[p.name]
}

// check compares a report with that of the direct connection, except for the
// keys in allowed, whose values must match the patterns there.
func check(t *testing.T, got, direct, allowed report) {
	t.Helper()
	keys := maps.Clone(direct)
	maps.Copy(keys, got)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if pattern, ok := allowed[key]; ok {
			if !regexp.MustCompile("^(" + pattern + ")$").MatchString(got[key]) {
				t.Errorf("%s: got %q, want the documented difference %q (direct: %q)", key, got[key], pattern, direct[key])
			}
		} else if got[key] != direct[key] {
			t.Errorf("%s: got %q, want %q", key, got[key], direct[key])
		}
	}
}

// Artemis connects to the router and serves a waypoint, without auto-links.
func TestBrokerAsPeer(t *testing.T) {
	r := sharedRunner(t)
	all := r.scenarios(t)
	sc := all[slices.IndexFunc(all, func(s scenario) bool { return s.name == "named-waypoint" })]
	want := r.run(t, sc.name, direct.deploy(t, r, sc))
	waypoint, _ := splitWaypoint(t)
	// The bystander's address is a plain one here.
	router := harness.Start(t, harness.Listeners("", waypoint)).Addr()
	got := r.run(t, sc.name, &deployment{near: router, far: router, brokerPort: r.startBroker(t, router, sc.addresses[0])})
	check(t, got, want, nil)
}
