package pending

import (
	"bytes"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// A fixture is a connection with one link, whose messages all go into a queue.
type fixture struct {
	transport.Owner
	transport.Handler
	links.Forwarder
	mu       sync.Mutex
	conn     *transport.Conn
	link     *links.Receiver
	queue    Queue
	sent     amqp.DeliveryNumber
	resumed  string // the last byte of each message
	outcomes []messaging.StateKind
}

func run(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := new(fixture)
		f.queue.Reason, f.queue.Drops = BrokerAway, f
		f.conn = transport.NewConn(transport.Config{MaxFrameSize: 4096, ChannelMax: 1, HandleMax: 1, SessionBytes: 1 << 20}, f, f)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.write(amqptest.Header(frames.ProtoAMQP), amqptest.Open("peer"), amqptest.Begin(), amqptest.Sending("in", 0, "q"))
		test(t, f)
		if f.queue.Len() != 0 || f.queue.Bytes() != 0 || f.conn.Unrouted != nil {
			t.Errorf("left in the end: %d messages, %d bytes, links %v", f.queue.Len(), f.queue.Bytes(), f.conn.Unrouted)
		}
	})
}

func (f *fixture) write(items ...any) {
	b := amqptest.Wire(items...)
	chunk := buffers.GetChunk(nil, len(b))
	f.conn.Now = clock.Now()
	f.conn.Consume(chunk, 0, copy(chunk.Bytes(), b))
	chunk.Release(1)
	f.conn.Encode(new(transport.Output))
}

// message returns the transfer of a message whose body repeats a letter. A ttl of 0 is none.
func (f *fixture) message(letter, priority byte, ttl time.Duration, more bool) amqptest.Frame {
	ms := ttl.Milliseconds()
	header := []byte{0, 0x53, 0x70, 0xc0, 4, 2, 0x42, 0x50, priority}
	if ttl > 0 {
		header = []byte{0, 0x53, 0x70, 0xc0, 9, 3, 0x42, 0x50, priority, 0x70, 0, 0, byte(ms >> 8), byte(ms)}
	}
	transfer := &frames.Transfer{
		HasDeliveryID: true, DeliveryID: f.sent, HasDeliveryTag: true, DeliveryTag: []byte{letter},
		HasMessageFormat: true, HasSettled: true, Settled: true, More: more,
	}
	f.sent++
	return amqptest.Frame{Body: transfer, Payload: slices.Concat(header, []byte{0, 0x53, 0x75, 0xa0, 50}, bytes.Repeat([]byte{letter}, 50))}
}

func (f *fixture) sleep(d time.Duration) {
	f.mu.Unlock()
	defer f.mu.Lock()
	time.Sleep(d)
}

func (f *fixture) route(_ int, batch []*links.Delivery) {
	for _, d := range links.SplitRuns(batch) {
		b := d.Content.Prefix(nil, int(d.Size()))
		f.resumed += string(b[len(b)-1:])
		f.link.Drop(d, messaging.Accepted)
	}
}

func (f *fixture) Do(call func(*transport.Conn)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	call(f.conn)
}

func (f *fixture) Attach(e *transport.Endpoint, a *frames.Attach) {
	budgets := links.Budgets{Capacity: 10, LinkBytes: 1 << 20, UnboundBytes: 1 << 20}
	f.link = links.NewReceiver(a, budgets, links.ClientPeer("A", links.BelieveNone, links.AnnotateNone), f, links.Info{})
	e.Accept(f.link, &frames.Attach{Source: a.Source, Target: a.Target})
}

func (f *fixture) Drop(d *links.Delivery, outcome messaging.DeliveryState) {
	f.outcomes = append(f.outcomes, outcome.Kind)
	f.link.Drop(d, outcome)
}

func (f *fixture) Forward(_ *links.Receiver, batch []*links.Delivery) { f.queue.Add(0, batch...) }
func (f *fixture) Attached(transport.Link)                            { f.link.Begin() }
func (*fixture) Kick()                                                {}
func (*fixture) Authenticated(*transport.Conn, string, string)        {}
func (*fixture) Opened(*transport.Conn, *frames.Open) *amqp.Error     { return nil }
func (*fixture) Join(*links.Receiver)                                 {}
func (*fixture) GateFor(*links.Receiver) links.Gate                   { return links.GateOpen }
func (*fixture) ExplainGate(*links.Receiver) (links.Gate, links.WaitReason) {
	return links.GateOpen, ""
}
func (*fixture) GatherRule([]byte, byte) links.GatherRule { return links.GatherRule{} }
func (*fixture) Forks([]byte, byte) bool                  { return false }
func (*fixture) NeedsTo() bool                            { return false }
func (*fixture) Gathers() bool                            { return false }

func TestOrder(t *testing.T) {
	for ignorePriority, want := range map[bool]string{false: "cabd", true: "abcd"} {
		run(t, func(t *testing.T, f *fixture) {
			f.queue.IgnorePriority = ignorePriority
			f.write(f.message('a', 4, 0, false), f.message('b', 4, 0, false), f.message('c', 9, 0, false), f.message('d', 4, 0, false))
			Resume(&f.queue, f.route)
			if f.resumed != want {
				t.Errorf("IgnorePriority %v: got %q, want %q", ignorePriority, f.resumed, want)
			}
		})
	}
}

func TestResumeOneTakesABatchApart(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.write(f.message('a', 4, 0, false), f.message('b', 4, 0, false), f.message('c', 4, 0, false))
		for left := 2; left >= 0; left-- {
			ResumeOne(&f.queue, func(_ int, d *links.Delivery) { f.route(0, []*links.Delivery{d}) })
			if f.resumed != "abc"[:3-left] || f.queue.Len() != left || Holds(f.link) != (left > 0) {
				t.Errorf("resumed %q, and %d are left; want %d", f.resumed, f.queue.Len(), left)
			}
		}
	})
}

func TestTTL(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.write(f.message('a', 4, 300*time.Millisecond, false), f.message('b', 4, 0, false), f.message('c', 4, 3*time.Second, false))
		for _, want := range []int{2, 1} {
			f.sleep(2500 * time.Millisecond)
			if f.queue.Len() != want {
				t.Errorf("%d are left, want %d", f.queue.Len(), want)
			}
		}
		Resume(&f.queue, f.route)
		if f.resumed != "b" || !slices.Equal(f.outcomes, []messaging.StateKind{messaging.StateModified, messaging.StateModified}) {
			t.Errorf("resumed %q, dropped %v", f.resumed, f.outcomes)
		}
	})
}

// The owner of a queue may look through it more often than the queue is swept.
func TestTTLOfMessagesThatAreAddedAgain(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.write(f.message('a', 4, time.Second, false))
		for range 10 {
			f.sleep(300 * time.Millisecond)
			Resume(&f.queue, func(_ int, batch []*links.Delivery) { f.queue.Add(0, batch...) })
		}
		if len(f.outcomes) != 1 {
			t.Errorf("dropped %v", f.outcomes)
		}
	})
}

func TestAbort(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.write(f.message('a', 4, 0, true))
		before := f.queue.Bytes()
		f.write(amqptest.Frame{Body: &frames.Transfer{More: true}, Payload: make([]byte, 100)})
		if grown := f.queue.Bytes() - before; before == 0 || grown != 100 {
			t.Errorf("%d bytes have grown by %d, want by 100", before, grown)
		}
		f.write(&frames.Transfer{Aborted: true})
		if len(f.outcomes) != 1 {
			t.Errorf("dropped %v", f.outcomes)
		}
	})
}

func TestLinkIsHeldUntilItsLastQueue(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.write(f.message('a', 4, 0, false))
		calls := 0
		AfterLast(f.link, func() { calls++ })
		next := &Queue{Reason: Reconfiguration, Drops: f}
		Resume(&f.queue, func(_ int, batch []*links.Delivery) { next.Add(0, batch...) })
		if reason := ReasonOf(f.conn, f.link); calls != 0 || reason != Reconfiguration {
			t.Errorf("in the second queue: %d calls, reason %q", calls, reason)
		}
		next.Refuse(messaging.Released)
		if reason := ReasonOf(f.conn, f.link); calls != 1 || reason != "" {
			t.Errorf("after it: %d calls, reason %q", calls, reason)
		}
	})
}
