package links

import (
	"fmt"
	"maps"
	"math/rand"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// runs returns a crossing that binds runs as they are. Message 0 is over, so that its sender has
// credit for more. The receiver has a credit of 9, and takes no frame yet.
func runs(t *testing.T, change func(x *crossing, a *frames.Attach)) *crossing {
	x := cross(t, func(x *crossing, a *frames.Attach) {
		x.piece = 100
		if change != nil {
			change(x, a)
		}
	})
	x.from.write(peer.With(peer.Transfer(0, 0), textOf(0)))
	x.window(1)
	x.to.write(peer.Accept(0))
	x.to.said, x.from.said, x.arrived = nil, nil, nil
	return x
}

func textOf(id uint32) []byte { return peer.Text(fmt.Sprint("message ", id)) }

// send has the sender write messages in one piece, whose ids are those from first to last.
func (x *crossing) send(first, last uint32) {
	var items []any
	for id := first; id <= last; id++ {
		items = append(items, peer.With(peer.Transfer(0, id), textOf(id)))
	}
	x.from.write(items...)
}

// says has the receiver say something about the messages from first to last.
func (x *crossing) says(first, last uint32, settled bool, state messaging.DeliveryState) {
	x.to.write(peer.Disposition(amqp.RoleReceiver, first, last, settled, state))
}

// told is what a peer has been told of each delivery, in order: an outcome, with a question mark if it
// is not settled.
func (w *wire) told() map[uint32]string {
	all := make(map[uint32]string)
	for _, f := range w.said {
		var d frames.Disposition
		if code, _, _ := frames.PeekPerformative(f.Raw); code != frames.PerformativeDisposition {
			continue
		}
		f.Decode(&d)
		last := d.First
		if d.HasLast {
			last = d.Last
		}
		for id := uint32(d.First); id <= uint32(last); id++ {
			s := "settled"
			if d.State.Kind != messaging.StateNone {
				s = d.State.Kind.String()
			}
			if !d.Settled {
				s += "?"
			}
			all[id] = strings.TrimSpace(all[id] + " " + s)
		}
	}
	return all
}

// got are the deliveries that a peer has been sent: id, whether it is settled, and the message.
func (w *wire) got() (list []string) {
	for _, f := range w.said {
		var t frames.Transfer
		if code, _, _ := frames.PeekPerformative(f.Raw); code != frames.PerformativeTransfer {
			continue
		}
		payload := f.Decode(&t)
		s := fmt.Sprint(t.DeliveryID)
		if t.Settled {
			s += " settled"
		}
		if id := uint32(t.DeliveryID); !slices.Equal(payload, textOf(id)) {
			s += fmt.Sprintf(" is %q", payload)
		}
		list = append(list, s)
	}
	return list
}

// entries are how many deliveries each entry in the tables of a connection stands for.
func (w *wire) entries() (list []int) {
	w.conn.Sessions(func(s *transport.Session) {
		s.Unsettled(func(n int, _ transport.Unsettled) { list = append(list, n) })
	})
	slices.Sort(list)
	return list
}

func want[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// outcomes is the same for ids from first to last.
func outcomes(first, last uint32, s string) map[uint32]string {
	all := make(map[uint32]string)
	for id := first; id <= last; id++ {
		all[id] = s
	}
	return all
}

// Small messages that come together are one delivery, with one entry in either table, and their
// outcomes leave in one frame.
func TestRun_IsOneDelivery(t *testing.T) {
	x := runs(t, nil)
	x.send(1, 5)
	want(t, "messages of each delivery", x.arrived, []int{5})
	want(t, "entries for the sender", x.from.entries(), []int{5})
	x.window(6)
	want(t, "deliveries", x.to.got(), []string{"1", "2", "3", "4", "5"})
	want(t, "entries for the receiver", x.to.entries(), []int{5})
	x.says(1, 5, true, messaging.Accepted)
	want(t, "outcomes", x.from.told(), outcomes(1, 5, "accepted"))
	want(t, "entries left", len(x.from.entries())+len(x.to.entries()), 0)
	x.end()
}

// Those of a run are sent settled together, and nobody waits for them.
func TestRun_OfSettledMessages(t *testing.T) {
	x := runs(t, nil)
	x.from.write(peer.With(peer.Settled(0, 1), textOf(1)), peer.With(peer.Settled(0, 2), textOf(2)))
	want(t, "messages of each delivery", x.arrived, []int{2})
	x.window(3)
	want(t, "deliveries", x.to.got(), []string{"1 settled", "2 settled"})
	want(t, "entries", len(x.from.entries())+len(x.to.entries()), 0)
	want(t, "unsettled", x.in.Unsettled(), 0)
	x.end()
}

// A message joins those before it if it is settled as they are, has the same format, begins alike up to its
// message-annotations, and is smaller than 4 KiB.
func TestRun_WhoJoins(t *testing.T) {
	format := func(id, f uint32) *frames.Transfer {
		m := peer.Transfer(0, id)
		m.HasMessageFormat, m.MessageFormat = true, f
		return m
	}
	message := func(m messaging.Message) []byte {
		b, err := m.Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	notes := func(s string) encoding.Map { return encoding.Map{{Key: amqp.Symbol("x"), Value: s}} }
	urgent := message(messaging.Message{Header: &messaging.Header{HasPriority: true, Priority: 9}, Body: "a"})
	noted := message(messaging.Message{MessageAnnotations: notes("a"), Body: "a"})
	small, large := peer.Message(make([]byte, runMessageLimit-9)), peer.Message(make([]byte, runMessageLimit-8))
	if len(small) != runMessageLimit-1 || len(large) != runMessageLimit {
		t.Fatal(len(small), len(large))
	}
	both := func(a, b []byte) []any {
		return []any{peer.With(peer.Transfer(0, 1), a), peer.With(peer.Transfer(0, 2), b)}
	}
	one, two := textOf(1), textOf(2)
	for _, c := range []struct {
		name  string
		items []any
		want  []int
	}{
		{"alike", both(one, two), []int{2}},
		{"unsettled behind settled", []any{peer.With(peer.Settled(0, 1), one), peer.With(peer.Transfer(0, 2), two)}, []int{1, 1}},
		{"settled behind unsettled", []any{peer.With(peer.Transfer(0, 1), one), peer.With(peer.Settled(0, 2), two)}, []int{1, 1}},
		{"another format", []any{peer.With(format(1, 0), one), peer.With(format(2, 7), two)}, []int{1, 1}},
		{"the same other format", []any{peer.With(format(1, 7), one), peer.With(format(2, 7), two)}, []int{2}},
		{"the same header", both(urgent, urgent), []int{2}},
		{"another header", both(urgent, message(messaging.Message{Header: &messaging.Header{HasPriority: true, Priority: 8}, Body: "a"})), []int{1, 1}},
		{"a header behind none", both(one, urgent), []int{1, 1}},
		{"none behind a header", both(urgent, one), []int{1, 1}},
		{"the same message-annotations", both(noted, noted), []int{2}},
		{"other message-annotations", both(noted, message(messaging.Message{MessageAnnotations: notes("b"), Body: "a"})), []int{2}},
		{"message-annotations behind none", both(one, noted), []int{2}},
		{"none behind message-annotations", both(noted, one), []int{2}},
		{"delivery-annotations behind none", both(one, message(messaging.Message{DeliveryAnnotations: notes("a"), Body: "a"})), []int{1, 1}},
		{"message-annotations behind a header", both(urgent, message(messaging.Message{
			Header: &messaging.Header{HasPriority: true, Priority: 9}, MessageAnnotations: notes("a"), Body: "a",
		})), []int{2}},
		{"other properties", both(one, message(messaging.Message{Properties: &messaging.Properties{Subject: "b"}, Body: "b"})), []int{2}},
		{"below the limit", both(small, small), []int{2}},
		{"a large one behind a small one", both(small, large), []int{1, 1}},
		{"a small one behind a large one", both(large, small), []int{1, 1}},
		{"behind one in two frames", []any{
			peer.With(peer.More(peer.Transfer(0, 1)), one[:5]), peer.With(peer.Next(0), one[5:]), peer.With(peer.Transfer(0, 2), two),
		}, []int{1, 1}},
		{"in two frames", []any{
			peer.With(peer.Transfer(0, 1), one), peer.With(peer.More(peer.Transfer(0, 2)), two[:5]), peer.With(peer.Next(0), two[5:]),
		}, []int{1, 1}},
		{"behind one that is settled by now", []any{
			peer.With(peer.Transfer(0, 1), one), peer.Disposition(amqp.RoleSender, 1, 1, true, messaging.DeliveryState{}), peer.With(peer.Transfer(0, 2), two),
		}, []int{1, 1}},
		{"behind one that is aborted", []any{
			peer.With(peer.Transfer(0, 1), one), peer.With(peer.More(peer.Transfer(0, 2)), two[:5]), peer.Abort(0), peer.With(peer.Transfer(0, 3), one),
		}, []int{1, 1, 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := runs(t, func(x *crossing, _ *frames.Attach) { x.frame = 8192 })
			x.from.write(c.items...)
			want(t, "messages of each delivery", x.arrived, c.want)
			x.window(100)
			x.end()
		})
	}
}

// What comes later begins another run.
func TestRun_EndsWithTheRead(t *testing.T) {
	x := runs(t, nil)
	x.send(1, 2)
	x.send(3, 5)
	want(t, "messages of each delivery", x.arrived, []int{2, 3})
	x.window(6)
	x.says(2, 4, true, messaging.Released)
	want(t, "outcomes", x.from.told(), outcomes(2, 4, "released"))
	x.says(0, 9, true, messaging.Accepted)
	want(t, "outcomes", x.from.told(), map[uint32]string{1: "accepted", 2: "released", 3: "released", 4: "released", 5: "accepted"})
	x.end()
}

// Each message has the outcome that its receiver gives first, once, in whatever order and in whatever ranges.
func TestRun_Outcomes(t *testing.T) {
	states := []messaging.DeliveryState{messaging.Accepted, messaging.Released, messaging.Rejected(nil), messaging.Modified(true, false, nil)}
	for seed := range int64(200) {
		rnd := rand.New(rand.NewSource(seed))
		x := runs(t, func(x *crossing, _ *frames.Attach) { x.piece = 1 + rnd.Intn(9) })
		x.send(1, 8)
		x.window(9)
		expect, said := make(map[uint32]string), []string{fmt.Sprint("pieces of ", x.piece)}
		for len(expect) < 8 {
			first := uint32(rnd.Intn(9))
			last := first + uint32(rnd.Intn(4))
			state := states[rnd.Intn(len(states))]
			said = append(said, fmt.Sprintf("%v of %d to %d", state.Kind, first, last))
			x.says(first, last, true, state)
			for id := max(first, 1); id <= min(last, 8); id++ {
				if expect[id] == "" {
					expect[id] = state.Kind.String()
				}
			}
			if got := x.from.told(); !maps.Equal(got, expect) {
				t.Fatalf("seed %d: %v\ngot  %v\nwant %v", seed, said, got, expect)
			}
			if left := int(x.out.outlet.Load()); left != 8-len(expect) || x.in.Unsettled() != int64(left) {
				t.Fatalf("seed %d: %v\n%d are left, and count as %d at the receiver and %d at the sender", seed, said, 8-len(expect), left, x.in.Unsettled())
			}
		}
		x.end()
	}
}

// A message whose outcome the receiver says and does not settle goes on by itself, until either settles it or goes.
func TestRun_OutcomeNotSettled(t *testing.T) {
	settles := peer.Disposition(amqp.RoleSender, 2, 3, true, messaging.DeliveryState{})
	for _, c := range []struct {
		name     string
		then     func(x *crossing)
		sender   map[uint32]string
		receiver map[uint32]string
	}{
		{"the receiver settles", func(x *crossing) { x.says(2, 3, true, messaging.Accepted) },
			map[uint32]string{2: "accepted? accepted", 3: "accepted? accepted"}, nil},
		{"the receiver settles with another outcome", func(x *crossing) { x.says(2, 3, true, messaging.Released) },
			map[uint32]string{2: "accepted? accepted", 3: "accepted? accepted"}, nil},
		{"the receiver says it again", func(x *crossing) { x.says(1, 3, false, messaging.Accepted) },
			map[uint32]string{1: "accepted?", 2: "accepted?", 3: "accepted?"}, nil},
		{"the sender settles", func(x *crossing) { x.from.write(settles) },
			map[uint32]string{2: "accepted?", 3: "accepted?"}, map[uint32]string{2: "settled", 3: "settled"}},
		{"the sender settles more", func(x *crossing) {
			x.from.write(peer.Disposition(amqp.RoleSender, 3, 5, true, messaging.DeliveryState{}))
		}, map[uint32]string{2: "accepted?", 3: "accepted?"}, map[uint32]string{3: "settled", 4: "settled", 5: "settled"}},
		{"the sender detaches", func(x *crossing) { x.from.write(peer.Detach(0, true)) },
			map[uint32]string{2: "accepted?", 3: "accepted?"}, map[uint32]string{2: "settled", 3: "settled"}},
		{"the receiver detaches", func(x *crossing) { x.to.write(peer.Detach(0, true)) },
			map[uint32]string{1: "released", 2: "accepted? accepted", 3: "accepted? accepted", 4: "released", 5: "released"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := runs(t, nil)
			x.send(1, 5)
			x.window(6)
			x.says(2, 3, false, messaging.Accepted)
			want(t, "the sender hears", x.from.told(), outcomes(2, 3, "accepted?"))
			want(t, "entries for the sender", x.from.entries(), []int{1, 1, 1, 2})
			want(t, "entries for the receiver", x.to.entries(), []int{1, 1, 1, 2})
			c.then(x)
			want(t, "the sender hears", x.from.told(), c.sender)
			if c.receiver == nil {
				c.receiver = map[uint32]string{}
			}
			want(t, "the receiver hears", x.to.told(), c.receiver)
			x.end()
		})
	}
}

// Where the receiver waits for the sender (rcv-settle-mode second) and the sender for the receiver, the router
// settles with both (§2.8.3), and the others of the run stay.
func TestRun_OutcomeNotSettled_BothWait(t *testing.T) {
	x := runs(t, func(_ *crossing, a *frames.Attach) { a.ReceiverSettleMode = amqp.ReceiverSettleSecond })
	x.send(1, 5)
	x.window(6)
	x.says(2, 3, false, messaging.Released)
	want(t, "the sender hears", x.from.told(), outcomes(2, 3, "released"))
	want(t, "the receiver hears", x.to.told(), outcomes(2, 3, "settled"))
	want(t, "entries for the receiver", x.to.entries(), []int{1, 2})
	x.says(1, 5, false, messaging.Accepted)
	want(t, "the sender hears", x.from.told(), map[uint32]string{1: "accepted", 2: "released", 3: "released", 4: "accepted", 5: "accepted"})
	x.end()
}

// A sender may settle some before they are sent. Those have no outcome, whatever the receiver says.
func TestRun_SenderSettlesSomeEarly(t *testing.T) {
	settle := func(first, last uint32) any {
		return peer.Disposition(amqp.RoleSender, first, last, true, messaging.DeliveryState{})
	}
	for _, c := range []struct {
		name       string
		first      uint32
		last       uint32
		windows    []uint32 // before the sender settles, and after
		deliveries []string
		left       []int // entries for the receiver
	}{
		{"before they are sent", 2, 3, []uint32{1, 6}, []string{"1", "2", "3", "4", "5"}, []int{5}},
		{"all before they are sent", 1, 5, []uint32{1, 6}, []string{"1 settled", "2 settled", "3 settled", "4 settled", "5 settled"}, nil},
		{"when they have been sent", 2, 3, []uint32{6, 6}, []string{"1", "2", "3", "4", "5"}, []int{1, 2}},
		{"all when they have been sent", 0, 9, []uint32{6, 6}, []string{"1", "2", "3", "4", "5"}, nil},
		{"when some have been sent", 2, 4, []uint32{4, 6}, []string{"1", "2", "3", "4", "5"}, []int{1, 2}},
		{"all when some have been sent", 1, 5, []uint32{3, 6}, []string{"1", "2", "3 settled", "4 settled", "5 settled"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := runs(t, nil)
			x.send(1, 5)
			x.window(c.windows[0])
			x.from.write(settle(c.first, c.last))
			x.window(c.windows[1])
			want(t, "deliveries", x.to.got(), c.deliveries)
			want(t, "entries for the receiver", x.to.entries(), c.left)
			x.says(1, 5, true, messaging.Released)
			expect := make(map[uint32]string)
			for id := uint32(1); id <= 5; id++ {
				if id < c.first || id > c.last {
					expect[id] = "released"
				}
			}
			want(t, "the sender hears", x.from.told(), expect)
			x.end()
		})
	}
}

// Of messages that the sender has settled before they are sent, the receiver may say an outcome and wait for the
// sender to settle: it hears that at once.
func TestRun_SenderHasSettledWhenReceiverSaysOutcome(t *testing.T) {
	for _, mode := range []amqp.ReceiverSettleMode{amqp.ReceiverSettleFirst, amqp.ReceiverSettleSecond} {
		x := runs(t, func(_ *crossing, a *frames.Attach) { a.ReceiverSettleMode = mode })
		x.send(1, 5)
		x.from.write(peer.Disposition(amqp.RoleSender, 2, 3, true, messaging.DeliveryState{}))
		x.window(6)
		x.says(2, 3, false, messaging.Accepted)
		want(t, "the receiver hears", x.to.told(), outcomes(2, 3, "settled"))
		want(t, "the sender hears", len(x.from.told()), 0)
		want(t, "entries for the receiver", x.to.entries(), []int{1, 2})
		x.end()
	}
}

// A window that is smaller than a run takes what it can, and the rest follows in its order.
func TestRun_SmallWindow(t *testing.T) {
	for first := uint32(1); first <= 6; first++ {
		x := runs(t, nil)
		x.send(1, 5)
		x.window(first)
		want(t, "deliveries before", len(x.to.got()), int(first)-1)
		x.says(1, 9, true, messaging.Released)
		want(t, "outcomes", len(x.from.told()), int(first)-1)
		x.window(6)
		x.says(1, 9, true, messaging.Accepted)
		want(t, "deliveries", x.to.got(), []string{"1", "2", "3", "4", "5"})
		expect := outcomes(1, 5, "accepted")
		maps.Copy(expect, outcomes(1, first-1, "released"))
		want(t, "outcomes", x.from.told(), expect)
		x.end()
	}
}

// numbers are the ids of messages that have come back, in their order.
func (x *crossing) numbers() (list []uint32) {
	for _, d := range x.back {
		b, _ := d.Content.Whole()
		if id := uint32(d.id); d.n != 1 || !slices.Equal(b.Bytes(), textOf(id)) {
			x.t.Errorf("%d messages have come back as %d: %q", d.n, id, b.Bytes())
		}
		list = append(list, uint32(d.id))
	}
	return list
}

func sequence(first, last uint32) (list []uint32) {
	for id := first; id <= last; id++ {
		list = append(list, id)
	}
	return list
}

// A receiver may take credit back while a run waits for its window. What is beyond its credit goes back to the
// address, message by message.
func TestRun_CreditTakenBack(t *testing.T) {
	for sent := range uint32(5) {
		for left := range 6 - sent {
			x := runs(t, nil)
			x.send(1, 5)
			x.window(1 + sent)
			f := peer.Flow(0, 1+sent, left)
			f.IncomingWindow = 1 + sent
			x.to.write(f)
			want(t, "messages that have come back", x.numbers(), sequence(1+sent+left, 5))
			want(t, "messages that wait", x.out.Pending(), int32(left))
			x.window(6)
			want(t, "messages that have been sent", len(x.to.got()), int(sent+left))
			x.says(1, 5, true, messaging.Accepted)
			want(t, "outcomes", x.from.told(), outcomes(1, sent+left, "accepted"))
			x.end()
		}
	}
}

// A run may outlive its receiver or its sender at any time. What has been sent has failed with a receiver that is lost, and
// the rest goes back to the address.
func TestRun_OneGoes(t *testing.T) {
	points := []struct {
		name string
		do   func(x *crossing)
		sent uint32
		told map[uint32]string // by the receiver
	}{
		{"before it is sent", func(*crossing) {}, 0, nil},
		{"when some are sent", func(x *crossing) { x.window(4) }, 3, nil},
		{"when all are sent", func(x *crossing) { x.window(6) }, 5, nil},
		{"when some are settled", func(x *crossing) {
			x.window(6)
			x.says(2, 3, true, messaging.Accepted)
		}, 5, outcomes(2, 3, "accepted")},
		{"when some have an outcome", func(x *crossing) {
			x.window(4)
			x.says(1, 2, false, messaging.Accepted)
		}, 3, outcomes(1, 2, "accepted?")},
	}
	ways := map[string]func(w *wire){
		"detaches":    func(w *wire) { w.write(peer.Detach(0, false)) },
		"closes":      func(w *wire) { w.write(peer.Detach(0, true)) },
		"ends":        func(w *wire) { w.write(&frames.End{}) },
		"disconnects": func(w *wire) { w.conn.Lost(nil); w.x.settle() },
	}
	for _, p := range points {
		for name, goes := range ways {
			t.Run("the receiver "+name+" "+p.name, func(t *testing.T) {
				x := runs(t, nil)
				x.send(1, 5)
				p.do(x)
				want(t, "the sender hears", x.from.told(), nothing(p.told))
				goes(&x.to)
				if name == "detaches" { // it may come back, and settle
					x.says(1, 5, true, messaging.Modified(true, false, nil))
				}
				expect := outcomes(1, p.sent, "modified")
				if name == "closes" || name == "ends" { // in good order, and it has settled message 0
					expect = outcomes(1, p.sent, "released")
				}
				for id, s := range p.told {
					expect[id] = strings.Replace(s, "?", "? accepted", 1)
				}
				want(t, "the sender hears", x.from.told(), expect)
				want(t, "messages that have come back", x.numbers(), sequence(p.sent+1, 5))
				x.end()
			})
			t.Run("the sender "+name+" "+p.name, func(t *testing.T) {
				x := runs(t, nil)
				x.send(1, 5)
				p.do(x)
				goes(&x.from)
				x.window(6)
				want(t, "messages that have been sent", len(x.to.got()), 5)
				x.says(1, 5, true, messaging.Accepted)
				want(t, "entries", len(x.from.entries())+len(x.to.entries()), 0)
				x.end()
			})
		}
	}
}

func nothing(m map[uint32]string) map[uint32]string {
	if m == nil {
		return map[uint32]string{}
	}
	return m
}
