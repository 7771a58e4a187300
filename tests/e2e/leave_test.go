package e2e

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// ends are the ways in which a sender may leave after its last frame.
var ends = map[string]func(p *Peer){
	"detach":            func(p *Peer) { p.Write(Detach(0, false)) },
	"close of the link": func(p *Peer) { p.Write(Detach(0, true)) },
	"end":               func(p *Peer) { p.Write(&frames.End{}) },
	"close":             func(p *Peer) { p.Write(&frames.Close{}) },
	"end of the stream": func(p *Peer) { p.Drop() },
}

// small has messages wait in stage one soon.
func small() bubble.Options {
	return bubble.Options{
		Limits: config.Limits{LinkBytes: 10_000, UnboundBytes: 2000, OutgoingHigh: 4000, OutgoingLow: 2000, MaxFrameSize: 1024, SessionBytes: 200 << 10},
	}
}

// outgrow has a link earn credit with small messages and then send larger ones, of
// which most wait in stage one. It returns what it has sent.
func outgrow(t *testing.T, r *bubble.Router, link int, out *Peer, settled bool) (all [][]byte) {
	send := func(size int) {
		f := Transfer(0, uint32(len(all)))
		f.Settled = settled
		m := Message(bytes.Repeat([]byte{byte(link), byte(len(all))}, size/2))
		out.Stream(f, m, 900)
		all = append(all, m)
	}
	for range 20 {
		send(10)
		out.WantAnything()
	}
	for i := range 30 {
		send(500 + 2000*(i%3))
	}
	synctest.Wait()
	if r.Incoming(link).Waiting() < 20_000 {
		t.Fatalf("%d bytes wait in stage one", r.Incoming(link).Waiting())
	}
	return all
}

// The end of a link takes its place behind the frames that came before it. What waits
// in stage one then goes on as its receivers take it, in order.
func TestWhatWaitsInStageOneSurvivesItsSender(t *testing.T) {
	for how, end := range ends {
		for _, settled := range []bool{true, false} {
			for _, credit := range []uint32{0, 1000} {
				t.Run(fmt.Sprintf("%s/settled=%t/credit=%d", how, settled, credit), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						r := bubble.New(t, small())
						in := r.Dial()
						in.Handshake(Open("in"))
						begin := Begin()
						begin.IncomingWindow = 0
						in.BeginSession(0, begin)
						in.Attach(Receiving("in", 0, "q"))
						in.Write(Flow(0, 0, credit))
						var all [2][][]byte
						for i := range all {
							out := r.Sender(fmt.Sprint("out", i), "q")
							all[i] = outgrow(t, r, i, out, settled)
							end(out)
							synctest.Wait()
							if n := r.Incoming(i).Waiting(); n != 0 {
								t.Errorf("%d bytes wait in stage one without a link", n)
							}
						}
						f := Flow(0, 0, 1000)
						f.IncomingWindow = 10_000
						in.Write(f)
						for range len(all[0]) + len(all[1]) {
							_, got, _ := in.Message("all arrive")
							i := got[len(got)-2] // see outgrow
							if !bytes.Equal(got, all[i][0]) {
								t.Fatalf("%d bytes of link %d, want %d", len(got), i, len(all[i][0]))
							}
							all[i] = all[i][1:]
						}
						// After a mere detach the sender may still hear of it (§2.6.4).
						in.Write(Disposition(amqp.RoleReceiver, 0, 1000, true, messaging.Accepted))
						r.Idle()
					})
				})
			}
		}
	}
}

// A peer that has closed its socket takes no flow any more. That the router fails to
// write one does not keep it from reading what is there.
func TestLastBytesAreReadWhenNothingCanBeWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{PipeBytes: 16 << 20, Limits: config.Limits{LinkCapacity: 500, LinkBytes: 16 << 20}})
		in := r.Receiver("in", "q", 1000)
		out := r.Sender("out", "q")
		out.Write(With(Settled(0, 0), Text("x")))
		var burst []any
		for i := range uint32(499) { // the router wants to open the window on the way
			burst = append(burst, With(Settled(0, 1+i), Message(make([]byte, 16_000))))
		}
		out.End.CloseRead()
		out.Write(burst...)
		out.Drop()
		if n := len(in.All("transfer")); n != 500 {
			t.Errorf("%d messages of 500 arrived", n)
		}
		r.Idle()
	})
}

// Only a message that is incomplete when its sender leaves is aborted. If it has not
// been begun, nobody hears of it.
func TestIncompleteMessageEndsWithItsSender(t *testing.T) {
	for how, end := range ends {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, small())
				in := r.Receiver("in", "q", 0)
				out := r.Sender("out", "q")
				all := outgrow(t, r, 0, out, true)
				out.Write(With(More(Settled(0, uint32(len(all)))), Message(make([]byte, 5000))[:900]))
				out.Write(With(More(Next(0)), make([]byte, 900)))
				end(out)
				in.Write(Flow(0, 0, 1000))
				for range all {
					in.Message("those that are complete")
				}
				in.WantIdle("the last one is not")
				r.Idle()
			})
		})
	}
}

// What a sender leaves behind counts at the address: the next sender gets no credit
// until receivers have taken some of it.
func TestWhatASenderLeavesIsBounded(t *testing.T) {
	const high = 100_000
	for _, d := range []config.Distribution{config.Balanced, config.Multicast} {
		t.Run(string(d), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := small()
				o.Addresses = []config.Address{{Distribution: d, WaitingHighBytes: high, WaitingLowBytes: high / 2}}
				r := bubble.New(t, o)
				in := r.Receiver("in", "q", 0)
				a := r.Address("q")
				m := Message(make([]byte, 30_000))
				n := 0
				for ; a.Gate() != links.GateFull; n++ {
					if n == 100 {
						t.Fatalf("%d messages of %d bytes were taken: %+v", n, len(m), a.View())
					}
					out := r.Sender(fmt.Sprint("out", n), "q")
					out.Stream(Settled(0, 0), m, 900)
					out.Write(&frames.Close{})
					synctest.Wait()
				}
				if n != high/len(m)+1 {
					t.Errorf("%d messages of %d bytes were taken: %+v", n, len(m), a.View())
				}
				in.Write(Flow(0, 0, 1000))
				for range n {
					if _, got, _ := in.Message("all arrive"); !bytes.Equal(got, m) {
						t.Errorf("%d bytes of %d", len(got), len(m))
					}
				}
				r.Idle()
			})
		})
	}
}
