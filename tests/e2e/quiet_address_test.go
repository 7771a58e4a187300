package e2e

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// A device is a receiver with plenty of credit at the address "q", which has carried one message and then been quiet for
// minutes.
type device struct {
	*testing.T
	mesh            *bubble.Mesh
	from, to        *bubble.Router
	service, client *amqptest.Peer
	sent            uint32
}

func withQuietDevice(t *testing.T, o bubble.Options, scenario func(*device)) {
	for _, layout := range []string{"one router", "interiors", "edges"} {
		t.Run(layout, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &device{T: t, mesh: bubble.NewMesh(t, o, "A")}
				d.from, d.to = d.mesh.Router("A"), d.mesh.Router("A")
				switch layout {
				case "interiors":
					d.to = d.mesh.Add(o, "B")
					d.mesh.Line()
				case "edges":
					d.from, d.to = d.mesh.AddEdge(o, "E"), d.mesh.AddEdge(o, "F")
					d.from.Join(d.mesh.Router("A"))
					d.to.Join(d.mesh.Router("A"))
				}
				d.to.Inside().StuckAfter(10 * time.Second)
				d.client = d.to.Receiver("device", "q", 100)
				d.mesh.Settle()
				d.service = d.from.Sender("service", "q")
				d.exchange()
				time.Sleep(5 * time.Minute)
				scenario(d)
			})
		})
	}
}

func (d *device) send(ttl time.Duration) {
	m := &messaging.Message{Header: &messaging.Header{TTL: uint32(ttl.Milliseconds()), HasTTL: ttl > 0}, Body: "command"}
	d.service.Write(amqptest.With(amqptest.Transfer(0, d.sent), encoded(d.T, m)))
	d.sent++
	time.Sleep(50 * time.Millisecond)
}

// exchange sends a message, which the device accepts.
func (d *device) exchange() {
	d.send(time.Minute)
	d.client.Until("the command", "transfer")
	d.client.Write(amqptest.Accept(d.sent - 1))
	time.Sleep(50 * time.Millisecond)
	d.service.Until("its outcome", "disposition ~accepted")
}

// wantModifiedAfter checks that the last message has no outcome before the limit, and fails within a sweep after it.
func (d *device) wantModifiedAfter(limit time.Duration) {
	d.Helper()
	time.Sleep(limit - 200*time.Millisecond)
	if early := d.service.All("disposition"); len(early) > 0 {
		d.Fatalf("an outcome before %v", limit)
	}
	time.Sleep(1300 * time.Millisecond)
	d.service.Until("the time is up", "disposition ~modified")
}

// link returns the management view of the device's link.
func (d *device) link() (v management.Link) {
	for _, id := range d.to.Inside().Links() {
		if l, _ := d.to.Inside().Link(id); l.Name == "device" {
			v = l
		}
	}
	return v
}

func TestQuietAddress_MessageLeavesNoPeriodicWork(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		d.exchange()
		for _, r := range d.mesh.Routers() {
			if isSwept(r, "M0q") {
				d.Errorf("%s would sweep the address", r.ID)
			}
			if names := takeTouchedLinks(r); len(names) > 0 {
				d.Errorf("%s would scan the links %q", r.ID, names)
			}
		}
	})
}

// takeTouchedLinks returns the names of the links of the address "q" that the next scan would have visited.
func takeTouchedLinks(r *bubble.Router) (names []string) {
	for _, c := range r.Inside().All() {
		c.Driver.Do(func(tc *transport.Conn) {
			used, _ := tc.TakeChanges()
			for _, e := range used {
				if l, ok := e.Link().(links.Link); ok && l.Status().Key == "M0q" {
					names = append(names, e.Name())
				}
			}
		})
	}
	return names
}

func TestQuietAddress_FirstFailureIsScanned(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		d.send(0)
		d.client.Write(amqptest.Settle(1, messaging.Rejected(nil)))
		synctest.Wait()
		if !slices.Contains(takeTouchedLinks(d.to), "device") {
			d.Error("the scan would not see that the device has rejected a message")
		}
	})
}

// Slow receivers are looked for among the active addresses, from nine unsettled messages on.
func TestQuietAddress_BacklogIsSwept(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		for d.sent <= 9 {
			d.send(0)
		}
		if !isSwept(d.to, "M0q") {
			d.Error("an address with nine unsettled messages is not active")
		}
	})
}

// The window of a next hop grows with its load, and only the sweep shrinks it again. Messages take a next hop if the other
// router grants no credit for their address: it runs Qpid Dispatch, or, as here, treats the address as multicast.
func TestQuietAddress_NextHopIsSwept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		treats := func(d config.Distribution) bubble.Options {
			return bubble.Options{Addresses: []config.Address{{Prefix: "q", Distribution: d}}}
		}
		mesh := bubble.NewMesh(t, treats(config.Closest), "A")
		a, b := mesh.Router("A"), mesh.Add(treats(config.Multicast), "B")
		b.Receiver("device", "q", 10)
		mesh.Line().Settle()
		service := a.Sender("service", "q")
		time.Sleep(time.Minute)
		if isSwept(a, "M0q") {
			t.Fatal("the address is swept before any message")
		}
		service.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("command")))
		synctest.Wait()
		if !isSwept(a, "M0q") {
			t.Error("the address is not swept after a message to its next hop")
		}
	})
}

func TestQuietAddress_FullSocketIsBlamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{MemoryLimit: 64 << 20})
		socket, err := r.DialLink(config.RoleNormal, &bubble.Link{SocketBytes: 8 << 10})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = socket.Close() }()
		const devices = 200
		attaches := []any{amqptest.Header(frames.ProtoAMQP), amqptest.Open("gateway"), amqptest.Begin()}
		for i := range uint32(devices) {
			flow := amqptest.Flow(i, 0, 10)
			flow.IncomingWindow = amqptest.DefaultWindow
			attaches = append(attaches, amqptest.Receiving(fmt.Sprint(i), i, fmt.Sprint("device", i)), flow)
		}
		go func() { _, _ = socket.Write(amqptest.Wire(attaches...)) }()
		time.Sleep(time.Minute) // the gateway reads nothing
		service := r.Sender("service", "")
		for i := range uint32(devices) {
			m := &messaging.Message{Properties: &messaging.Properties{To: fmt.Sprint("device", i), HasTo: true}, Body: strings.Repeat("x", 4000)}
			service.Write(amqptest.With(amqptest.Settled(0, i), encoded(t, m)))
		}
		synctest.Wait()
		if surplus := r.Inside().Surplus(); len(surplus) != 1 || surplus[0].Handler.Container != "gateway" {
			t.Errorf("a shortage of memory would close %d connections, want the gateway", len(surplus))
		}
	})
}

func TestQuietAddress_TTLExpiresInTheLink(t *testing.T) {
	for _, ttl := range []time.Duration{time.Second, 10100 * time.Millisecond, time.Minute} {
		t.Run(ttl.String(), func(t *testing.T) {
			withQuietDevice(t, bubble.Options{}, func(d *device) {
				d.client.Write(&frames.Flow{HasNextIncomingID: true, IncomingWindow: 1}) // the first message has used this window
				time.Sleep(time.Minute)
				d.send(ttl)
				d.wantModifiedAfter(ttl)
			})
		})
	}
}

func TestQuietAddress_TimeoutFires(t *testing.T) {
	withQuietDevice(t, bubble.Options{Addresses: []config.Address{{UnsettledTimeout: 3 * time.Second}}}, func(d *device) {
		d.send(0)
		d.wantModifiedAfter(3 * time.Second)
	})
}

func TestQuietAddress_StuckReceiverIsReported(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		d.send(0)
		time.Sleep(16 * time.Second)
		found := d.to.Inside().Problems()
		if !slices.ContainsFunc(found, func(p measure.Problem) bool { return p.Kind == measure.StuckReceiver }) {
			d.Errorf("the problems are %+v", found)
		}
	})
}

func TestQuietAddress_LinkKeepsItsIDAndShowsItsRate(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		before := d.link()
		for range 20 {
			d.exchange()
		}
		time.Sleep(4 * time.Second)
		if busy := d.link(); busy.Rate != 4 {
			d.Errorf("20 messages in five seconds give the rate %d", busy.Rate)
		}
		d.send(0)
		time.Sleep(6 * time.Second) // a scan sees the unsettled message
		d.client.Write(amqptest.Accept(d.sent - 1))
		time.Sleep(time.Minute)
		if after := d.link(); after.ID != before.ID || after.Rate != 0 {
			d.Errorf("link %d has become link %d, with the rate %d", before.ID, after.ID, after.Rate)
		}
	})
}

func TestQuietAddress_LinkWithoutCreditIsNoticed(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		d.client.Write(amqptest.Flow(0, 1, 1))
		time.Sleep(time.Minute)
		d.exchange()
		time.Sleep(time.Minute)
		if v := d.link(); v.NoCredit < 50*time.Second {
			d.Errorf("the link has been without credit for %v, want a minute", v.NoCredit)
		}
	})
}

// The links of a connection compose the rewritten start of their messages in one buffer, also if it takes several frames.
func TestRewrittenAnnotationsOfTwoLinksStayApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in, open := r.Dial(), amqptest.Open("in")
		open.MaxFrameSize = 512
		in.Handshake(open)
		begin := amqptest.Begin()
		begin.IncomingWindow = 1
		in.BeginSession(0, begin)
		in.BeginSession(1, amqptest.Begin())
		oneFrame := amqptest.Flow(0, 0, 1)
		oneFrame.IncomingWindow = 1
		in.Write(amqptest.Receiving("a", 0, "a"), oneFrame)
		in.Write(amqptest.On(1, amqptest.Receiving("b", 0, "b")), amqptest.On(1, amqptest.Flow(0, 0, 1)))
		for _, name := range []string{"a", "b"} {
			text := string(bytes.Repeat([]byte(name), 1500))
			annotations := encoding.Map{{Key: amqp.Symbol("x-text"), Value: text}, {Key: amqp.Symbol("x-opt-qd.ingress"), Value: "0/X"}}
			m := &messaging.Message{MessageAnnotations: annotations, Body: "x"}
			r.Sender("to "+name, name).Write(amqptest.With(amqptest.Settled(0, 0), encoded(t, m)))
			synctest.Wait()
		}
		in.Write(&frames.Flow{HasNextIncomingID: true, NextIncomingID: 1, IncomingWindow: 100, OutgoingWindow: 1})
		var got [2][]byte
		for _, f := range in.All("transfer") {
			got[f.Channel] = append(got[f.Channel], f.Payload...)
		}
		for channel, name := range []string{"a", "b"} {
			if !bytes.Contains(got[channel], bytes.Repeat([]byte(name), 1500)) {
				t.Errorf("link %s got %q", name, got[channel])
			}
		}
	})
}

// An address whose receivers are all elsewhere may become dormant, but not between two messages of a series.
func TestQuietAddress_IsSuspendedOnlyAfterAPause(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		if d.from.ID != "A" || d.to.ID != "B" {
			return
		}
		d.exchange()
		time.Sleep(20 * time.Second)
		if d.from.Address("q").Control().Suspend(false) {
			d.Fatal("the address was suspended 20 s after a message")
		}
		time.Sleep(11 * time.Second)
		if !d.from.Address("q").Control().Suspend(false) {
			d.Error("the address was not suspended 31 s after a message")
		}
	})
}

func TestQuietAddress_IdleAddressHasNoQueues(t *testing.T) {
	withQuietDevice(t, bubble.Options{}, func(d *device) {
		d.exchange()
		a := reflect.ValueOf(d.to.Address("q")).Elem()
		if a.FieldByName("remote").IsNil() && !a.FieldByName("waits").IsNil() {
			d.Error("the address has kept its empty queues")
		}
	})
}
