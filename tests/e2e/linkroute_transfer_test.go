package e2e

import (
	"bytes"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// All that a transfer says passes, and so do the bytes.
func TestRouteKeepsTransfers(t *testing.T) {
	transactional := func() messaging.DeliveryState {
		w := encoding.BeginComposite(nil, encoding.DescTransactionalState)
		w.Raw(encoding.AppendBinary(nil, []byte("txn")))
		return messaging.DeliveryState{Kind: messaging.StateTransactional, Raw: w.End()}
	}()
	cases := map[string]func(*frames.Transfer){
		"unsettled": func(*frames.Transfer) {},
		"settled":   func(f *frames.Transfer) { f.Settled, f.HasSettled = true, true },
		"format":    func(f *frames.Transfer) { f.MessageFormat, f.HasMessageFormat = 0x80013700, true },
		"tag":       func(f *frames.Transfer) { f.DeliveryTag = bytes.Repeat([]byte{9}, 32) },
		"empty tag": func(f *frames.Transfer) { f.DeliveryTag = nil },
		"state":     func(f *frames.Transfer) { f.State = transactional },
		"mode": func(f *frames.Transfer) {
			f.ReceiverSettleMode, f.HasReceiverSettleMode = amqp.ReceiverSettleSecond, true
		},
		"batchable": func(f *frames.Transfer) { f.Batchable = true },
		"resume":    func(f *frames.Transfer) { f.Resume = true },
		"aborted":   func(f *frames.Transfer) { f.Aborted = true },
	}
	for name, change := range cases {
		check := func(t *testing.T, from func(*frames.Transfer, []byte), to *Peer, settled func()) {
			in := Transfer(0, 0)
			change(in)
			payload := []byte("not even a message")
			if in.Aborted {
				payload = nil
			}
			from(in, payload)
			var out frames.Transfer
			f := to.Want("", "transfer")
			if got := f.Decode(&out); !bytes.Equal(got, payload) {
				t.Errorf("payload %q", got)
			}
			if a, b := in.Append(nil), out.Append(nil); !bytes.Equal(a, b) {
				t.Errorf("got  %s\nwant %s", frames.Format(0, b), frames.Format(0, a))
			}
			if !in.Settled && !in.Aborted {
				settled()
			}
		}
		if name != "state" { // a client's needs a declare: see TestTransactionKeepsStates
			t.Run(name+", sent", bubbles(func(t *testing.T) {
				l := sending(t, 1)
				check(t, func(f *frames.Transfer, b []byte) { l.client.Write(With(f, b)) }, l.broker, func() { l.says(Accept(0)) })
			}))
		}
		t.Run(name+", received", bubbles(func(t *testing.T) {
			l := receiving(t, 1)
			check(t, l.sends, l.client, func() { l.client.Write(Accept(0)) })
		}))
		if name == "aborted" {
			continue
		}
		t.Run(name+", in several frames", bubbles(func(t *testing.T) {
			l, in, payload := receiving(t, 1), Transfer(0, 0), bytes.Repeat([]byte("x"), 10_000)
			change(in)
			l.sends(More(in), payload)
			l.sends(More(Next(0)), payload)
			l.sends(Next(0), payload)
			out, got, _ := l.client.Message("")
			if a, b := in.Append(nil), out.Append(nil); !bytes.Equal(a, b) || len(got) != 3*len(payload) {
				t.Errorf("got  %s and %d bytes\nwant %s", frames.Format(0, b), len(got), frames.Format(0, a))
			}
			if !in.Settled {
				l.client.Write(Accept(0))
			}
		}))
	}
}

// A message of several frames may be aborted, by either end of the link.
func TestRouteAborts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := sending(t, 2)
		l.client.Write(With(More(Transfer(0, 0)), []byte("a")))
		l.broker.Want("", "transfer more")
		l.client.Write(Abort(0))
		l.broker.Want("§2.7.5", "transfer aborted")
		l.client.Write(With(More(Transfer(0, 1)), []byte("b")))
		l.broker.Want("", "transfer delivery-id=1 more")
		l.client.Write(Detach(0, true))
		l.broker.Want("the rest will not come", "transfer aborted")
		l.broker.Want("", "detach closed")
	})
}

// §2.7.5: the payload of an aborted transfer means nothing. So it is not cut.
func TestRouteAbortsWithPayload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := cutting(t)
		l.client.Write(With(More(Transfer(0, 0)), []byte("a")))
		l.broker.Want("", "transfer more")
		l.client.Write(With(Abort(0), make([]byte, 1000)))
		l.broker.Want("§2.7.5", "transfer aborted !more")
		l.broker.WantIdle("")
	})
}

// Whatever one end says of a delivery, the other one hears.
func TestRouteKeepsOutcomes(t *testing.T) {
	declared := encoding.BeginComposite(nil, encoding.DescDeclared)
	declared.Raw(encoding.AppendBinary(nil, []byte("txn")))
	states := []messaging.DeliveryState{
		messaging.Accepted, messaging.Released, messaging.Rejected(amqp.Errorf("my:error", "why")),
		messaging.Modified(true, true, encodedMap("a", "b")), messaging.Received(1, 2),
		{Kind: messaging.StateDeclared, Raw: declared.End()}, {},
	}
	for _, s := range states {
		check := func(t *testing.T, receiver, sender *Peer, toReceiver, toSender func(Performative)) {
			same := func(p *Peer, why string, want *frames.Disposition) {
				t.Helper()
				var got frames.Disposition
				p.Want(why, "disposition").Decode(&got)
				if a, b := want.Append(nil), got.Append(nil); !bytes.Equal(a, b) {
					t.Errorf("%s:\ngot  %s\nwant %s", why, frames.Format(0, b), frames.Format(0, a))
				}
			}
			says := Disposition(amqp.RoleReceiver, 0, 0, false, s)
			toReceiver(says)
			same(sender, "the receiver has said", says)
			says = Disposition(amqp.RoleSender, 0, 0, true, s)
			toSender(says)
			same(receiver, "the sender has settled", says)
			toReceiver(Settle(1, s))
			same(sender, "the receiver has settled", Settle(1, s))
		}
		t.Run(s.Kind.String()+", sent", bubbles(func(t *testing.T) {
			l := sending(t, 2)
			l.client.Write(Transfer(0, 0), Transfer(0, 1))
			l.broker.All("")
			check(t, l.broker, l.client, l.says, func(f Performative) { l.client.Write(f) })
		}))
		t.Run(s.Kind.String()+", received", bubbles(func(t *testing.T) {
			l := receiving(t, 2)
			l.sends(Transfer(0, 0), nil)
			l.sends(Transfer(0, 1), nil)
			l.client.All("")
			check(t, l.client, l.broker, func(f Performative) { l.client.Write(f) }, l.says)
		}))
	}
}

// cutting returns a link on which the client sends, to a broker whose frames are small.
func cutting(t *testing.T) *routed {
	r := bubble.New(t, bubble.Options{LinkRoutes: orders})
	broker := r.DialBroker()
	o := Open("broker")
	o.MaxFrameSize = 512
	broker.Handshake(o)
	l := route(r, broker, Sending("s", 0, "orders"))
	l.says(Flow(0, 0, 2))
	l.client.Until("", "flow handle=0 link-credit=2")
	return l
}

// The broker's frames may be smaller: the client's are cut.
func TestRouteCutsFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := cutting(t)
		body := bytes.Repeat([]byte("0123456789abcdef"), 4096)
		l.client.Stream(Transfer(0, 0), body, 10_000)
		if _, got, _ := l.broker.Message(""); !bytes.Equal(got, body) {
			t.Errorf("%d bytes of %d have come, or others", len(got), len(body))
		}
		l.says(Accept(0))
		l.client.Until("", "disposition settled state=accepted")
	})
}

// §2.7.5: a delivery whose sender has settled it stays settled, in however many frames it goes on.
func TestRouteCutsSettledEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := cutting(t)
		x := Transfer(0, 0)
		x.HasSettled = true // and it is false
		l.client.Write(With(x, make([]byte, 600)), Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
		l.broker.Want("", "transfer settled=true more")
		l.broker.Want("", "transfer settled=true !more")
	})
}

// A large message to a broker that does not read costs no more than windows and marks, and
// arrives as it is when the broker reads on. Other links of the client go on meanwhile.
func TestRouteStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{SessionBytes: 1 << 20}})
		broker := r.Broker("broker")
		l := asks(r, broker, Sending("s", 0, "orders"))
		l.says(answerTo(l.asked))
		l.client.Want("", "attach")
		shut := Flow(0, 0, 10)
		shut.IncomingWindow, shut.HasNextIncomingID = 1, true
		l.says(shut)
		l.client.Want("", "flow handle=0 link-credit=10")
		body := bytes.Repeat([]byte("0123456789abcdef"), 1<<18)
		before, sent := buffers.InUse(), 0
		for l.client.Window(0) > 0 {
			f := Next(0)
			if sent == 0 {
				f = Transfer(0, 0)
			}
			l.client.Write(With(More(f), body[sent:sent+10_000]))
			sent += 10_000
		}
		if held := buffers.InUse() - before; held > 2<<20 || sent > 2<<20 {
			t.Errorf("%d bytes are held of %d that were sent", held, sent)
		}
		broker.Want("the window takes one frame", "transfer more")
		other := r.Connect("client")
		other.Write(Sending("other", 0, "orders"))
		channel := began(broker)
		var a frames.Attach
		broker.Until("", "attach").Decode(&a)
		broker.Write(On(channel, answerTo(&a)), On(channel, Flow(0, 0, 1)))
		other.Until("", "flow link-credit=1")
		other.Write(With(Transfer(0, 0), []byte("small")))
		broker.Until("it is not held up", "transfer !more")
		broker.Write(On(channel, Accept(0)))

		wide := Flow(0, 1, 9)
		wide.NextIncomingID, wide.HasNextIncomingID = 1, true
		l.says(wide)
		var got []byte
		for len(got) < len(body)-10_000 {
			for l.client.Window(0) > 0 && sent < len(body) {
				f, n := Next(0), min(10_000, len(body)-sent)
				f.More = sent+n < len(body)
				l.client.Write(With(f, body[sent:sent+n]))
				sent += n
			}
			frames := broker.All("transfer")
			if len(frames) == 0 {
				t.Fatalf("nothing more comes after %d bytes", len(got))
			}
			for _, f := range frames {
				got = append(got, f.Payload...)
			}
		}
		if !bytes.Equal(got, body[10_000:]) { // the first frame went before
			t.Errorf("%d bytes have come, or others", len(got))
		}
		l.says(Accept(0))
	})
}

// A delivery that its sender settles before it could go on takes no other one's outcome away.
func TestRouteSettledEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := sending(t, 10)
		window := func(next amqp.TransferNumber, frames uint32) {
			f := Flow(0, uint32(next), 10)
			f.IncomingWindow, f.NextIncomingID, f.HasNextIncomingID = frames, next, true
			l.says(f)
			l.broker.WantIdle("the router knows")
		}
		window(0, 1)
		l.client.Write(Transfer(0, 0), Transfer(0, 1))
		l.broker.Want("its window is for one frame", "transfer delivery-id=0")
		l.client.Write(Disposition(amqp.RoleSender, 1, 1, true, messaging.DeliveryState{}))
		l.broker.WantIdle("the other one waits")
		f := Flow(0, 1, 10)
		f.IncomingWindow, f.NextIncomingID, f.HasNextIncomingID = 10, 1, true
		l.says(f)
		l.broker.Want("", "transfer delivery-id=1 settled=true")
		l.client.All("")
		l.says(Accept(0))
		l.client.Until("the outcome of the first", "disposition first=0 settled state=accepted")
	})
}

// What a sender says of a delivery that has not gone on goes with it.
func TestRouteKeepsEarlyStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := sending(t, 2)
		l.client.Write(Transfer(0, 0), Disposition(amqp.RoleSender, 0, 0, false, messaging.Received(1, 2)))
		l.broker.Want("", "transfer !settled ~state=received")
		l.says(Accept(0))
		l.client.Want("", "disposition settled state=accepted")
		f := Transfer(0, 1)
		f.State = messaging.Received(3, 4)
		l.client.Write(f, Disposition(amqp.RoleSender, 1, 1, true, messaging.DeliveryState{}))
		l.broker.Want("nothing new was said but that it is settled", "transfer settled=true ~state=received")
	})
}

// A client that takes nothing has its messages held, and not the memory that they were read into:
// messages for others were there, too.
func TestRouteWaitsInLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 1000)
		shut := Flow(0, 0, 1000)
		shut.IncomingWindow = 1 // and never more
		l.client.Write(shut)
		l.client.WantIdle("the router knows")
		other := l.Connect("other")
		other.Write(Receiving("o", 0, "orders.other"))
		channel := began(l.broker)
		asked := new(frames.Attach)
		l.broker.Want("", "attach").Decode(asked)
		l.broker.Write(On(channel, answerTo(asked)))
		other.Want("", "attach")
		other.Write(Flow(0, 0, 1000))
		l.broker.Want("", "flow link-credit=1000")
		before := buffers.InUse()
		const messages = 200
		for i := range uint32(messages) {
			l.broker.Write(With(Settled(0, i), []byte("x")).On(l.channel), With(Settled(0, i), make([]byte, 15_000)).On(channel))
			other.Until("", "transfer")
		}
		l.client.Want("its window is for one frame", "transfer")
		l.client.WantIdle("the others wait")
		if n := buffers.InUse() - before; n > messages*1024 {
			t.Errorf("%d small messages hold %d bytes", messages, n)
		}
	})
}

// A tag that is longer than allowed costs a routed delivery, and nothing else. Where tags are not
// passed on, it costs nothing.
func TestLongDeliveryTags(t *testing.T) {
	long := func(more bool) *frames.Transfer {
		f := Transfer(0, 0)
		f.DeliveryTag, f.More = bytes.Repeat([]byte("x"), 36), more
		return f
	}
	t.Run("routed", bubbles(func(t *testing.T) {
		l := sending(t, 2)
		l.client.Write(With(long(true), Text("a")), With(long(false), nil))
		l.client.Want("the broker has not used its credit", "flow handle=0 delivery-count=1 link-credit=2")
		l.client.Want("", "disposition role=receiver first=0 settled ~state=rejected ~amqp:invalid-field")
		l.client.Write(With(Transfer(0, 1), Text("b")))
		l.broker.Want("the next one", "transfer")
		l.broker.WantIdle("the other has not gone there")
	}))
	t.Run("not routed", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		out.Write(With(long(true), Text("a")), With(long(false), nil))
		in.Want("", "transfer")
	}))
}

// held has the client send ten messages, of which the broker takes one frame. More than the relay
// queues waits in the session.
func held(t *testing.T) *routed {
	l := sending(t, 10)
	l.says(taking(1, 0))
	l.broker.WantIdle("the router knows")
	for i := range uint32(10) {
		l.client.Write(With(Transfer(0, i), make([]byte, 15_000)))
	}
	l.broker.Want("its window is for one frame", "transfer delivery-id=0")
	return l
}

// taking is a flow of a session that has got some frames, and takes so many more.
func taking(more uint32, got amqp.TransferNumber) *frames.Flow {
	f := SessionFlow()
	f.IncomingWindow, f.NextIncomingID, f.HasNextIncomingID = more, got, true
	return f
}

// What waits for the broker may still be settled, and goes on when the client has gone. When the
// broker has gone, the client's session has room again.
func TestRouteHolds(t *testing.T) {
	t.Run("the client settles", bubbles(func(t *testing.T) {
		l := held(t)
		l.client.Write(Disposition(amqp.RoleSender, 9, 9, true, messaging.DeliveryState{}))
		synctest.Wait() // or the broker's flow, on another connection, may come first
		l.says(taking(100, 1))
		for range 8 {
			l.broker.Want("", "transfer !settled")
		}
		l.broker.Want("", "transfer delivery-id=9 settled=true")
	}))
	t.Run("the client detaches", bubbles(func(t *testing.T) {
		l := held(t)
		l.client.Write(Detach(0, true))
		l.says(taking(100, 1))
		for range 9 {
			l.broker.Want("", "transfer")
		}
		l.broker.Want("", "detach closed")
	}))
	t.Run("the broker detaches", bubbles(func(t *testing.T) {
		l := held(t)
		l.says(Detach(0, true))
		l.client.Until("", "detach closed")
		l.client.Write(Echo(SessionFlow()))
		l.client.Until("", "flow next-incoming-id=10 incoming-window=512")
	}))
}
