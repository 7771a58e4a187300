package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command/commandtest"
)

// inPlants runs f at a single router, and with the producer at an edge router and the workers at another interior router.
func inPlants(t *testing.T, f func(*testing.T, *plant)) {
	t.Helper()
	commandtest.StartSignalHandling()
	for name, mesh := range map[string]bool{"one router": false, "mesh": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlant(t, mesh, "")
				defer p.close()
				f(t, p)
			})
		})
	}
}

// once runs a command in the background.
func (p *plant) once(router string, args ...string) {
	p.clients.Go(func() { p.sluice(router, args...) })
	synctest.Wait() // commands must not parse their options together, because they share the global cli.HelpFlag
}

// rejectJobs starts a worker that rejects every job.
func (p *plant) rejectJobs(ctx context.Context) {
	p.clients.Go(func() {
		conn, err := client.Dial(ctx, client.Options{URL: "amqp://" + p.workerAt, ContainerID: "image-worker"})
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		session, err := conn.NewSession(ctx, nil)
		if err != nil {
			return
		}
		link, err := session.NewReceiver(ctx, "jobs", nil)
		for err == nil {
			var job *goamqp.Message
			if job, err = link.Receive(ctx, nil); err == nil {
				err = link.RejectMessage(ctx, job, &goamqp.Error{Condition: "app:invalid", Description: "no such customer"})
			}
		}
	})
}

// problemTable returns the output of "sluice stat problems --all" on one line.
func (p *plant) problemTable() string {
	out, _ := p.sluice("A", "stat", "problems", "--all")
	return strings.Join(strings.Fields(out), " ")
}

func (p *plant) wantOneEntry(parts ...string) {
	p.t.Helper()
	table := p.problemTable()
	if strings.Count(table, "WARNING") != 1 || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(table, part) }) {
		p.t.Errorf("stat says %s\nwant one entry with %q", table, parts)
	}
}

func TestDeadLettersAreOneProblem(t *testing.T) {
	common := func(p *plant, more ...string) []string {
		return append(more, `Jobs of "jobs" have become dead letters`, "he worker image-worker (user anonymous)", "at router "+p.workerAt+" has rejected a job",
			"no such customer", "Fix the worker", "--resubmit")
	}
	t.Run("with a reader", func(t *testing.T) {
		inPlants(t, func(t *testing.T, p *plant) {
			p.rejectJobs(p.ctx)
			p.once("A", "receive", "failed", "--quiet")
			p.once(p.producerAt, "send", "jobs", "x", "--count", "50")
			time.Sleep(time.Minute)
			p.wantOneEntry(common(p, "router "+p.producerAt+` has moved 50 jobs of "jobs" to "failed"; the last one was rejected`)...)
			time.Sleep(10 * time.Minute)
			if table := p.problemTable(); table != "" {
				t.Errorf("ten minutes later: %s", table)
			}
		})
	})
	t.Run("without a reader", func(t *testing.T) {
		inPlants(t, func(t *testing.T, p *plant) {
			p.rejectJobs(p.ctx)
			p.once(p.producerAt, "send", "jobs", "x", "--count", "12", "--timeout", "1h")
			time.Sleep(time.Minute)
			unread := `Nobody receives from "failed", so it holds 12 dead letters at router ` + p.producerAt
			p.wantOneEntry(common(p, "has moved 12 jobs", unread)...)
			time.Sleep(11 * time.Minute)
			p.wantOneEntry("has moved 12 jobs", unread)
		})
	})
	t.Run("all the time", func(t *testing.T) {
		inPlants(t, func(_ *testing.T, p *plant) {
			p.rejectJobs(p.ctx)
			p.once(p.producerAt, "send", "jobs", "x", "--count", "1000", "--rate", "2", "--timeout", "1h")
			time.Sleep(time.Minute)
			p.wantOneEntry(common(p, `Nobody receives from "failed"`)...)
		})
	})
	t.Run("expired", func(t *testing.T) {
		inPlants(t, func(_ *testing.T, p *plant) {
			p.once("A", "receive", "failed", "--quiet")
			p.once(p.producerAt, "send", "--to", "jobs", "x", "--count", "3", "--ttl", "1s")
			time.Sleep(time.Minute)
			p.wantOneEntry("has moved 3 jobs", "expired before a worker", "Check the workers")
		})
	})
}

func TestSendersAtAllRoutersAreCounted(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		p := newPlant(t, true, "")
		defer p.close()
		for _, router := range []string{"A", "B", "B", "E"} {
			p.once(router, "send", "prices", "x", "--timeout", "1h")
		}
		time.Sleep(30 * time.Second)
		p.wantOneEntry("1 sender waits at router A", "2 senders wait at router B", "1 sender waits at router E")
		if got := p.problems("A"); len(got) != 3 {
			t.Errorf("stat lists %q, want the reports of three routers", got)
		}
	})
}

// A worker finishes a job a second. One producer sends 20 jobs at once, and another one as the row says.
func TestOnlyABacklogThatDoesNotShrinkIsAProblem(t *testing.T) {
	for _, row := range []struct {
		name string
		send []string
		want bool
	}{
		{"one burst", []string{"--count", "80"}, false},
		{"a burst that takes some seconds", []string{"--count", "80", "--rate", "20"}, false},
		{"a producer that is just as fast", []string{"--count", "1000", "--rate", "1"}, true},
		{"a faster producer", []string{"--count", "1000", "--rate", "1.5"}, true},
		{"a producer that is held back", []string{"--count", "100000"}, true},
	} {
		t.Run(row.name, func(t *testing.T) {
			inPlants(t, func(t *testing.T, p *plant) {
				p.work(1003*time.Millisecond, false)
				time.Sleep(time.Second)
				p.once(p.producerAt, "send", "jobs", "x", "--count", "20", "--timeout", "1h")
				p.once(p.producerAt, append([]string{"send", "jobs", "x", "--timeout", "1h"}, row.send...)...)
				time.Sleep(35 * time.Second)
				for i := range 16 {
					if table := p.problemTable(); strings.Contains(table, "do not keep up") != row.want || (table != "") != row.want {
						t.Fatalf("after %d s, stat says %q", 35+7*i, table)
					}
					time.Sleep(7 * time.Second)
				}
			})
		})
	}
}
