package java

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
)

var jobSettings = flag.String("job-settings", "workQueue,singleActive", "the address settings of TestApplications_WorkQueue")

// A jobSystem has producers that never resend, with the defaults of their libraries. Each reads lines "named BODY" or
// "anonymous BODY", and sends the body to $APP_TARGET at $APP_URL on such a link.
type jobSystem struct {
	t         *testing.T
	mesh      *harness.Mesh
	far       string // the workers' router
	producers map[string]*application
	workers   []*application // also those that have ended
	jobs      int
}

var jobEvents = []struct {
	name   string
	link   string
	happen func(*jobSystem)
	inMesh bool
}{
	{"start", "named", func(*jobSystem) {}, false},
	{"worker stops for 5s", "named", func(s *jobSystem) { s.replaceWorker(syscall.SIGTERM, 5*time.Second) }, false},
	{"anonymous senders", "anonymous", func(s *jobSystem) { s.replaceWorker(syscall.SIGTERM, 5*time.Second) }, false},
	{"worker stops for 15s", "named", func(s *jobSystem) { s.replaceWorker(syscall.SIGTERM, 15*time.Second) }, false},
	{"worker is killed", "named", func(s *jobSystem) { s.replaceWorker(syscall.SIGKILL, 2*time.Second) }, false},
	{"one of two stops", "named", (*jobSystem).stopOneOfTwo, false},
	{"router restarts", "named", func(s *jobSystem) { s.mesh.Router(s.far).Stop(); s.startFarRouter() }, true},
	{"router is killed", "named", func(s *jobSystem) { s.mesh.Router(s.far).Kill(); s.startFarRouter() }, true},
	{"every tenth attempt fails", "named", func(s *jobSystem) { s.replaceWorker(syscall.SIGTERM, 0, "APP_FAIL_EVERY=10") }, false},
}

// Every job is done through each event. The log has the number of duplicates.
func TestApplications_WorkQueue(t *testing.T) {
	if !*runApplications {
		t.Skip("runs with make test-applications")
	}
	for setting := range strings.SplitSeq(*jobSettings, ",") {
		for _, routers := range [][]string{{"A"}, {"E", "A", "B"}, {"B", "A", "E"}} {
			t.Run(setting+"/"+strings.Join(routers, "-"), func(t *testing.T) {
				t.Parallel()
				s := startJobSystem(t, setting, routers)
				for _, event := range jobEvents {
					if !event.inMesh || len(routers) > 1 {
						t.Run(event.name, func(t *testing.T) { s.check(t, s.produceDuring(event.link, event.happen)) })
					}
				}
			})
		}
	}
}

func startJobSystem(t *testing.T, setting string, routers []string) *jobSystem {
	starting.Lock()
	defer starting.Unlock()
	var plan harness.Plan
	for _, name := range routers {
		section := fmt.Sprintf("address {\n prefix: jobs\n %s: yes\n}\n", setting)
		plan.Nodes = append(plan.Nodes, harness.Node{Name: name, Edge: name == "E", Entities: section})
		if name != "A" {
			plan.Trunks = append(plan.Trunks, harness.Trunk{From: name, To: "A"})
		}
	}
	s := &jobSystem{t: t, mesh: harness.StartMesh(t, plan), far: routers[len(routers)-1], producers: map[string]*application{}}
	for library, command := range map[string][]string{
		"go-amqp":     {harness.Program(t, "tests/interop/goamqp/jobs")},
		"Proton":      {"/usr/bin/python3", "../interop/proton/jobs.py"},
		"rhea":        {harness.Tool(t, "node"), "../interop/rhea/jobs.js"},
		"JmsTemplate": slices.Concat([]string{harness.Tool(t, "java")}, cheap, []string{"-cp", classPath(t), "sluice.applications.Jobs"}),
	} {
		s.producers[library] = startApplication(t, command, []string{"APP_URL=amqp://" + s.mesh.Addr(routers[0]), "APP_TARGET=jobs"})
	}
	s.startWorker()
	return s
}

func (s *jobSystem) startWorker(env ...string) {
	env = append(env, "APP_URL=amqp://"+s.mesh.Addr(s.far), "APP_SOURCE=jobs")
	s.workers = append(s.workers, startApplication(s.t, []string{harness.Program(s.t, "tests/interop/goamqp/jobs")}, env))
}

func (s *jobSystem) replaceWorker(signal syscall.Signal, pause time.Duration, env ...string) {
	must(s.t, s.workers[len(s.workers)-1].process.Signal(signal))
	time.Sleep(pause)
	s.startWorker(env...)
}

func (s *jobSystem) stopOneOfTwo() {
	s.startWorker()
	time.Sleep(time.Second)
	must(s.t, s.workers[len(s.workers)-2].process.Signal(syscall.SIGTERM))
}

func (s *jobSystem) startFarRouter() {
	s.mesh.Start(s.far)
	s.startWorker()
}

// produceDuring has each producer send 25 jobs a second, from a second before an event until two after it.
func (s *jobSystem) produceDuring(link string, event func(*jobSystem)) (bodies []string) {
	stop := make(chan struct{})
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(40 * time.Millisecond):
			}
			for library, p := range s.producers {
				s.jobs++
				bodies = append(bodies, fmt.Sprint(library, "-", s.jobs))
				p.tell(link, bodies[len(bodies)-1])
			}
		}
	}()
	time.Sleep(time.Second)
	event(s)
	time.Sleep(2 * time.Second)
	stop <- struct{}{}
	return bodies
}

func (s *jobSystem) check(t *testing.T, bodies []string) {
	missing := slices.Clone(bodies)
	harness.Eventually(harness.Patience, func() bool {
		missing = slices.DeleteFunc(missing, func(body string) bool {
			return slices.ContainsFunc(s.workers, func(w *application) bool { return w.has("received", body) })
		})
		return len(missing) == 0
	})
	receipts, done := 0, len(bodies)-len(missing)
	for _, w := range s.workers {
		log := w.log() + "\n"
		for _, body := range bodies {
			receipts += strings.Count(log, "received "+body+"\n")
		}
	}
	t.Logf("%d of %d jobs done, %d duplicates", done, len(bodies), receipts-done)
	if len(missing) > 0 {
		library := missing[0][:strings.LastIndex(missing[0], "-")]
		t.Errorf("lost %.300s\n%s: %.2000s", fmt.Sprint(missing), library, s.producers[library].log())
	}
}
