package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cmd/internal/command/commandtest"
	"sluice/tests/harness/bubble"
)

// inMesh runs f in fake time, with the interior routers A and B, the edge router E, and work queues.
func inMesh(t *testing.T, randomNumbers bool, f func(*shellSession)) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		s := newShellSession(t, func(o *bubble.Options) {
			o.RandomNumbers = randomNumbers
			o.Addresses = transcriptQueues
			o.Limits.IdleTimeout = 16 * time.Second
		})
		s.do("mesh")
		f(s)
	})
}

// identityOf returns the identity of the row of "sluice stat" whose attribute has a value.
func (s *shellSession) identityOf(view, attribute, value string) string {
	s.t.Helper()
	output := s.do("sluice stat " + view + " -o json")
	for line := range strings.Lines(output) {
		var row map[string]any
		if json.Unmarshal([]byte(line), &row) == nil && row[attribute] == value {
			return fmt.Sprint(row["identity"])
		}
	}
	s.t.Fatalf("no row has the %s %s:\n%s", attribute, value, output)
	return ""
}

func TestNumbersFromBeforeARestartNameNoOtherClient(t *testing.T) {
	for router, where := range map[string]string{"B": "--router B", "E": "--edge E"} {
		inMesh(t, true, func(s *shellSession) {
			s.do("receiver " + router + " till-217 orders")
			connection := s.identityOf("connections "+where, "container", "till-217")
			link := s.identityOf("links "+where, "owningAddr", "M0orders")
			s.do("stop " + router)
			s.mesh.Router(router).Restart()
			s.mesh.Settle()
			for i := range 30 {
				s.do(fmt.Sprintf("receiver %s till-%d orders", router, i))
			}
			s.do("sluice stat links " + where) // links get their numbers when they are first listed
			if total := s.mesh.Router(router).Inside().Snapshot().ConnectionsTotal; total < 30 || total > 100 {
				t.Errorf("%s counts %d opened connections", router, total)
			}

			for command, want := range map[string]string{
				"close " + connection: "exit 1: the router has no connection " + connection + "; it has closed",
				"update --type connection --identity " + connection + " adminStatus=deleted": "there is no connection " + connection,
				"update --type router.link --identity " + link + " adminStatus=disabled":     "404",
			} {
				if got := s.do("sluice manage " + command + " " + where); !strings.Contains(got, want) {
					t.Errorf("%s %s: got %q, want %q", command, where, got, want)
				}
			}
			current := s.identityOf("connections "+where, "container", "till-7")
			if got := s.do("sluice manage close " + current + " " + where); got != "closed the connection of till-7\n" {
				t.Errorf("closing a current connection %s: %q", where, got)
			}
		})
	}
}

// staysIncomplete fails if "sluice stat queues" does not name a router as missing at any time within a period.
func (s *shellSession) staysIncomplete(router string, period time.Duration) {
	s.t.Helper()
	for begun := time.Now(); time.Since(begun) < period; s.do("sleep 200ms") {
		got := s.do("sluice stat queues -o json --timeout 100ms")
		if strings.Contains(got, `"complete":true`) || !strings.Contains(got, "router "+router+" ") {
			s.t.Fatalf("after %v:\n%s", time.Since(begun), got)
		}
	}
}

func TestQueuesAreIncompleteWhileAFrozenEdgeRouterTimesOut(t *testing.T) {
	inMesh(t, false, func(s *shellSession) {
		s.do("sluice send tasks job --url amqp://e")
		s.do("freeze E")
		s.staysIncomplete("E", 40*time.Second)
		if got := s.do("sluice stat problems"); !strings.Contains(got, "Router E is lost") {
			t.Errorf("the edge router has not timed out:\n%s", got)
		}
	})
}

func TestQueuesAreIncompleteAfterACrashThatFollowsARestart(t *testing.T) {
	for _, uptime := range []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond, 1500 * time.Millisecond} {
		inMesh(t, false, func(s *shellSession) {
			s.do("stop B")
			s.mesh.Router("B").Restart()
			time.Sleep(uptime)
			s.do("sluice send tasks job --url amqp://b")
			s.do("cut B")
			s.staysIncomplete("B", 8*time.Second)
		})
	}
}

func TestQueuesAreIncompleteWhileARouterIsBehindAStoppedOne(t *testing.T) {
	inMesh(t, false, func(s *shellSession) {
		s.mesh.Add(s.options, "C")
		s.mesh.Join("B", "C", 1)
		s.mesh.Settle()
		s.do("sluice send tasks job --url amqp://c")
		s.do("stop B")
		s.mesh.Router("B").Ended()
		s.staysIncomplete("C", 8*time.Second)
	})
}

func TestQueuesAreCompleteAfterCleanStops(t *testing.T) {
	inMesh(t, false, func(s *shellSession) {
		s.do("stop B")
		s.do("stop E")
		s.do("sleep 15s")
		if got := s.do("sluice stat queues -o json"); !strings.Contains(got, `"complete":true`) || strings.Contains(got, "exit") {
			t.Error(got)
		}
	})
}

func TestProblemsNameStoppedRouters(t *testing.T) {
	for _, router := range []string{"B", "E"} {
		inMesh(t, false, func(s *shellSession) {
			note := "router " + router + " has been stopped since "
			s.do("stop " + router)
			s.do("sleep 30s")
			if got := s.do("sluice stat problems --all"); !strings.Contains(got, note) || strings.Contains(got, "exit") {
				t.Errorf("after the stop:\n%s", got)
			}
			if got := s.do("sluice manage forget " + router); got != router+" was taken off the list of stopped routers\n" {
				t.Errorf("forget says %q", got)
			}
			s.do("sleep 1s")
			if got := s.do("sluice stat problems --all"); strings.Contains(got, note) {
				t.Errorf("after it is forgotten:\n%s", got)
			}
		})
	}
}

// The console subtracts these requests from the traffic between routers.
func TestRequestsFromOtherRoutersAreCounted(t *testing.T) {
	inMesh(t, false, func(s *shellSession) {
		counts := func() map[string]int {
			var rows []struct{ ManagementRequests map[string]int }
			output := s.do("sluice manage query --type router managementRequests --url amqp://b")
			if err := json.Unmarshal([]byte(output), &rows); err != nil || len(rows) != 1 {
				t.Fatalf("%v:\n%s", err, output)
			}
			return rows[0].ManagementRequests
		}
		for _, from := range []string{"a", "e", "a"} {
			s.do("sluice manage get-types --router B --url amqp://" + from)
		}
		if got, want := counts(), (map[string]int{"A": 2, "E": 1}); !maps.Equal(got, want) {
			t.Errorf("the counts are %v, want %v", got, want)
		}
	})
}

// Between the moment when a router is out of reach and the problem lost-router, there is none at which all seems well.
func TestNoAllClearBeforeARouterIsLost(t *testing.T) {
	for name, row := range map[string]struct {
		router string
		fault  func(*shellSession)
	}{
		"an edge router with two uplinks freezes": {"E", func(s *shellSession) {
			s.mesh.Router("E").Join(s.mesh.Router("B"))
			s.do("sleep 7s")
			s.do("freeze E")
		}},
		"the only path to a router stops": {"C", func(s *shellSession) {
			s.mesh.Add(s.options, "C")
			s.mesh.Join("B", "C", 1)
			s.mesh.Settle()
			s.do("stop B")
			s.mesh.Router("B").Ended()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inMesh(t, false, func(s *shellSession) {
				row.fault(s)
				var got string
				for begun := time.Now(); time.Since(begun) < 40*time.Second; s.do("sleep 200ms") {
					got = s.do("sluice stat problems --all --timeout 100ms")
					if strings.Contains(got, "no problems found") {
						t.Fatalf("after %v:\n%s", time.Since(begun), got)
					}
				}
				if !strings.Contains(got, "Router "+row.router+" is lost") {
					t.Errorf("the router is not reported as lost:\n%s", got)
				}
			})
		})
	}
}
