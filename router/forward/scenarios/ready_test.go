package scenarios

import (
	"math/bits"
	"testing"

	"pgregory.net/rapid"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/peer/admission"
)

// A worker is a receiver, and what a test knows of it.
type worker struct {
	*end
	credit  int    // left
	settled uint64 // deliveries
	limit   uint32
}

func (w *worker) got() int { return int(w.link.Counters.Deliveries) }

// load is the number of deliveries without an outcome.
func (w *worker) load() int { return w.got() - int(w.settled) }

func (w *worker) grant(n int) {
	w.credit += n
	w.limit += uint32(n)
	f := Flow(0, 0, w.limit)
	f.IncomingWindow = 1 << 30
	w.write(Wire(f))
}

// accept settles the next n deliveries.
func (w *worker) accept(n int) {
	if n == 0 {
		return
	}
	first := w.settled
	w.settled += uint64(n)
	w.write(Wire(&frames.Disposition{
		Role: amqp.RoleReceiver, First: amqp.DeliveryNumber(first), Last: amqp.DeliveryNumber(w.settled - 1), HasLast: true,
		Settled: true, State: messaging.Accepted,
	}))
}

// company is an address with workers.
type company struct {
	rt      *admission.Router
	from    *end
	workers []*worker
	id      uint32
}

func newCompany(tb testing.TB, of forward.Distribution) *company {
	c := &company{rt: newRouter(of)}
	c.rt.Table.Exchange = new(partner) // for the deadlines of edge connections
	c.from = open(tb, c.rt, Sending("out", 0, "q"))
	return c
}

func (c *company) address() *forward.Address {
	return c.rt.Table.Find(address.Parse("q", c.rt.Identity))
}

func (c *company) hire(tb testing.TB) *worker {
	w := &worker{end: open(tb, c.rt, Receiving("in", 0, "q"))}
	c.address().Destinations(func(l *links.Sender) {
		if l.Conn() == w.conn {
			w.link = l
		}
	})
	c.workers = append(c.workers, w)
	c.from.move() // there is somebody to send to
	return w
}

// send sends a message, and returns who has got it; nil if it waits.
func (c *company) send() (to *worker) {
	before := make([]int, len(c.workers))
	for i, w := range c.workers {
		before[i] = w.got()
	}
	tag := []byte{byte(c.id), byte(c.id >> 8), byte(c.id >> 16)}
	c.from.write(append(frames.AppendTransferFrame(nil, 0, &frames.Transfer{
		DeliveryID: amqp.DeliveryNumber(c.id), HasDeliveryID: true, DeliveryTag: tag, HasDeliveryTag: true,
	}, len(Message([]byte("x")))), Message([]byte("x"))...))
	c.id++
	for i, w := range c.workers {
		if w.move(); w.got() > before[i] {
			to = w
		}
	}
	c.from.move()
	return to
}

// Whatever workers do, each message goes to one of those that have the fewest deliveries
// without an outcome, of those that have credit.
func TestTheLeastLoadedReceiverWithCreditIsNext(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		c := newCompany(t, forward.Balanced)
		for range 2 {
			c.hire(t)
		}
		pick := func() *worker { return c.workers[rapid.IntRange(0, len(c.workers)-1).Draw(rt, "worker")] }
		rt.Repeat(map[string]func(*rapid.T){
			"": func(rt *rapid.T) {
				if counted, sum := creditOf(c.address()); counted != sum {
					rt.Fatalf("the credit of all receivers is counted as %d, and is %d", counted, sum)
				}
			},
			"hire": func(*rapid.T) { c.hire(t) },
			"leave": func(rt *rapid.T) {
				if len(c.workers) < 3 {
					rt.Skip("too few")
				}
				i := rapid.IntRange(0, len(c.workers)-1).Draw(rt, "leaves")
				c.workers[i].conn.Lost(nil)
				c.workers = append(c.workers[:i], c.workers[i+1:]...)
			},
			"credit": func(rt *rapid.T) { pick().grant(rapid.IntRange(1, 5).Draw(rt, "credit")) },
			"accept": func(rt *rapid.T) {
				w := pick()
				w.accept(rapid.IntRange(0, w.load()).Draw(rt, "accepts"))
			},
			"send": func(rt *rapid.T) {
				least := -1
				for _, w := range c.workers {
					if w.credit > 0 && (least < 0 || w.load() < least) {
						least = w.load()
					}
				}
				if least < 0 {
					rt.Skip("nobody has credit")
				}
				to := c.send()
				if to == nil {
					rt.Fatal("the message waits, though a receiver has credit")
				}
				to.credit--
				if to.load()-1 != least {
					rt.Fatalf("the message went to a receiver with %d deliveries; another has %d", to.load()-1, least)
				}
			},
		})
		for _, w := range c.workers {
			w.conn.Lost(nil)
		}
		c.from.conn.Lost(nil)
	})
}

// Receivers with the same load take turns.
func TestEqualReceiversTakeTurns(t *testing.T) {
	for _, of := range []forward.Distribution{forward.Balanced, forward.Closest} {
		t.Run(of.String(), func(t *testing.T) {
			c := newCompany(t, of)
			for range 5 {
				c.hire(t).grant(100)
			}
			for range 4 {
				for _, want := range c.workers {
					if to := c.send(); to != want {
						t.Fatal("it was the turn of another receiver")
					}
					want.accept(1)
				}
			}
		})
	}
}

// What a message costs hardly grows with the receivers of its address, and not at all with
// those that have no credit.
func TestAMessageDoesNotLookAtAllReceivers(t *testing.T) {
	const many = 1000
	for _, of := range []forward.Distribution{forward.Balanced, forward.Closest} {
		for _, test := range []struct {
			name       string
			busy, idle int
			most       int // steps for a message
		}{
			{name: "without credit", busy: 2, idle: many, most: 8},
			{name: "with credit", busy: many, most: 2 * bits.Len(many)},
		} {
			t.Run(of.String()+" "+test.name, func(t *testing.T) {
				c := newCompany(t, of)
				for range test.idle {
					c.hire(t)
				}
				for range test.busy {
					c.hire(t).grant(1000)
				}
				c.send()
				before, sent := stepsOf(c.address()), 100
				for range sent {
					to := c.send()
					to.accept(1)
				}
				if n := (stepsOf(c.address()) - before) / sent; n > test.most {
					t.Errorf("%d steps for a message, want at most %d", n, test.most)
				}
				// Nor does one that leaves.
				before = stepsOf(c.address())
				for _, w := range c.workers {
					w.conn.Lost(nil)
				}
				if n := (stepsOf(c.address()) - before) / len(c.workers); n > test.most {
					t.Errorf("%d steps when a receiver leaves, want at most %d", n, test.most)
				}
			})
		}
	}
}
