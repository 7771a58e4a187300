package links_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// Each transition is forbidden in turn. The connection is closed, and the control plane hears the outcome of each of its
// messages once: it may wait for that, or count their bytes for other connections too.
func TestControlLinks_ForbiddenEventCostsTheConnection(t *testing.T) {
	provoked := links.ForbidEach(t, func(t *testing.T) bool {
		sending, receiving := provokeControl(t, controlSends), provokeControl(t, controlReceives)
		return sending || receiving
	})
	if len(provoked) < 17 {
		t.Errorf("the scenarios reach only %q", provoked)
	}
}

// provokeControl runs the steps of a scenario until one of them causes an internal error, and reports whether any has.
func provokeControl(t *testing.T, scenario func(h *plane, p *Peer) []func()) bool {
	faults, begin := &transport.FaultRecorder{Log: func(string, []byte) {}}, Begin()
	begin.IncomingWindow = 8
	var ended *plane
	control(t, transport.Config{Faults: faults}, begin, func(h *plane, p *Peer) {
		ended = h
		for _, step := range scenario(h, p) {
			step()
			if synctest.Wait(); faults.Count() > 0 {
				p.Until("the error costs its connection", "close ~condition=amqp:internal-error")
				return
			}
		}
	})
	if slices.Contains(ended.outcomes, "") {
		t.Errorf("the outcomes are %q", ended.outcomes)
	}
	return faults.Count() > 0
}

func controlSends(h *plane, p *Peer) []func() {
	h.sends(p, 0)
	send := func(size int, settled bool) func() {
		return func() { h.send(pattern(size), settled) }
	}
	openWindow := func() {
		p.WantAnything()
		f := Flow(0, 0, 10)
		f.IncomingWindow = 8
		p.Write(f)
	}
	return []func(){
		openWindow, send(10, false), func() { p.Write(Accept(0)) }, send(1000, true),
		send(10_000, false), func() { p.Write(Settle(2, messaging.Rejected(nil))) }, openWindow, // is cut
		send(10, false), send(10_000, false), send(10, false), func() { p.Write(Detach(0, true)) },
	}
}

func controlReceives(h *plane, p *Peer) []func() {
	a := Sending("in", 0, "x")
	a.ReceiverSettleMode = amqp.ReceiverSettleSecond
	p.Attach(a)
	write := func(items ...any) func() { return func() { p.Write(items...) } }
	done := func() { h.got[len(h.got)-1].Done(messaging.Accepted) }
	settle := func(id uint32) func() {
		return write(Disposition(amqp.RoleSender, id, id, true, messaging.DeliveryState{}))
	}
	return []func(){
		write(With(Transfer(0, 0), Text("m"))), done, settle(0),
		write(With(Transfer(0, 1), Text("m"))), settle(1), done,
		write(With(More(Transfer(0, 2)), Text("m")), Abort(0)),
		write(With(Transfer(0, 3), Text("m"))), done, write(With(Transfer(0, 4), Text("m"))),
		write(Detach(0, true), Sending("first", 1, "x"), With(Transfer(1, 5), Text("m"))), done,
	}
}
