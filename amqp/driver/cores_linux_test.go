//go:build !portable

package driver

import (
	"fmt"
	"math"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
)

// occupy keeps the caller's P for some time without using a core, so a small machine can play a large one.
func occupy(d time.Duration) {
	var end unix.Timespec // absolute, because a relative sleep grows by the timer slack with each of the runtime's signals
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_MONOTONIC, uintptr(unsafe.Pointer(&end)), 0)
	end = unix.NsecToTimespec(end.Nano() + int64(d-timerSlack))
	for errno := unix.EINTR; errno == unix.EINTR; {
		_, _, errno = unix.RawSyscall6(unix.SYS_CLOCK_NANOSLEEP, unix.CLOCK_MONOTONIC, unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&end)), 0, 0, 0)
	}
}

// A hookedWire calls a function after each read that has found something.
type hookedWire struct {
	wire
	after func()
}

func (w hookedWire) read(in *input, wait bool) error {
	err := w.wire.read(in, wait)
	if err == nil {
		w.after()
	}
	return err
}

// serveHooked returns connections that have all arrived while the loop was idle.
func serveHooked(t testing.TB, n int, afterRead func(*served)) (all []*served) {
	t.Helper()
	for range n {
		all = append(all, serve(t, false, transport.Config{}, openOnly{}))
	}
	for _, s := range all {
		s.settle(t)
		s.mu.Lock()
		s.socket.mu.Lock()
		s.wire, s.bannedUntil = hookedWire{s.wire, func() { afterRead(s) }}, 0
		s.socket.mu.Unlock()
		s.mu.Unlock()
	}
	return all
}

func TestBatch_Shares(t *testing.T) {
	const µs, all = time.Microsecond, math.MaxInt
	small, large, saturated := load{1, true}, load{15, false}, load{15, true}
	for name, c := range map[string]struct {
		load         load
		took         time.Duration
		taken, left  int
		reads, kicks int
	}{
		"two Ps":                      {small, 900 * µs, 10, 246, 0, 0},
		"two Ps, after the limit":     {small, batchTime, 10, 246, readGroup, all},
		"a full poll":                 {large, 0, 0, maxEvents, readGroup, all},
		"too early to tell":           {saturated, 90 * µs, 9, 200, 0, 0},
		"a short batch":               {large, 100 * µs, 10, 40, 0, 0},
		"the same, saturated":         {saturated, 100 * µs, 10, 40, 10, 10},
		"a long batch":                {large, 100 * µs, 10, 50, 10, 10},
		"no more goroutines than Ps":  {large, 100 * µs, 2, 150, 10, 10},
		"a request and its one write": {saturated, 900 * µs, 1, 1, 0, 0},
	} {
		b := batch{reads: make([]*Driver, c.taken+c.left), read: c.taken}
		if reads, kicks := b.shares(c.took, c.load); reads != c.reads || kicks != c.kicks {
			t.Errorf("%s: groups of %d reads and %d kicks, want %d and %d", name, reads, kicks, c.reads, c.kicks)
		}
	}
}

// The loop follows the number of Ps, and never keeps the last idle one while it waits.
func TestEpoll_WaitsDirectlyOnlyBesideAnIdleP(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	e, event := must(newEpoll()), must(unix.Eventfd(0, unix.EFD_CLOEXEC))
	defer func() { _, _ = unix.Close(event), unix.Close(e.fd) }()
	must(0, e.add(event))
	direct := func() bool {
		must(unix.Write(event, []byte{1, 0, 0, 0, 0, 0, 0, 0}))
		e.gap, e.lookedAt = 0, clock.Now()-int64(time.Second)
		e.wait(0, false)
		return e.direct
	}
	if runtime.GOMAXPROCS(1); direct() {
		t.Error("the loop keeps the only P")
	}
	runtime.GOMAXPROCS(2)
	eventually(t, "the loop waits directly", direct)
	var done atomic.Bool
	defer done.Store(true)
	for range 2 { // the runtime's count may miss one that is changing its P
		go func() {
			for !done.Load() {
				occupy(time.Millisecond)
			}
		}()
	}
	if slices.Equal([]bool{direct(), direct(), direct()}, []bool{true, true, true}) {
		t.Error("the loop keeps its P although the other is busy")
	}
}

// Its thread may have been the runtime's poller, for which only the scheduler finds a successor.
func TestEpoll_YieldsBeforeItWaitsDirectly(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that another goroutine runs only if this one yields
	e, event := must(newEpoll()), must(unix.Eventfd(0, unix.EFD_CLOEXEC))
	defer func() { _, _ = unix.Close(event), unix.Close(e.fd) }()
	must(0, e.add(event))
	var ran atomic.Bool
	go ran.Store(true)
	for range 20 { // the scheduler may choose this goroutine again
		must(unix.Write(event, []byte{1, 0, 0, 0, 0, 0, 0, 0}))
		e.direct, e.spare, e.gap, e.lookedAt = false, true, 0, clock.Now()+int64(time.Hour)
		e.wait(0, false)
	}
	if !ran.Load() {
		t.Error("the loop has not yielded")
	}
}

// Connections that have arrived at an idle loop become ready together. After the first read, each of the others gets
// a goroutine, although they are fewer than a group.
func TestLoop_SpreadsALongBatch(t *testing.T) {
	const n = 8
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	var reading atomic.Int32
	var overlapped atomic.Bool
	all := serveHooked(t, n, func(*served) {
		if reading.Add(1) > n/2 {
			overlapped.Store(true)
		}
		occupy(5 * batchTime)
		reading.Add(-1)
	})
	eventually(t, "a batch is spread", func() bool {
		eventLoop.mu.Lock() // which holds the loop up after a poll
		for _, s := range all {
			s.send(heartbeat)
		}
		eventLoop.mu.Unlock()
		for _, s := range all {
			s.settle(t)
			s.socket.mu.Lock()
			s.bannedUntil, s.timedUntil = 0, 0 // a ban would give it a goroutine too
			s.socket.mu.Unlock()
		}
		return overlapped.Load()
	})
}

// BenchmarkOverlap reports how many reads are under way at once, on average, while three quarters of the connections
// have input. It simulates a server with many cores: each read occupies a processor without using a core.
//
//	go test ./amqp/driver -run none -bench Overlap/./400 -cpu 2,8,32 -benchtime 10000x -count 5
//
// On two real cores, which limit the result with 32 processors, that command gave:
//
//	busy connections   2 processors     8    32
//	              64            1.8   7.2    13
//	           2,000            1.8   7.1    21
func BenchmarkOverlap(b *testing.B) {
	for _, connections := range []int{64, 2000} {
		for _, cost := range []time.Duration{100 * time.Microsecond, 400 * time.Microsecond} {
			b.Run(fmt.Sprintf("connections=%d/read=%v", connections, cost), func(b *testing.B) {
				var left atomic.Int64
				var reads sync.WaitGroup
				idle := make(chan *served, connections)
				sendNext := func() {
					if left.Add(-1) >= 0 {
						must((<-idle).peer.Write(heartbeat))
					}
				}
				for _, s := range serveHooked(b, connections, func(s *served) {
					occupy(cost)
					idle <- s
					sendNext()
					reads.Done()
				}) {
					idle <- s
				}
				left.Store(int64(b.N))
				reads.Add(b.N)
				b.ResetTimer()
				for range connections * 3 / 4 {
					sendNext()
				}
				reads.Wait()
				b.StopTimer()
				b.ReportMetric(float64(b.N)*float64(cost)/float64(b.Elapsed()), "overlap")
			})
		}
	}
}

// BenchmarkOtherSocket reports how long a socket of the runtime's poller waits for its reader, beside a loop that gets
// frequent events, and with the other Ps idle or busy.
func BenchmarkOtherSocket(b *testing.B) {
	for _, busy := range []bool{false, true} {
		b.Run(fmt.Sprint("busy=", busy), func(b *testing.B) {
			var done atomic.Bool
			var wg sync.WaitGroup
			defer wg.Wait()
			defer done.Store(true)
			for range runtime.GOMAXPROCS(0) - 2 { // besides the loop's, and that of the peers
				wg.Go(func() {
					for busy && !done.Load() {
						occupy(time.Millisecond)
					}
				})
			}
			l := must(net.Listen("tcp", "127.0.0.1:0"))
			there, here := must(net.Dial("tcp", l.Addr().String())), must(l.Accept())
			defer func() { _, _, _ = l.Close(), there.Close(), here.Close() }()
			arrived := make(chan time.Time, 1)
			wg.Go(func() {
				for one := make([]byte, 1); ; arrived <- time.Now() {
					if _, err := here.Read(one); err != nil {
						return
					}
				}
			})
			s := serve(b, false, transport.Config{}, openOnly{})
			beat := func() { s.send(heartbeat); occupy(200 * time.Microsecond) }
			var waits []time.Duration
			for i := range b.N {
				time.Sleep(2 * directWait)
				for range 1 + i%32 {
					beat()
				}
				began := time.Now()
				for must(there.Write([]byte{1})); len(arrived) == 0; {
					beat()
				}
				waits = append(waits, (<-arrived).Sub(began))
			}
			slices.Sort(waits)
			b.ReportMetric(float64(waits[b.N/2].Microseconds()), "p50-µs")
			b.ReportMetric(float64(waits[b.N*9/10].Microseconds()), "p90-µs")
		})
	}
}
