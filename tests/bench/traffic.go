package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// stepTimeout bounds connecting, and the overrun of a round.
const stepTimeout = 45 * time.Second

// traffic is a workload connected to one deployment.
type traffic struct {
	workload
	tally
	deployment *deployment
	ctx        context.Context // its end closes all connections
	cancel     context.CancelFunc

	targets   []string
	producers []*producer
	probed    sync.Map     // paths that have delivered a probe
	unprobed  atomic.Int64 // the number of paths that have not delivered a probe yet

	idleCores float64   // the cores that the idle servers use, set by measureIdle
	delivered cpuSample // taken when the last message of a "commands" workload has arrived

	running  atomic.Bool
	sent     atomic.Int64  // also the last sequence number
	inFlight chan struct{} // has an element for each message that has not arrived; nil if only the server bounds them

	mu        sync.Mutex // guards the fields below
	checksum  uint64     // sum of the sequence numbers received
	latencies []time.Duration
}

type producer struct {
	client
	index   int
	replyTo string
}

func newTraffic(ctx context.Context, w workload, d *deployment) *traffic {
	t := &traffic{workload: w, deployment: d, producers: make([]*producer, w.senders)}
	t.base = time.Now()
	if w.library {
		t.inFlight = make(chan struct{}, libraryWindow)
	}
	t.ctx, t.cancel = context.WithCancel(ctx)
	return t
}

// err returns the first failure of any connection.
func (t *traffic) err() error {
	if err := t.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// watchdog returns a timer that fails the traffic and closes its connections after timeout, which unblocks all clients. The
// caller stops the timer when its step is done.
func (t *traffic) watchdog(timeout time.Duration) *time.Timer {
	return time.AfterFunc(timeout, func() {
		t.fail(fmt.Errorf("timed out after %v", timeout))
		t.cancel()
	})
}

// connect opens all connections and links, and waits until every path works.
func (t *traffic) connect() error {
	defer t.watchdog(stepTimeout).Stop()
	t.targets = make([]string, t.addresses)
	sources := make([][]string, t.receivers)
	for i := range max(t.addresses, t.receivers) {
		a, r := i%t.addresses, i%t.receivers
		target, source := t.deployment.address(a, t.pattern == fanOut)
		t.targets[a], sources[r] = target, append(sources[r], source)
	}
	if t.usesTopics() {
		t.subscribeToTopics(sources)
	}
	if err := t.connectUnmatched(); err != nil {
		return err
	}
	if err := each(t.receivers, func(i int) error { return t.connectReceiver(i, sources[i]) }); err != nil {
		return err
	}
	if t.pattern == idle {
		return nil
	}
	if err := each(t.senders, t.connectSender); err != nil {
		return err
	}
	t.probe()
	return t.err()
}

func (t *traffic) dial(addr string, o clientOptions) (client, error) {
	dialer := net.Dialer{KeepAlive: -1}
	conn, err := dialer.DialContext(t.ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	_ = conn.(*net.TCPConn).SetLinger(0) // best effort: leave no ports in TIME_WAIT
	context.AfterFunc(t.ctx, func() { _ = conn.Close() })
	d := t.deployment
	o.tally, o.tls, o.presettled, o.rabbitMQ = &t.tally, d.tls, d.presettled, d.kind == rabbitMQServer
	o.stored, o.window = t.stored, t.window
	if d.kind == natsServer && t.stored {
		return newJetStreamClient(conn, o)
	}
	if d.kind == natsServer {
		return newNATSClient(conn, o)
	}
	if t.library {
		return newLibraryClient(t.ctx, conn, o)
	}
	return newAMQPClient(conn, o)
}

func (t *traffic) connectReceiver(i int, sources []string) error {
	var tenant func(uint32) string
	if t.selector {
		tenant = func(uint32) string { return messageTenant }
	}
	c, err := t.dial(t.deployment.egress, clientOptions{
		tenant:     tenant,
		orOwner:    t.orOwner,
		durable:    t.durable,
		prefetch:   t.prefetch,
		readBuffer: max(min(4*readSize/t.receivers, readSize), smallRead, 2*t.size),
		competing:  t.pattern != fanOut && !t.wildcard && t.receivers > t.addresses,
		responder:  t.pattern == requestReply,
		onMessage: func(c client, payload []byte, replyTo string) {
			if t.pattern != requestReply {
				t.record(i, t.stampOf(payload))
				return
			}
			c.send(message{to: replyTo, size: t.size, stamp: t.stampOf(payload)})
			c.flush()
		},
	})
	if err != nil {
		return err
	}
	if t.pattern == requestReply {
		c.openSender("")
	}
	c.subscribe(sources)
	return t.err()
}

func (t *traffic) connectSender(i int) (err error) {
	p := &producer{index: i}
	t.producers[i] = p
	p.client, err = t.dial(t.deployment.ingress, clientOptions{
		readBuffer: smallRead,
		onMessage: func(_ client, payload []byte, _ string) {
			// Send the next request before recording the reply, or the round would briefly look complete.
			reply := t.stampOf(payload)
			if reply.sequence != 0 && t.running.Load() {
				t.sendNext(p)
			}
			t.record(i, reply)
		},
	})
	if err != nil {
		return err
	}
	if t.pattern == requestReply {
		p.replyTo = p.subscribeReplies()
	}
	if t.addresses > 1 && !t.pairs {
		p.openSender("")
	} else {
		p.openSender(t.targets[i%len(t.targets)])
	}
	return t.err()
}

func (t *traffic) stampOf(payload []byte) stamp {
	s, ok := parseStamp(payload)
	if !ok {
		t.fail(errors.New("truncated message"))
	}
	return s
}

// probe sends uncounted messages until the routes have converged. Every sender
// takes part, so that no link carries its first message during a round.
func (t *traffic) probe() {
	first := 0
	if t.pattern == commands { // only the last address of each receiver, so that the others stay quiet
		first = t.addresses - t.receivers
	}
	paths := int64(t.addresses-first) * t.copies()
	if t.pattern == requestReply {
		paths = int64(t.senders)
	}
	t.unprobed.Store(paths)
	for t.unprobed.Load() > 0 && t.err() == nil {
		for i := first; i < max(t.addresses, t.senders); i++ {
			p, a := t.producers[i%t.senders], i%t.addresses
			p.awaitCredit()
			p.send(message{t.targets[a], p.replyTo, t.size, 0, stamp{address: a}})
			p.flush()
		}
		time.Sleep(attachLag)
	}
}

func (t *traffic) record(connection int, s stamp) {
	if s.sequence == 0 {
		path := connection
		if t.pattern == oneWay {
			path = s.address + t.addresses*(connection%int(t.copies()))
		}
		if _, known := t.probed.LoadOrStore(path, true); !known {
			t.unprobed.Add(-1)
		}
		return
	}
	select {
	case <-t.inFlight:
	default:
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.checksum += s.sequence
	if t.measuresLatency() {
		t.latencies = append(t.latencies, time.Duration(t.now()-s.sent))
	}
	t.received.Add(1)
}

func (t *traffic) sendNext(p *producer) {
	a := rand.N(t.addresses)
	if t.pairs {
		a = p.index
	}
	t.sendTo(p, a)
}

func (t *traffic) sendTo(p *producer, a int) {
	p.send(message{t.targets[a], p.replyTo, t.size, t.groups, stamp{uint64(t.sent.Add(1)), t.now(), a}})
}

// generate sends for the given time.
func (t *traffic) generate(length time.Duration) {
	if t.pattern == commands {
		t.sendToEach(t.producers[0])
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, length)
	defer cancel()
	t.running.Store(true)
	var wg sync.WaitGroup
	if t.rate > 0 {
		wg.Go(t.pace)
	} else {
		for _, p := range t.producers {
			wg.Go(func() { t.saturate(p) })
		}
	}
	<-ctx.Done()
	t.running.Store(false)
	wg.Wait()
}

// pace generates Poisson arrivals from random senders.
func (t *traffic) pace() {
	for due := t.now(); ; {
		p := t.producers[rand.N(t.senders)]
		t.sendNext(p)
		p.flush()
		due += int64(rand.ExpFloat64() / t.rate * float64(time.Second))
		if wait := due - t.now(); wait > 0 {
			// time.Sleep would group the messages of each millisecond into a burst.
			sleepPrecisely(time.Duration(wait))
		}
		if !t.running.Load() {
			return
		}
	}
}

// saturate sends as fast as the server allows. A requester sends only its first
// request here; each reply triggers the next.
func (t *traffic) saturate(p *producer) {
	for {
		for range t.batch {
			t.awaitWindow()
			p.awaitCredit()
			t.sendNext(p)
		}
		p.flush()
		if t.pattern == requestReply || !t.running.Load() || t.err() != nil {
			return
		}
	}
}

// awaitWindow waits until another message may be in flight.
func (t *traffic) awaitWindow() {
	if t.inFlight == nil {
		return
	}
	select {
	case t.inFlight <- struct{}{}:
	case <-t.ctx.Done():
	}
}

// awaitDelivery waits until everything sent has arrived and been accepted.
func (t *traffic) awaitDelivery() error {
	outcomes := int64(1) // per message
	if t.deployment.presettled {
		outcomes = 0
	} else if t.pattern == requestReply {
		outcomes = 2
	}
	for {
		received, accepted := t.received.Load(), t.accepted.Load()
		sent := t.sent.Load()
		if err := t.err(); err != nil {
			return fmt.Errorf("%d of %d deliveries, %d accepted: %w", received, sent*t.copies(), accepted, err)
		}
		if received >= sent*t.copies() && accepted >= sent*outcomes {
			return t.verify(sent)
		}
		time.Sleep(time.Millisecond)
	}
}

func (t *traffic) verify(sent int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checksum != uint64(sent*(sent+1)/2*t.copies()) {
		return errors.New("messages were duplicated or corrupted")
	}
	return nil
}

// round sends for the given time and measures until the last delivery.
func (t *traffic) round(length time.Duration) (Outcome, error) {
	defer t.watchdog(length + stepTimeout).Stop()
	cpuBefore, _ := t.deployment.usage()
	start, receivedBefore := time.Now(), t.received.Load()
	t.generate(length)
	if err := t.awaitDelivery(); err != nil {
		return Outcome{}, err
	}
	cpu, peakRSS := t.deployment.usage()
	o := Outcome{Messages: t.received.Load() - receivedBefore, Elapsed: time.Since(start), CPU: cpu - cpuBefore, Peak: peakRSS}
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := len(t.latencies); n > 0 {
		slices.Sort(t.latencies)
		o.P50, o.P99 = t.latencies[n/2], t.latencies[n*99/100]
		t.latencies = t.latencies[:0]
	}
	return o, nil
}
