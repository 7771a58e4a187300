package brokers

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/raw"
)

// routes leads links whose addresses begin with one of the prefixes to a broker. Without the broker, a router knows that such
// links are not for itself.
func routes(lead string, prefixes ...string) string {
	var b strings.Builder
	for _, prefix := range prefixes {
		for _, direction := range []string{"in", "out"} {
			fmt.Fprintf(&b, "linkRoute {\n prefix: %s\n direction: %s\n%s\n}\n", prefix, direction, lead)
		}
	}
	return b.String()
}

var (
	toRabbit  = routes(" connection: rabbit", "q", "amq") // amq is how RabbitMQ names its queues
	elsewhere = routes("", "q", "amq")
)

// Clients reach the queues of a broker as if they were connected to it.
func TestLinkRoutes(t *testing.T) {
	r := sharedRabbit(t)
	for i, p := range places() {
		t.Run(p.name, func(t *testing.T) {
			m := p.start(t, r.connector("guest")+toRabbit, elsewhere)
			name := func(what string) string { return fmt.Sprintf("q.%s.%d", what, i) }
			t.Run("outcomes", func(t *testing.T) { outcomes(t, m.Addr(p.client), name("outcomes")) })
			t.Run("large", func(t *testing.T) { large(t, m.Addr(p.client), name("large"), 16_000_000) }) // the default limit is 16 MiB
			t.Run("refused", func(t *testing.T) { refused(t, m.Addr(p.client)) })
			t.Run("deleted", func(t *testing.T) { deleted(t, r, m.Addr(p.client), name("deleted")) })
		})
	}
}

// outcomes sends 10,000 messages to a queue and takes them out. Each tenth is released once, and comes again; each thousandth
// is rejected. RabbitMQ 3.10 ends the session of whoever modifies one.
func outcomes(t *testing.T, addr, queue string) {
	const n = 10000
	c := dial(t, addr)
	s := c.sender(queue)
	var receipts []goamqp.SendReceipt
	for i := range n {
		receipt, err := s.SendWithReceipt(ctx(t), goamqp.NewMessage([]byte(strconv.Itoa(i))), nil)
		must(t, err)
		receipts = append(receipts, receipt)
	}
	for i, receipt := range receipts {
		state, err := receipt.Wait(ctx(t))
		must(t, err)
		if _, ok := state.(*goamqp.StateAccepted); !ok {
			t.Fatalf("message %d is %T, want accepted", i, state)
		}
	}
	in := c.receiver(queue, 500)
	seen := make([]int, n)
	for left := n; left > 0; {
		m, err := in.Receive(ctx(t), nil)
		must(t, err)
		i, err := strconv.Atoi(string(m.GetData()))
		must(t, err)
		seen[i]++
		switch {
		case i%1000 == 0:
			must(t, in.RejectMessage(ctx(t), m, nil))
			left--
		case i%10 == 0 && seen[i] == 1:
			must(t, in.ReleaseMessage(ctx(t), m))
		default:
			must(t, in.AcceptMessage(ctx(t), m))
			left--
		}
	}
	for i, got := range seen {
		want := 1
		if i%10 == 0 && i%1000 != 0 {
			want = 2
		}
		if got != want {
			t.Errorf("message %d came %d times, want %d", i, got, want)
		}
	}
}

// large sends one message and compares what comes back.
func large(t *testing.T, addr, queue string, size int) {
	body := make([]byte, size)
	rand.NewChaCha8([32]byte{1}).Read(body)
	c := dial(t, addr)
	must(t, c.sender(queue).Send(ctx(t), goamqp.NewMessage(body), nil))
	in := c.receiver(queue, 1)
	m, err := in.Receive(ctx(t), nil)
	must(t, err)
	must(t, in.AcceptMessage(ctx(t), m))
	if !bytes.Equal(m.GetData(), body) {
		t.Errorf("%d bytes have come back changed, or not all of them: %d", len(body), len(m.GetData()))
	}
}

// refused asks for a queue that is not there: the client hears what the broker says, and its connection goes on.
func refused(t *testing.T, addr string) {
	c := dial(t, addr)
	_, err := c.session.NewReceiver(ctx(t), "/amq/queue/missing", nil)
	var e *goamqp.Error
	if !errors.As(err, &e) || e.Condition != goamqp.ErrCondNotFound {
		t.Errorf("a queue that is not there: %v, want %s", err, goamqp.ErrCondNotFound)
	}
	must(t, c.sender("/amq/queue/kept").Close(ctx(t)))
}

// deleted deletes a queue under its receiver. RabbitMQ then closes the connection to the router, without a word; the client
// hears of its link alone, and can go on at once.
func deleted(t *testing.T, r *rabbit, addr, queue string) {
	c := dial(t, addr)
	in := c.receiver(queue, 10)
	r.control("delete_queue", queue)
	_, err := in.Receive(ctx(t), nil)
	var e *goamqp.LinkError
	if !errors.As(err, &e) || e.RemoteErr == nil {
		t.Errorf("the receiver of a queue that was deleted got %v, want an error of the link", err)
	}
	s := c.sender(queue)
	must(t, s.Send(ctx(t), goamqp.NewMessage([]byte("again")), nil))
	m, err := c.receiver(queue, 1).Receive(ctx(t), nil)
	must(t, err)
	if string(m.GetData()) != "again" {
		t.Errorf("got %q", m.GetData())
	}
}

// A broker is restarted under load, twice. Whatever was accepted is there afterwards. What comes twice was on its way to the
// broker when that stopped, and the sender has sent it again.
func TestLinkRoutes_BrokerRestarts(t *testing.T) {
	r := sharedRabbit(t)
	p := places()[1]
	m := p.start(t, r.connector("guest")+toRabbit, elsewhere)
	const queue = "/amq/queue/kept"
	var accepted atomic.Int64
	stop, done := make(chan struct{}), make(chan struct{})
	halt := sync.OnceFunc(func() { close(stop); <-done })
	defer halt()
	go func() {
		defer close(done)
		for {
			c := dial(t, m.Addr(p.client))
			var s *goamqp.Sender
			for err := error(nil); err == nil; {
				select {
				case <-stop:
					return
				default:
				}
				if s == nil { // refused for as long as the broker takes to start
					if s, _ = c.session.NewSender(ctx(t), queue, nil); s == nil {
						time.Sleep(50 * time.Millisecond)
					}
				} else if err = s.Send(ctx(t), goamqp.NewMessage([]byte(strconv.FormatInt(accepted.Load(), 10))), nil); err == nil {
					accepted.Add(1)
				}
			}
			c.conn.Close()
		}
	}()
	goOn := func() {
		t.Helper()
		before := accepted.Load()
		if !harness.Eventually(2*harness.Patience, func() bool { return accepted.Load() >= before+200 }) {
			t.Fatalf("the sender does not go on after %d messages", before)
		}
	}
	goOn()
	for range 2 {
		r.stop()
		r.start()
		goOn()
	}
	halt()
	in := dial(t, m.Addr(p.client)).receiver(queue, 500)
	seen := map[int64]int{}
	twice := 0
	for n := accepted.Load(); int64(len(seen)) < n; {
		msg, err := in.Receive(ctx(t), nil)
		must(t, err)
		i, _ := strconv.ParseInt(string(msg.GetData()), 10, 64)
		if seen[i]++; seen[i] == 2 {
			twice++
		}
		must(t, in.AcceptMessage(ctx(t), msg))
	}
	if twice > 2 {
		t.Errorf("%d messages came twice after two restarts, with one under way at a time", twice)
	}
	t.Logf("%d messages were accepted, %d came twice", accepted.Load(), twice)
}

// Clients may drain a queue as often as they like. Each drain ends and brings what was there, none disturbs other clients, and
// each message arrives once. RabbitMQ 3.10.8 itself ends the connection of whoever drains a classic queue.
func TestLinkRoutes_Drains(t *testing.T) { drains(t, sharedRabbit(t)) }

func drains(t *testing.T, r *rabbit) {
	const drainers, others, messages = 20, 5, 20_000
	m := places()[0].start(t, r.connector("guest")+toRabbit, elsewhere)
	dial(t, m.Addr("A")).sender("q.drained") // when the route is there
	connect := func() *raw.Session {
		c, err := raw.Dial(m.Addr("A"), raw.Options{})
		must(t, err)
		t.Cleanup(c.Abort)
		return c.MustSession()
	}
	var drained, received ledger
	var drains atomic.Int64
	var wg sync.WaitGroup
	for i := range drainers {
		in := connect().MustReceiver("q.drained", raw.ReceiverOptions{Frame: drained.note})
		wg.Go(func() {
			for drained.came.Load() < messages {
				in.AddCredit(uint32(1 + i))
				drains.Add(1)
				if err := in.Drain(); err != nil {
					t.Errorf("receiver %d: %v", i, err)
					return
				}
			}
		})
	}
	for range others {
		connect().MustReceiver("q.received", raw.ReceiverOptions{Credit: 100, Frame: received.note})
	}
	for _, address := range []string{"q.drained", "q.received"} {
		out := connect().MustSender(address, raw.SenderOptions{})
		wg.Go(func() {
			body := raw.Numbered(raw.To(address), 100, 0)
			for n := range uint64(messages) {
				raw.Renumber(body, n)
				if err := out.Send(body, false); err != nil {
					t.Errorf("%s: %v", address, err)
					return
				}
			}
		})
	}
	wg.Wait()
	harness.Eventually(harness.Patience, func() bool { return received.came.Load() >= messages })
	t.Logf("%d drains", drains.Load())
	for name, l := range map[string]*ledger{"drained": &drained, "received": &received} {
		if different, again := l.Len(); different != messages || again != 0 {
			t.Errorf("of %d messages %d were %s, and %d came again", messages, different, name, again)
		}
	}
}

// A ledger is a raw.Ledger that counts besides.
type ledger struct {
	raw.Ledger
	came atomic.Int64
}

func (l *ledger) note(f *raw.Frame) {
	l.Frame(f)
	if f.Last {
		l.came.Add(1)
	}
}

// A wrong password is told in the log, with what would work, and harms nobody.
func TestConnector_WrongPassword(t *testing.T) {
	r := sharedRabbit(t)
	m := places()[0].start(t, r.connector("wrong")+toRabbit, elsewhere)
	m.Router("A").WaitLog("PLAIN", 1)
	if _, err := dial(t, m.Addr("A")).session.NewSender(ctx(t), "q.x", nil); err == nil {
		t.Error("a link route without its broker was attached")
	}
}
