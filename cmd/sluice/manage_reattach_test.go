package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/router"
	"sluice/tests/harness/slow"
)

// A ledger counts the copies of each message.
type ledger struct {
	mu       sync.Mutex
	accepted []int64
	copies   map[int64]int
}

func (l *ledger) do(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// lastHas reports whether the latest accepted message has arrived n times.
func (l *ledger) lastHas(n int) (ok bool) {
	l.do(func() { ok = len(l.accepted) > 0 && l.copies[l.accepted[len(l.accepted)-1]] == n })
	return ok
}

// reattaching repeats use, which attaches a link and uses it, whenever the router hangs up.
func reattaching(t *testing.T, wg *sync.WaitGroup, r *router.Router, use func(*goamqp.Session) error) {
	_, session, err := openSession(t, client.Options{URL: r.URL()})
	noError(t, err)
	wg.Go(func() {
		for {
			err := use(session)
			if _, lost := errors.AsType[*goamqp.ConnError](err); lost {
				_, session, err = openSession(t, client.Options{URL: r.URL()})
			}
			if err != nil {
				if !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
				return
			}
		}
	})
}

// One command at an edge router changes the address at both routers, under traffic.
func TestReattach_UnderTraffic(t *testing.T) {
	slow.Test(t)
	const (
		interior = "router: {id: A, mode: interior}\nlistener: [{host: 127.0.0.1, port: 0}, {host: 127.0.0.1, port: 0, role: edge, name: edges}]\n%s"
		edge     = "router: {id: E, mode: edge}\nlistener: [{host: 127.0.0.1, port: 0}]\nconnector: [{host: 127.0.0.1, port: %d, role: edge}]\n%s"
		rule     = "address: [{prefix: news, distribution: multicast}]\n"
	)
	a := serveRouter(t, yamlConfig(t, interior, ""))
	var port int
	for _, addr := range a.Addrs() {
		if !strings.HasSuffix(a.URL(), addr.String()) {
			port = addr.(*net.TCPAddr).Port
		}
	}
	e := serveRouter(t, yamlConfig(t, edge, port, ""))
	await(t, "the uplink", func() bool {
		_, _, status := typed("stat", "general", "--url", e.URL(), "--router", "A")
		return status == 0
	})

	var wg sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer wg.Wait()
	defer stop()
	l := &ledger{copies: map[int64]int{}}
	for _, r := range []*router.Router{a, e, e} {
		reattaching(t, &wg, r, func(s *goamqp.Session) error {
			in, err := s.NewReceiver(ctx, "news", &goamqp.ReceiverOptions{Credit: 10})
			for err == nil {
				var m *goamqp.Message
				if m, err = in.Receive(ctx, nil); err == nil {
					l.do(func() { l.copies[m.Value.(int64)]++ })
					err = in.AcceptMessage(ctx, m)
				}
			}
			return err
		})
	}
	var next int64
	reattaching(t, &wg, a, func(s *goamqp.Session) error {
		out, err := s.NewSender(ctx, "news", nil)
		for err == nil {
			next++
			var receipt goamqp.SendReceipt
			var state goamqp.DeliveryState
			if receipt, err = out.SendWithReceipt(ctx, &goamqp.Message{Value: next}, nil); err == nil {
				state, err = receipt.Wait(ctx)
			}
			if _, ok := state.(*goamqp.StateAccepted); ok {
				l.do(func() { l.accepted = append(l.accepted, next) })
				time.Sleep(5 * time.Millisecond) // many messages between two polls of the command
				err = ctx.Err()
			}
		}
		return err
	})
	await(t, "traffic", func() bool { return l.lastHas(1) })

	_, err := a.Reload(yamlConfig(t, interior, rule))
	noError(t, err)
	_, err = e.Reload(yamlConfig(t, edge, port, rule))
	noError(t, err)
	for _, want := range []string{"the new settings apply to 1 address at 2 routers: news", "no change is pending"} {
		if stdout, stderr, status := typed("manage", "reattach", "--url", e.URL()); status != 0 || stdout != want+"\n" {
			t.Fatalf("status %d, %q, %q; want %q", status, stdout, stderr, want)
		}
	}
	await(t, "three copies", func() bool { return l.lastHas(3) })
	l.do(func() {
		for _, id := range l.accepted {
			if l.copies[id] == 0 {
				t.Errorf("message %d was accepted and lost", id)
			}
		}
	})
}

func TestReattach_StuckReceiver(t *testing.T) {
	slow.Test(t)
	const text = "listener: [{host: 127.0.0.1, port: 0}]\naddress: [{prefix: q, distribution: %s}]\n"
	r := serveRouter(t, yamlConfig(t, text, "balanced"))
	_, session, err := openSession(t, client.Options{URL: r.URL()})
	noError(t, err)
	_, err = session.NewReceiver(t.Context(), "q", &goamqp.ReceiverOptions{Credit: -1})
	noError(t, err)
	out, err := session.NewSender(t.Context(), "q", &goamqp.SenderOptions{SettlementMode: goamqp.SenderSettleModeSettled.Ptr()})
	noError(t, err)
	noError(t, out.Send(t.Context(), goamqp.NewMessage(nil), nil))
	await(t, "the message", func() bool { v, _ := r.Inside().Address("M0q"); return v.Waiting == 1 })
	_, err = r.Reload(yamlConfig(t, text, "closest"))
	noError(t, err)
	for _, c := range []struct {
		args    string
		status  int
		output  string
		waiting int
	}{
		{"other", 0, "no change is pending", 1},
		{"q --wait 10ms", command.ExitMessages, `the settings have not changed, because messages are still under way or senders have not drained after 10ms: 1 for "q" at the router`, 1},
		{"--wait 10ms --force", 0, "the new settings apply to 1 address at 1 router: q", 0},
		{"--router B", command.ExitUsage, "reattach applies to all routers", 0},
	} {
		stdout, stderr, status := typed(strings.Fields(fmt.Sprintf("manage reattach --url %s %s", r.URL(), c.args))...)
		if v, _ := r.Inside().Address("M0q"); status != c.status || !strings.Contains(stdout+stderr, c.output) || v.Waiting != c.waiting {
			t.Errorf("%s: status %d, %q, %q, and %d messages wait", c.args, status, stdout, stderr, v.Waiting)
		}
	}
}

func TestReattach_CountsTheJobsThatForceDrops(t *testing.T) {
	const text = "listener: [{host: 127.0.0.1, port: 0}]\naddress: [{prefix: q, workQueue: true, acceptWhen: queued, distribution: %s}]\n"
	r := serveRouter(t, yamlConfig(t, text, "balanced"))
	_, session, err := openSession(t, client.Options{URL: r.URL()})
	noError(t, err)
	worker, err := session.NewReceiver(t.Context(), "q", &goamqp.ReceiverOptions{Credit: -1})
	noError(t, err)
	noError(t, worker.IssueCredit(1))
	out, err := session.NewSender(t.Context(), "q", nil)
	noError(t, err)
	for range 5 {
		noError(t, out.Send(t.Context(), goamqp.NewMessage(nil), nil))
	}
	_, err = out.SendWithReceipt(t.Context(), &goamqp.Message{Header: &goamqp.MessageHeader{Durable: true}, Value: "its sender still waits"}, nil)
	noError(t, err)
	_, err = worker.Receive(t.Context(), nil)
	noError(t, err)
	await(t, "the jobs", func() bool { v, _ := r.Inside().Address("M0q"); return v.Waiting == 5 })
	_, err = r.Reload(yamlConfig(t, text, "closest"))
	noError(t, err)

	_, stderr, _ := typed("manage", "reattach", "--url", r.URL(), "--wait", "1ms")
	if !strings.HasSuffix(stderr, "drops pre-settled ones. It also drops 5 jobs (already accepted, or without a waiting sender)\n") {
		t.Errorf("the refusal is %q", stderr)
	}
	// The first attempt has disconnected the sender of the durable job.
	stdout, stderr, _ := typed("manage", "reattach", "--url", r.URL(), "--wait", "1ms", "--force")
	if stdout != "the new settings apply to 1 address at 1 router: q; --force has dropped 6 jobs (already accepted, or without a waiting sender)\n" {
		t.Errorf("the result is %q, %q", stdout, stderr)
	}
}
