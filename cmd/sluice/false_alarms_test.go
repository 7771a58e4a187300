package main

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/router/spool/spooltest"
)

// inChangedPlants is inPlants with other settings for the queue "jobs".
func inChangedPlants(t *testing.T, change func(*config.Address), f func(*testing.T, *plant)) {
	t.Helper()
	commandtest.StartSignalHandling()
	for name, mesh := range map[string]bool{"one router": false, "mesh": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlant(t, mesh, "", change)
				defer p.close()
				f(t, p)
			})
		})
	}
}

func TestLargeBacklogThatShrinksIsNoProblem(t *testing.T) {
	for count, acceptWhen := range map[string]string{"200": "done", "900": "queued"} {
		t.Run(count, func(t *testing.T) {
			inChangedPlants(t, func(queue *config.Address) { queue.AcceptWhen = acceptWhen }, func(t *testing.T, p *plant) {
				p.work(3*time.Second, false)
				time.Sleep(time.Second)
				p.once(p.producerAt, "send", "jobs", "x", "--count", count, "--timeout", "1h")
				for i := range 30 {
					time.Sleep(11 * time.Second)
					if table := p.problemTable(); table != "" {
						t.Fatalf("after %d s, stat says %q", 11*(i+1), table)
					}
				}
			})
		})
	}
}

func TestBacklogThatShrinksDespiteArrivalsIsNoProblem(t *testing.T) {
	inChangedPlants(t, func(queue *config.Address) { queue.AcceptWhen = "queued" }, func(t *testing.T, p *plant) {
		p.work(time.Second, false)
		time.Sleep(time.Second)
		p.once(p.producerAt, "send", "jobs", "x", "--count", "150", "--timeout", "1h")
		p.once(p.producerAt, "send", "jobs", "x", "--count", "1000", "--rate", "0.6", "--timeout", "1h")
		time.Sleep(15 * time.Second)
		for i := range 20 {
			time.Sleep(7 * time.Second)
			if table := p.problemTable(); table != "" {
				t.Fatalf("after %d s, stat says %q", 22+7*i, table)
			}
		}
	})
}

// The worker's router sees only the part of the backlog that the spool has sent, which is refilled again and again.
func TestStoredBacklogOfASiteIsAProblemUnlessItShrinks(t *testing.T) {
	commandtest.StartSignalHandling()
	for rate, want := range map[string]bool{"1": false, "15": true} {
		t.Run(rate+" arrivals a second", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlant(t, false, "")
				defer p.close()
				site := p.options
				site.Disk, site.Addresses = spooltest.New(), slices.Clone(site.Addresses)
				site.Addresses[0].AcceptWhen = "stored"
				p.mesh.AddEdge(site, "E").Join(p.mesh.Router("A"))
				p.mesh.Settle()
				p.once("E", "send", "jobs", "x", "--count", "5000", "--timeout", "1h")
				time.Sleep(5 * time.Second)
				p.once("E", "send", "jobs", "x", "--count", "100000", "--rate", rate, "--timeout", "1h")
				p.work(100*time.Millisecond, false)
				if want {
					time.Sleep(35 * time.Second)
				}
				for i := range 25 {
					time.Sleep(7 * time.Second)
					if table := p.problemTable(); strings.Contains(table, "do not keep up") != want || (table != "") != want {
						t.Fatalf("at check %d, stat says %q", i, table)
					}
				}
			})
		})
	}
}

// The backlog of a sender that is held back shrinks for minutes between two grants of credit.
func TestLoneBatchSenderIsNotBlamed(t *testing.T) {
	for _, jobTime := range []time.Duration{100 * time.Millisecond, 3 * time.Second} {
		t.Run(jobTime.String(), func(t *testing.T) {
			inPlants(t, func(t *testing.T, p *plant) {
				p.work(jobTime, false)
				time.Sleep(time.Second)
				p.once(p.producerAt, "send", "jobs", "x", "--count", "3000", "--timeout", "1h")
				time.Sleep(30 * time.Second)
				for range 20 {
					time.Sleep(11 * time.Second)
					p.wantOneEntry(`Workers of "jobs" do not keep up`)
					if table := p.problemTable(); strings.Contains(table, "dominates") || strings.Contains(table, "manage close") {
						t.Fatalf("stat says %q", table)
					}
				}
			})
		})
	}
}

func TestStuckGroupIsPartOfItsStuckWorker(t *testing.T) {
	inChangedPlants(t, func(queue *config.Address) { queue.MessageGroups = true }, func(_ *testing.T, p *plant) {
		p.work(time.Hour, false)
		time.Sleep(time.Second)
		p.once(p.producerAt, "send", "jobs", "x", "--count", "6", "--group-id", "g", "--timeout", "1h")
		time.Sleep(time.Minute)
		p.wantOneEntry(`Stuck receiver on "jobs"`, `the group "g"`)
	})
}

func TestExhaustedRetriesNameTheWorker(t *testing.T) {
	commandtest.StartSignalHandling()
	for deadLetters, heading := range map[string]string{"failed": "have become dead letters", "": "gave up jobs"} {
		t.Run(heading, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlant(t, false, "", func(queue *config.Address) { queue.Retry, queue.DeadLetterAddress = time.Second, deadLetters })
				defer p.close()
				p.once("A", "receive", "failed", "--quiet")
				p.work(100*time.Millisecond, true)
				p.once("A", "send", "jobs", "x")
				time.Sleep(time.Minute)
				p.wantOneEntry(heading, "The last worker to fail a job at router A was ", "(user anonymous)")
			})
		})
	}
}

// The site may not send to the dead-letter address, whose reader is attached to the hub.
func TestRefusedDeadLetterNamesTheRefusal(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		p := newPlant(t, true, "dead letters")
		defer p.close()
		p.rejectJobs(p.ctx)
		p.once("A", "receive", "failed", "--quiet")
		p.once("E", "send", "jobs", "x", "--count", "3", "--timeout", "1h")
		for _, pause := range []time.Duration{time.Second, 5 * time.Second, time.Minute} {
			time.Sleep(pause)
			table := p.problemTable()
			first, _, _ := strings.Cut(strings.TrimPrefix(table, "WARNING"), "WARNING")
			if !strings.Contains(first, `the interior router refuses its link to "failed"`) || strings.Contains(table, "obody receives") {
				t.Errorf("stat says %q", table)
			}
		}
		if got := p.problems("A"); len(got) == 0 || got[0].Heading != `Edge router E may not send to "failed"` {
			t.Errorf("stat lists %q, want the refusal first", got)
		}
	})
}

func TestUnsubscribeIsNoProblem(t *testing.T) {
	for _, router := range []string{"b", "e"} {
		t.Run(router, func(t *testing.T) {
			inShell(t, func(s *shellSession) {
				s.do("mesh")
				s.do("sluice receive sensors/a --share billing --durable --drain --url amqp://b")
				s.do("sluice send sensors/a x --count 3 --url amqp://" + router + " &")
				s.do("sleep 20s")
				s.wantOutput("sluice stat problems --all", "has no worker")
				s.wantOutput("sluice manage unsubscribe billing --url amqp://b", "ended the subscription")
				s.do("sleep 20s")
				if out := s.do("sluice stat problems --all"); strings.Contains(out, "WARNING") {
					t.Errorf("stat says %s", out)
				}
				sites := s.mesh.Router("A").Inside().Edges.Reports(time.Now())
				if len(sites) != 1 || sites[0].RecentLoss != 0 {
					t.Errorf("the edge router reports %+v", sites)
				}
			})
		})
	}
}

func TestHeldAnonymousMessagesAreAProblem(t *testing.T) {
	for _, router := range []string{"a", "e"} {
		t.Run(router, func(t *testing.T) {
			inShell(t, func(s *shellSession) {
				s.do("mesh")
				s.do("sluice receive prices --count 1 --url amqp://b &")
				s.do("sleep 1s")
				s.do("sluice send --to prices x --count 4 --rate 1 --timeout 1h --url amqp://" + router + " &")
				s.do("sleep 30s")
				s.wantOutput("sluice stat problems --all", `No receiver for "prices"`, "3 messages wait at router "+strings.ToUpper(router))
			})
		})
	}
}

// Another subscription holds the sender up. The stored subscription has no worker, but accepts its share at once.
func TestSendDoesNotBlameAStoredSubscription(t *testing.T) {
	inShell(t, func(s *shellSession) {
		s.do("sluice send audited/a x")
		s.do("sluice receive audited/# --share billing --hold &")
		s.do("sleep 20s")
		s.wantOutput("sluice stat problems", `Subscription "$share/audit/audited/#" has no worker`)
		if said := s.wantOutput("sluice send audited/a x --timeout 8s", "no progress"); strings.Contains(said, "$share/audit") {
			t.Errorf("send says %q", said)
		}
		s.do("sluice receive audited/# --share audit --drain")
	})
}
