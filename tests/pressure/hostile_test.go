package pressure

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// An attack is what client number n does to take as much memory as it can get.
type attack func(a *attackers, n int)

// attackers are clients that end when their connections are cut.
type attackers struct {
	sync.WaitGroup // all their goroutines

	addr   string
	ctx    context.Context
	cancel context.CancelFunc
}

func newAttackers(t *testing.T, addr string) *attackers {
	a := &attackers{addr: addr}
	a.ctx, a.cancel = context.WithCancel(t.Context())
	t.Cleanup(a.stop)
	return a
}

// stop cuts all connections and waits until the attackers have ended.
func (a *attackers) stop() {
	a.cancel()
	a.Wait()
}

// dial returns a connection that lasts until stop, or ends the goroutine.
func (a *attackers) dial(o raw.Options) *raw.Conn {
	c, err := raw.DialContext(a.ctx, a.addr, o)
	if err != nil {
		runtime.Goexit()
	}
	a.Add(1)
	context.AfterFunc(a.ctx, func() {
		defer a.Done()
		c.Abort()
	})
	return c
}

// pause waits for d, or ends the goroutine at stop.
func (a *attackers) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-a.ctx.Done():
		runtime.Goexit()
	}
}

// session is a session of a connection of its own.
func (a *attackers) session() *raw.Session { return begin(a.dial(raw.Options{})) }

func begin(c *raw.Conn) *raw.Session {
	s, err := c.Session()
	if err != nil {
		runtime.Goexit()
	}
	return s
}

// hung is an address whose receivers take nothing.
func hung(n int) string { return fmt.Sprint("hung.", n%8) }

// flood sends a message to an address again and again, over a link of its own.
func (a *attackers) flood(s *raw.Session, address string, message []byte, settled bool) {
	if out, err := s.Sender(address, raw.SenderOptions{}); err == nil {
		a.Go(func() {
			for out.Send(message, settled) == nil {
			}
		})
	}
}

var attacks = map[string]attack{
	"unfinished messages in many sessions": func(a *attackers, n int) {
		c := a.dial(raw.Options{})
		for range 20 {
			a.Go(func() {
				if s, err := c.Session(); err == nil {
					if out, err := s.Sender(hung(n), raw.SenderOptions{}); err == nil {
						out.Stream(100<<20, raw.NewNoise(1), false)
					}
				}
			})
		}
	},
	"small messages that nobody takes": func(a *attackers, n int) {
		s, message := a.session(), raw.Data(make([]byte, 100))
		for i := range 20 {
			a.flood(s, hung(n+i), message, n%2 == 0)
		}
	},
	"messages that are left behind": func(a *attackers, n int) {
		message := raw.Data(make([]byte, 100_000))
		for {
			c := a.dial(raw.Options{})
			s, err := c.Session()
			if err != nil {
				return
			}
			out, err := s.Sender(hung(n), raw.SenderOptions{})
			if err != nil {
				return
			}
			a.Go(func() {
				a.pause(100 * time.Millisecond)
				c.Abort()
			})
			for out.Send(message, true) == nil {
			}
		}
	},
	"links with long names": func(a *attackers, n int) {
		c := a.dial(raw.Options{})
		pad := strings.Repeat("n", 7000)
		for {
			s := begin(c)
			for i := range 1000 {
				// What is attached without waiting piles up in this process, not in the router.
				o := raw.ReceiverOptions{Name: fmt.Sprint(i, pad), Async: i%20 != 0}
				if _, err := s.Receiver(fmt.Sprint("a", i, "/", n, pad), o); err != nil && o.Async {
					return
				} else if err != nil {
					a.pause(5 * time.Second) // or most of the work is that of the attackers
				}
			}
		}
	},
	"receivers that do not read": func(a *attackers, n int) {
		address := fmt.Sprint("unread.", n)
		c := a.dial(raw.Options{ReadBuffer: 4096})
		if _, err := begin(c).Receiver(address, raw.ReceiverOptions{Credit: 1_000_000}); err != nil {
			return
		}
		c.Pause()
		out, err := a.session().Sender(address, raw.SenderOptions{})
		for message := raw.Data(make([]byte, 1000)); err == nil; {
			err = out.Send(message, false)
		}
	},
	"receivers that settle nothing": func(a *attackers, n int) {
		address, s := fmt.Sprint("unsettled.", n), a.session()
		if _, err := s.Receiver(address, raw.ReceiverOptions{Credit: 1_000_000, Manual: true}); err != nil {
			return
		}
		for range 20 {
			a.flood(s, address, raw.Data(nil), false)
		}
	},
	"copies for many receivers": func(a *attackers, n int) {
		address, s := fmt.Sprint("multicast/", n), a.session()
		for range 200 {
			if _, err := s.Receiver(address, raw.ReceiverOptions{}); err != nil {
				return
			}
		}
		for range 20 {
			a.flood(s, address, raw.Data(nil), true)
		}
	},
	"connections that do nothing": func(a *attackers, _ int) {
		for range 400 {
			a.dial(raw.Options{})
		}
	},
	"answers that nobody reads": func(a *attackers, _ int) {
		c := a.dial(raw.Options{ReadBuffer: 4096})
		s := begin(c)
		c.Pause()
		for i := 0; ; i++ {
			if _, err := s.Receiver("answers", raw.ReceiverOptions{Name: fmt.Sprint(i), Async: true}); err != nil {
				return
			}
			if a.pause(time.Millisecond); i == 5000 {
				return
			}
		}
	},
}

// Whatever clients do, the process keeps to its memory limit, and others go on.
func TestMemoryLimit_HoldsAgainstHostileClients(t *testing.T) {
	rig.Parallel(t)
	const limit = 300_000_000
	clients := sized(1000, 60)
	for name, attack := range attacks {
		t.Run(name, func(t *testing.T) {
			rig.Parallel(t)
			b := harness.Start(t, strings.Replace(harness.Listeners("", "address {\n prefix: multicast\n distribution: multicast\n}"),
				"id: test", fmt.Sprint("id: test\n memoryLimit: ", limit), 1), harness.Profiled())
			a := newAttackers(t, b.Addr())
			for i := range 8 { // receivers without credit
				receiver(t, session(t, b.Addr()), hung(i), raw.ReceiverOptions{})
			}
			other := receiver(t, session(t, b.Addr()), "other", raw.ReceiverOptions{Credit: 1000})
			out := sender(t, session(t, b.Addr()), "other", raw.SenderOptions{})
			go func() {
				for message := raw.Data(make([]byte, small)); out.Send(message, false) == nil; {
					if !rig.Full {
						time.Sleep(100 * time.Microsecond) // leaves the CPU to the attackers
					}
				}
			}()
			before := rate(other, sampleTime)
			rss := b.SampleRSS(20 * time.Millisecond)
			stopRSS := sync.OnceValue(rss.Stop)
			defer stopRSS()
			for i := range clients {
				a.Go(func() { attack(a, i) })
			}
			time.Sleep(time.Duration(sized(10, 5)) * time.Second)
			during := rates(other, sized(3, 1), sampleTime)
			from := other.Messages()
			must(t, other.WaitMessages(from+1000))
			status, text := b.Get("/readyz")
			m := b.Metrics()
			peak := stopRSS()
			report(t, "%s: %d clients; others %.0f/s, before %.0f/s; peak RSS %s, buffers %s, %v connections, %v links; /readyz %d %s", name, clients,
				during, before, mib(peak), mib(int64(m["sluice_buffer_bytes"])), m["sluice_connections"], m["sluice_links"], status, text)
			if heap := b.LiveHeap(); rig.Full && heap > limit {
				t.Errorf("%s are in use, and the limit is %s", mib(heap), mib(limit))
			}
			rig.RecordMemory(t, "peak RSS", peak)
			rig.Record(t, "rate of others", during, "msg/s")
			// The reduced run shares the CPU with other tests, so garbage collection may lag.
			if allowed := int64(limit / 10 * 11); rig.Full && peak > allowed {
				t.Errorf("peak RSS %s with a memoryLimit of %s, want at most %s", mib(peak), mib(limit), mib(allowed))
			}
		})
	}
}

// The router does not read from clients that have too much in memory. It notices all the same
// when they have gone, and then gives up what they have not finished.
func TestMemoryLimit_WhoHasGoneGivesTheirsBack(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, strings.Replace(harness.Loopback, "id: test", "id: test\n memoryLimit: 100M", 1))
	receiver(t, session(t, b.Addr()), "hung", raw.ReceiverOptions{})
	a := newAttackers(t, b.Addr())
	for range 60 {
		a.Go(func() {
			out, err := a.session().Sender("hung", raw.SenderOptions{})
			if err == nil {
				out.Stream(100<<20, raw.NewNoise(1), false)
			}
		})
	}
	held := b.WaitMetric("sluice_buffer_bytes", "more than 20 MB", func(v float64) bool { return v > 20e6 })
	time.Sleep(time.Second) // nobody can go on
	a.stop()
	left := b.WaitMetric("sluice_buffer_bytes", "nearly nothing", func(v float64) bool { return v < 1e6 })
	report(t, "60 clients had %s in memory; when they had gone it was %s", mib(int64(held)), mib(int64(left)))
}
