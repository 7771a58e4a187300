package java

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
)

var runApplications = flag.Bool("applications", false, "run TestApplications, which takes minutes")

const (
	// absence outlasts the default retries of Quarkus, and the router's wait for a broker.
	absence = 30 * time.Second
	// recovery is how long an application may take to work again. It allows for back-off on a busy machine.
	recovery = 3 * harness.Patience

	plainPrefix = "jobs"
)

// A layout says where the applications' addresses are.
type layout struct {
	name   string
	path   path
	prefix string
}

var layouts = []layout{
	{"router", oneRouter, plainPrefix},
	{"router-linkRoute", oneRouter, routedPrefix},
	{"router-waypoint", oneRouter, waypointPrefix},
	{"mesh", mesh, plainPrefix},
	{"mesh-linkRoute", mesh, routedPrefix},
	{"mesh-waypoint", mesh, waypointPrefix},
}

func (l layout) isMesh() bool         { return len(l.path.routers) > 1 }
func (l layout) hasBroker() bool      { return l.prefix != plainPrefix }
func (l layout) routesMessages() bool { return l.prefix != routedPrefix }

// events happen in this order, under traffic. Reloads come last, because a restart undoes them.
var events = []struct {
	name   string
	only   func(layout) bool // nil: all
	happen func(*system)
}{
	{"start", nil, func(*system) {}},
	{"producer closes at once", nil, (*system).closeProducers},
	{"requester times out", nil, (*system).timeOutRequesters},
	{"consumer is away", nil, (*system).restartPartners},
	{"certificate is renewed", nil, (*system).renewCertificate},
	{"broker restarts", layout.hasBroker, (*system).restartBroker},
	{"broker and router restart", layout.hasBroker, func(s *system) { s.withoutBroker(s.restart) }},
	{"router crashes without broker", layout.hasBroker, func(s *system) { s.withoutBroker(s.restartRouter) }},
	{"own router restarts", nil, func(s *system) { s.restart(0) }},
	{"own router crashes", nil, func(s *system) { s.restartRouter(0) }},
	{"uplink router restarts", layout.isMesh, func(s *system) { s.restart(1) }},
	{"far router restarts", layout.isMesh, func(s *system) { s.restart(2) }},
	{"reload", nil, (*system).reload},
	{"reattach", layout.routesMessages, (*system).reattach},
}

// After each ordinary event, every application works again by itself, and no accepted message is missing. A cell is
// LAYOUT/EVENT/LIBRARY_ROLE, and -run can select layouts and events.
func TestApplications(t *testing.T) {
	if !*runApplications {
		t.Skip("runs with make test-applications")
	}
	for _, l := range layouts {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := startSystem(t, l)
			for _, event := range events {
				if event.only == nil || event.only(l) {
					t.Run(event.name, func(t *testing.T) {
						t.Log("at", time.Now().Format(time.TimeOnly))
						event.happen(s)
						s.eachFlow((*flow).check)
						s.report(t)
					})
				}
			}
		})
	}
}

// eachFlow runs a step for all flows at once, except those that have failed.
func (s *system) eachFlow(step func(*flow) error) {
	var group sync.WaitGroup
	for _, f := range s.flows {
		if f.failure == nil {
			group.Go(func() { f.failure = step(f) })
		}
	}
	group.Wait()
}

// report makes a cell of each flow. One that has failed takes no part in later events.
func (s *system) report(t *testing.T) {
	for _, f := range s.flows {
		t.Run(f.name, func(t *testing.T) {
			if f.failure != nil {
				t.Errorf("%v\nthe requester:\n%s\nthe worker:\n%s", f.failure, f.requester.log(), f.worker.log())
			}
		})
	}
	s.flows = slices.DeleteFunc(s.flows, func(f *flow) bool { return f.failure != nil })
}

func (s *system) closeProducers() {
	s.eachFlow(func(f *flow) error {
		for range 5 {
			if !f.succeeds("close") {
				return errors.New("the producer could not send and close")
			}
		}
		return nil
	})
}

func (s *system) timeOutRequesters() {
	s.eachFlow(func(f *flow) error {
		arrives := func() bool {
			body := f.try("request", "slow-")
			return harness.Eventually(absence, func() bool { return f.worker.has("received", body) })
		}
		if !harness.Eventually(recovery, arrives) {
			return errors.New("no slow request arrived")
		}
		return nil
	})
	time.Sleep(absence) // a worker may retry its reply, and fail only then
}

func (s *system) restartPartners() {
	for _, partner := range s.partners {
		partner.kill()
	}
	time.Sleep(absence)
	for _, partner := range s.partners {
		partner.start(s.t)
	}
}

func (s *system) restartBroker() {
	s.broker.kill()
	time.Sleep(absence)
	s.broker.start()
}

// withoutBroker restarts the applications' router while their links wait for the broker.
func (s *system) withoutBroker(restart func(hops int)) {
	s.broker.kill()
	time.Sleep(8 * time.Second)
	restart(0)
	s.broker.start()
}

// renewCertificate also makes the applications reconnect, because of closeOutdated.
func (s *system) renewCertificate() {
	s.issueCertificate()
	for _, name := range []string{s.routers[0], "B"} {
		s.mesh.Router(name).WaitLog("has reloaded the changed files", 1)
	}
}

// restart stops the router so many hops from the applications gracefully, and starts it again.
func (s *system) restart(hops int) {
	name := s.routers[hops]
	s.mesh.Router(name).Stop()
	s.mesh.Start(name)
}

func (s *system) reload() { s.reloadWith("address {\n prefix: news\n distribution: multicast\n}\n") }

func (s *system) reattach() {
	const section = "address {\n prefix: %s.app\n distribution: closest\n waypoint: %t\n}\n"
	s.reloadWith(fmt.Sprintf(section, s.layout.prefix, s.layout.hasBroker()))
	s.t.Log(s.run(harness.Path(s.t), "manage reattach --wait 1m --url amqp://"+s.mesh.Addr("B")))
}

func (s *system) reloadWith(entities string) {
	const reloaded = "configuration reloaded"
	for _, name := range s.routers {
		router := s.mesh.Router(name)
		before := strings.Count(router.Log(), reloaded)
		router.Config(s.mesh.Config(name) + entities)
		router.Signal(syscall.SIGHUP)
		router.WaitLog(reloaded, before+1)
	}
}
