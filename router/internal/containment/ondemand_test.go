package containment

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/broker/ondemand"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

// Each transition is forbidden in turn, for a JMS client that sends to link routes and a waypoint.
func TestOnDemand_ForbiddenEventCostsOneConnection(t *testing.T) {
	slow.UnderRace(t)
	missed := forbidEach(t, ondemand.ForbidEach, func(t *testing.T) (provoked bool) {
		for _, atEdge := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) { provoked = provokeOnDemand(t, atEdge) || provoked })
		}
		return provoked
	})
	// It lacks a refusal by the routes (finding, ended), and an older interior router that is asked again (plain, noRoute).
	if len(missed) > 2 {
		t.Errorf("the scenario does not reach %q", missed)
	}
}

func provokeOnDemand(t *testing.T, atEdge bool) bool {
	waypoint := config.Address{Prefix: "stored", Waypoint: true, EgressPhase: 1}
	o := bubble.Options{Addresses: []config.Address{waypoint}}
	var loaded *config.Config
	interior := o
	interior.Configure = func(c *config.Config) { loaded = c }
	interior.LinkRoutes = []config.LinkRoute{{Prefix: "orders", Direction: "in", ContainerID: "broker"}}
	mesh := bubble.NewMesh(t, interior, "A")
	near := mesh.Router("A")
	if atEdge {
		near = mesh.AddEdge(o, "E")
	}
	mesh.Settle()
	open := amqptest.Open("victim")
	open.DesiredCapabilities = []amqp.Symbol{"sole-connection-for-container"}
	victim := near.Dial()
	victim.Handshake(open)
	victim.BeginSession(0, amqptest.Begin())
	victim.Attach(amqptest.Sending("anonymous", 0, ""))

	var b broker
	sent := uint32(0)
	write := func(to string) func() {
		return func() {
			m := raw.To(to)
			m.Header = &messaging.Header{Durable: true}
			victim.Write(amqptest.With(amqptest.Transfer(0, sent), raw.Numbered(m, 8, 0)))
			sent++
		}
	}
	send := func(to string) func() { return func() { write(to)(); b.serve(2 * time.Second) } }
	pass := func(d time.Duration) func() { return func() { b.serve(d) } }
	addRoute := func() {
		c := *loaded
		c.LinkRoutes = append(slices.Clone(c.LinkRoutes), bubble.Route(t, config.LinkRoute{Prefix: "later", Direction: "in", ContainerID: "broker"}))
		if _, err := mesh.Router("A").Reload(&c); err != nil {
			t.Fatal(err)
		}
	}
	var steps []func()
	if atEdge { // until it has heard the routes of its network, an edge router asks about any address
		mesh.SetRTT(400 * time.Millisecond)
		steps = append(steps, func() { near.Join(mesh.Router("A")) })
		for range 8 {
			steps = append(steps, write("plain"), write("later"), pass(250*time.Millisecond))
		}
	}
	return near.Provoke(victim, append(steps,
		send("orders.a"), func() { b.Peer = mesh.Router("A").Broker("broker") }, pass(3*time.Second),
		send("orders.missing"), send("orders.busy"), pass(3*time.Second),
		send("plain"), send("later"), pass(3*time.Second), send("plain"), addRoute, pass(3*time.Second), send("later"),
		pass(ondemand.IdleTime+2*time.Second),
		send("orders.b"), send("stored"))...)
}

// A broker accepts all messages. It has no queue "missing", and cannot attach to "busy" at the first attempt.
type broker struct {
	*amqptest.Peer // nil until it has connected
	wasBusy        bool
	refused        map[[2]uint32]bool // by channel and handle
}

func (b *broker) serve(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if b.Peer != nil {
			for _, f := range b.All("") {
				b.answer(f)
			}
		}
	}
}

func (b *broker) answer(f amqptest.Frame) {
	write := func(p amqptest.Performative) { b.Write(amqptest.On(f.Channel, p)) }
	switch code, _, _ := frames.PeekPerformative(f.Raw); code {
	case frames.PerformativeBegin:
		begin := amqptest.Begin()
		begin.RemoteChannel, begin.HasRemoteChannel = f.Channel, true
		write(begin)
	case frames.PerformativeAttach:
		var a frames.Attach
		f.Decode(&a)
		b.attach(f, &a)
	case frames.PerformativeTransfer:
		var transfer frames.Transfer
		f.Decode(&transfer)
		write(amqptest.Accept(uint32(transfer.DeliveryID)))
	case frames.PerformativeDetach:
		var d frames.Detach
		f.Decode(&d)
		link := [2]uint32{uint32(f.Channel), d.Handle}
		if !b.refused[link] {
			write(amqptest.Detach(d.Handle, d.Closed))
		}
		delete(b.refused, link)
	case frames.PerformativeEnd:
		write(&frames.End{})
	}
}

func (b *broker) attach(f amqptest.Frame, a *frames.Attach) {
	answer, condition := amqptest.Receiving(a.Name, a.Handle, ""), amqp.CondNotFound
	switch {
	case strings.Contains(f.Text, "orders.missing"):
	case strings.Contains(f.Text, "orders.busy") && !b.wasBusy:
		b.wasBusy, condition = true, amqp.CondDetachForced
	default:
		answer.Source, answer.Target = a.Source, a.Target
		b.Write(amqptest.On(f.Channel, answer), amqptest.On(f.Channel, amqptest.Flow(a.Handle, 0, 10)))
		return
	}
	answer.Target = messaging.TargetField{}
	if b.refused == nil {
		b.refused = map[[2]uint32]bool{}
	}
	b.refused[[2]uint32{uint32(f.Channel), a.Handle}] = true
	b.Write(amqptest.On(f.Channel, answer), amqptest.On(f.Channel, &frames.Detach{Handle: a.Handle, Closed: true, Error: amqp.Errorf(condition, "no")}))
}
