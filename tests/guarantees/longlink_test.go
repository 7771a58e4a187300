package guarantees

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const (
	longRTT       = 300 * time.Millisecond
	longBandwidth = 100_000_000
	plenty        = 100_000 // credit or messages that do not run out
)

// onLongLink runs a scenario with one router, whose far site is behind a long link.
func onLongLink(t *testing.T, o bubble.Options, bytes int, scenario func(*run)) {
	synctest.Test(t, func(t *testing.T) {
		r := &run{T: t, cell: cell{size: size{bytes: bytes}}, violations: map[string]*violation{}}
		r.routers = []*bubble.Router{bubble.New(t, o)}
		r.near, r.far = site{router: r.routers[0]}, site{router: r.routers[0], rtt: longRTT, bandwidth: longBandwidth}
		r.locked(func() {
			defer r.disconnect()
			defer r.reportViolations()
			scenario(r)
		})
		time.Sleep(time.Minute)
		if used := r.poolUsed(); used != 0 {
			t.Errorf("%d bytes of the window pool were not returned", used)
		}
	})
}

func optionsOf(name string) bubble.Options {
	return paths[slices.IndexFunc(paths, func(p path) bool { return p.name == name })].options()
}

func (r *run) poolUsed() int64 {
	return r.routers[0].Mesh().WindowPoolsUsed()
}

// sink attaches a receiver that accepts everything, and returns a count of its bytes.
func (r *run) sink(at site, address string) func() int {
	l, bytes := r.attach(at, amqptest.Receiving(fmt.Sprint("sink", len(r.conns)), 0, address)), 0
	l.onDelivery = func(d delivery) {
		bytes, l.payload = bytes+len(l.payload), l.payload[:0]
		l.settle(d, messaging.Accepted)
	}
	l.onChange = func() {
		if l.credit() < plenty/2 {
			l.grant(plenty, false)
		}
	}
	return func() int { return bytes + len(l.payload) }
}

// utilization is the percentage of the long link that a count of bytes shows after a warm-up.
func (r *run) utilization(warmUp time.Duration, bytes func() int) int {
	const span = 4 * longRTT
	r.sleep(warmUp)
	before := bytes()
	r.sleep(span)
	return int(float64(bytes()-before) * 8 * 100 / span.Seconds() / longBandwidth)
}

// inspect returns the router's view of a client's connection, and the bytes of it in stages one and two.
func (r *run) inspect(client *conn) (status transport.FlowStatus, buffered int64) {
	for _, c := range r.near.router.Inside().All() {
		c.Driver.Do(func(c *transport.Conn) {
			if c.Remote().ContainerID != client.name {
				return
			}
			status = c.FlowStatus(c.Now)
			c.Sessions(func(s *transport.Session) {
				s.Links(func(l transport.Link) {
					st := l.(links.Link).Status()
					buffered += st.SessionBytes + st.MessageBytes
				})
			})
		})
	}
	return status, buffered
}

func TestLongLinkIsFilled(t *testing.T) {
	slow.Matrix(t, 5)
	for _, c := range []struct {
		path, far             string
		bytes                 int
		presettled, anonymous bool
		memoryLimit           int64
	}{
		{path: "one-router", far: "sender", bytes: 10 << 10, memoryLimit: 256 << 20},
		{path: "one-router", far: "sender", bytes: 10 << 10, presettled: true, anonymous: true},
		{path: "one-router", far: "sender", bytes: 50 << 20},
		{path: "one-router", far: "receiver", bytes: 10 << 10},
		{path: "one-router", far: "both", bytes: 10 << 10},
		{path: "link-route", far: "broker", bytes: 10 << 10},
		{path: "link-route", far: "both", bytes: 1 << 20},
		{path: "auto-link", far: "broker", bytes: 10 << 10},
		{path: "auto-link", far: "broker", bytes: 1 << 20},
	} {
		t.Run(fmt.Sprintf("%s/%s/%d", c.path, c.far, c.bytes), func(t *testing.T) {
			slow.Cell(t)
			o := optionsOf(c.path)
			o.MemoryLimit = c.memoryLimit
			onLongLink(t, o, c.bytes, func(r *run) {
				at := func(who string) site {
					if c.far == who || c.far == "both" && who != "broker" {
						return r.far
					}
					return r.near
				}
				if r.presettled = c.presettled; c.path != "one-router" {
					r.startBroker(at("broker")).credit = plenty
					r.sleep(2 * time.Second)
				}
				received, target := r.sink(at("receiver"), jobs), jobs
				if r.sleep(time.Second); c.anonymous {
					target = ""
				}
				r.readySender(at("sender"), target).sendWith(plenty, &messaging.Message{Properties: &messaging.Properties{To: jobs}})
				if got := r.utilization(3*time.Second, received); got < 90 {
					r.Errorf("%d%% of the link is used, want at least 90%%", got)
				}
			})
		})
	}
}

func TestLongLinkFanOut(t *testing.T) {
	onLongLink(t, optionsOf("one-router"), 100, func(r *run) {
		r.presettled = true
		for range 200 {
			r.sink(r.near, topic)
		}
		r.sleep(tick)
		s := r.readySender(r.far, topic)
		s.send(1000) // linkBytes covers the copies of 27
		r.await(6*longRTT, "1,000 messages", func() bool { return s.sent == 1000 })
	})
}

func TestWindowsThatMustNotGrow(t *testing.T) {
	for name, c := range map[string]struct {
		fixed   config.FixedLimits
		rtt     time.Duration
		jobTime time.Duration
		bytes   int
		perTrip int // messages, at most
	}{
		"local sender":  {perTrip: plenty},
		"local stream":  {bytes: 50 << 20, perTrip: plenty},
		"slow receiver": {rtt: longRTT, jobTime: 20 * time.Millisecond, perTrip: 30},
		"sessionBytes":  {rtt: longRTT, fixed: config.FixedLimits{SessionBytes: true}, perTrip: 409},
		"linkBytes":     {rtt: longRTT, fixed: config.FixedLimits{LinkBytes: true}, perTrip: 102},
	} {
		t.Run(name, func(t *testing.T) {
			o := optionsOf("one-router")
			o.Limits.Fixed = c.fixed
			onLongLink(t, o, max(c.bytes, 10<<10), func(r *run) {
				r.far.rtt = c.rtt
				r.worker(r.near, jobs, 10, c.jobTime)
				s := r.readySender(r.far, jobs)
				r.sleep(time.Second) // which must not be taken for the RTT
				s.send(plenty)
				r.sleep(8 * longRTT)
				before := s.sent
				r.sleep(2 * longRTT)
				if n := (s.sent - before) / 2; n > c.perTrip {
					r.Errorf("%d messages per round trip, want at most %d", n, c.perTrip)
				}
				if used := r.poolUsed(); used != 0 {
					r.Errorf("%d bytes of the pool are in use", used)
				}
			})
		})
	}
}

// The guide's memory formula holds when receivers stop at full speed, and the next sender still fills the link.
func TestLongLinkStoppedReceivers(t *testing.T) {
	slow.Test(t)
	onLongLink(t, optionsOf("one-router"), 64<<10, func(r *run) {
		const stalled = 6
		for i := range stalled {
			address := fmt.Sprint("stops", i)
			r.worker(r.near, address, 10, 0)
			r.sender(r.far, address).send(plenty)
		}
		r.sleep(2 * time.Second)
		for _, w := range r.workers {
			w.become(stopped)
		}
		r.sleep(time.Minute)
		var total int64
		for _, s := range r.senders {
			_, buffered := r.inspect(s.conn)
			total += buffered
		}
		base := stalled * (defaultLimits.SessionBytes + defaultLimits.LinkBytes + defaultLimits.UnboundBytes)
		if used, size := r.routers[0].Memory().WindowPool(clock.Now()); total <= base || total > base+used || used >= size {
			r.Errorf("%d bytes wait, %d without growth; the pool is charged %d of %d", total, base, used, size)
		}

		before, received, s := r.poolUsed(), r.sink(r.near, jobs), r.readySender(r.far, jobs)
		s.send(plenty)
		if got := r.utilization(2*time.Second, received); got < 90 {
			r.Errorf("the next sender uses %d%% of its link", got)
		}
		if st, _ := r.inspect(s.conn); st.RTT < longRTT || st.RTT > longRTT+tick || st.ReceiveWindow <= defaultLimits.SessionBytes {
			r.Errorf("status of the sender: %+v", st)
		}
		if st, _ := r.inspect(r.workers[0].conn); st.Bottleneck != transport.BottleneckLinkCredit {
			r.Errorf("status of a stopped receiver: %+v", st)
		}
		s.backlog = nil
		r.sleep(2 * time.Second)
		s.close()
		if r.sleep(10 * time.Second); r.poolUsed() != before {
			r.Errorf("the closed sender keeps %d bytes of the pool", r.poolUsed()-before)
		}
	})
}

// Senders fill the link in turn and go idle with grown windows. The formula holds when all resume
// towards stopped receivers.
func TestLongLinkIdleSenders(t *testing.T) {
	slow.Bulk(t) // moves 40 MB per sender
	senders := int64(1)
	if os.Getenv("SLUICE_FULL") != "" {
		senders = 10 // more than the pool pays for
	}
	onLongLink(t, optionsOf("one-router"), 60<<10, func(r *run) {
		for i := range senders {
			address := fmt.Sprint("idles", i)
			w, s := r.worker(r.near, address, 10, 0), r.readySender(r.far, address)
			s.send(plenty)
			if got := r.utilization(5*longRTT, w.bytesReceived); got < 90 {
				r.Errorf("sender %d uses %d%% of its link", i, got)
			}
			s.backlog = nil
			r.sleep(10 * time.Second)
			w.become(stopped)
		}
		reserved, size := r.routers[0].Memory().WindowPool(clock.Now())
		var total int64
		for _, s := range r.senders {
			s.send(plenty)
			r.sleep(10 * time.Second)
			_, buffered := r.inspect(s.conn)
			total += buffered
		}
		base := senders * (defaultLimits.SessionBytes + defaultLimits.LinkBytes + defaultLimits.UnboundBytes)
		if total <= base || total > base+reserved || max(reserved, r.poolUsed()) > size*2/3 {
			r.Errorf("%d bytes wait, %d without growth; the pool was charged %d of %d, now %d", total, base, reserved, size, r.poolUsed())
		}
	})
}
