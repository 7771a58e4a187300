package sites

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

// discovering is an edit that has a site connect to the others, too.
var discovering = []string{"sslProfile: m}]", "sslProfile: m, discoverSites: true}]"}

func TestTrafficSurvivesMoveRetirementAndRotation(t *testing.T) {
	slow.Test(t)
	withMesh(t, func(m *mesh) {
		session := func(name, role string) *goamqp.Session {
			m.ok(m.join(m.invite(name, role, "paris")))
			edit := []string{"listener: [", "listener: [{host: " + name + ", allowInsecure: true, port: 2}, "}
			if role == enroll.Edge {
				edit = []string{"connector: [", "listener: [{host: " + name + ", allowInsecure: true, port: 2}]\nconnector: ["}
			}
			m.start(name, append(edit, discovering...)...)
			socket, err := m.Dial(m.Context(), "tcp", name+":2")
			m.ok(err)
			conn, err := goamqp.NewConn(m.Context(), socket, nil)
			m.ok(err)
			m.Cleanup(func() { _ = conn.Close() })
			s, err := conn.NewSession(m.Context(), nil)
			m.ok(err)
			return s
		}
		receiver, err := session("rome", enroll.Interior).NewReceiver(m.Context(), "orders", &goamqp.ReceiverOptions{Credit: 10})
		m.ok(err)
		m.ok(m.join(m.invite("oslo", enroll.Interior, "paris")))
		m.start("oslo", discovering...)
		sender, err := session("shop", enroll.Edge).NewSender(m.Context(), "orders", nil)
		m.ok(err)
		var accepted, received sync.Map
		var count atomic.Int64
		var wg sync.WaitGroup
		ctx, stop := context.WithCancel(m.Context())
		wg.Go(func() {
			for {
				message, err := receiver.Receive(ctx, nil)
				if err != nil {
					return
				}
				received.Store(message.Value, true)
				_ = receiver.AcceptMessage(ctx, message)
			}
		})
		wg.Go(func() {
			for i := int64(0); ctx.Err() == nil; i++ {
				if receipt, err := sender.SendWithReceipt(ctx, &goamqp.Message{Value: i}, nil); err == nil {
					state, _ := receipt.Wait(ctx)
					if _, ok := state.(*goamqp.StateAccepted); ok {
						accepted.Store(i, true)
						count.Add(1)
					}
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
		defer wg.Wait()
		defer stop()
		step := func(name string, f func()) {
			f()
			before := count.Load()
			if time.Sleep(8 * time.Second); count.Load() == before {
				m.Errorf("no traffic after: %s", name)
			}
		}
		step("oslo stops", func() { m.stop("oslo") })
		var version int64
		step("apply", func() {
			version = m.publishYAML("address: [{prefix: news, distribution: multicast}]\nuser: [{name: ann, password: secret}]")
		})
		step("move", func() {
			_, err := m.dir("paris").Move(m.Context(), "rome")
			m.ok(err)
		})
		step("retire", func() {
			_, err := m.dir("rome").Exclude(m.Context(), "paris", false)
			m.ok(err)
		})
		step("rotate", func() {
			_, err := m.dir("rome").StartRotation(m.Context())
			m.ok(err)
		})
		step("finish", func() {
			_, err := m.dir("rome").FinishRotation(m.Context(), true)
			m.ok(err)
		})
		step("oslo returns", func() { m.start("oslo", discovering...) })
		time.Sleep(10 * time.Second)
		m.connected("oslo", "rome", "shop")
		m.inForce(version, "rome", "oslo", "shop")
		for _, name := range []string{"rome", "oslo", "shop"} {
			if problems := m.routers[name].Inside().Problems(); len(problems) > 0 {
				m.Errorf("%s: %v", name, problems)
			}
		}
		for id := range accepted.Range {
			if _, ok := received.Load(id); !ok {
				m.Errorf("message %v was accepted, and lost", id)
			}
		}
	})
}

func TestApplyAtARestoredCAWithdrawsNoSite(t *testing.T) {
	withMesh(t, func(m *mesh) {
		paris, backup := string(m.dir("paris")), m.root+"/backup"
		m.ok(os.CopyFS(backup, os.DirFS(paris)))
		m.add("rome", enroll.Interior, "paris")
		m.publishYAML("address: [{prefix: lost}]")
		m.stop("paris")
		m.ok(os.RemoveAll(paris))
		m.ok(os.Rename(backup, paris))
		version := m.publishYAML("address: [{prefix: news}]")
		m.start("paris")
		time.Sleep(10 * time.Second)
		m.inForce(version, "paris", "rome")
		if sites, err := m.dir("paris").Sites(); len(sites) != 2 {
			m.Errorf("paris lists %v, %v", sites, err)
		}
	})
}
