//go:build !portable

package driver

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// patience ends a test that would hang.
const patience = time.Minute

// socketPair returns a socket of Poll and its peer.
func socketPair(t testing.TB) (here *polled, there *net.TCPConn) {
	t.Helper()
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer func() { _ = l.Close() }()
	there, here = must(net.Dial("tcp", l.Addr().String())).(*net.TCPConn), Poll(must(l.Accept())).(*polled)
	_ = there.SetDeadline(time.Now().Add(patience))
	t.Cleanup(func() { _, _ = there.Close(), here.Close() })
	return here, there
}

func eventually(t testing.TB, what string, f func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !f(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not in %v: %s", patience, what)
		}
	}
}

// A served is a Driver on a socket of Poll, with a peer that has sent its open.
type served struct {
	*Driver
	socket *polled
	tcp    *net.TCPConn
	peer   net.Conn
	sent   uint64
	ended  chan error
}

var heartbeat = []byte{0, 0, 0, 8, 2, 0, 0, 0}

func serve(t testing.TB, secure bool, cfg transport.Config, h transport.Handler) *served {
	t.Helper()
	s := &served{ended: make(chan error, 1)}
	s.socket, s.tcp = socketPair(t)
	var local net.Conn = s.socket
	if s.peer = s.tcp; secure {
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		cert := must(x509.CreateCertificate(rand.NewChaCha8([32]byte{}), &x509.Certificate{}, &x509.Certificate{}, key.Public(), key))
		server := tls.Server(WrapSocket(local), &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}})
		client := tls.Client(s.tcp, &tls.Config{InsecureSkipVerify: true})
		var wg sync.WaitGroup
		wg.Go(func() { must(0, client.Handshake()) })
		must(0, server.Handshake())
		wg.Wait()
		local, s.peer = server, client
	}
	cfg.MaxFrameSize = 1 << 16
	s.Driver = New(local, nil, Options{HandshakeTimeout: patience}, cfg, h)
	s.Serve(func(err error) { s.ended <- err })
	t.Cleanup(func() {
		s.Abort()
		_ = s.result(t)
	})
	s.send(frames.AppendFrame(amqptest.Header(frames.ProtoAMQP), frames.TypeAMQP, 0, amqptest.Open("peer")))
	return s
}

func (s *served) send(b []byte) { s.sent += uint64(must(s.peer.Write(b))) }

// settle waits until all that was sent has been handled, and the Driver is parked.
func (s *served) settle(t testing.TB) {
	t.Helper()
	eventually(t, "the Driver handles its input and parks", func() bool {
		s.socket.mu.Lock()
		defer s.socket.mu.Unlock()
		return s.socket.parked != nil && s.BytesIn.Load() == s.sent
	})
}

func (s *served) result(t testing.TB) error {
	t.Helper()
	select {
	case err := <-s.ended:
		s.ended <- err
		return err
	case <-time.After(patience):
		t.Fatal("the connection has not ended")
		return nil
	}
}

func plainAndTLS(t *testing.T, f func(t *testing.T, secure bool)) {
	t.Helper()
	t.Run("plain", func(t *testing.T) { f(t, false) })
	t.Run("tls", func(t *testing.T) { f(t, true) })
}

func TestLoop_IdleConnectionHasNoGoroutineOrBuffer(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, secure bool) {
		const connections = 50
		before := runtime.NumGoroutine()
		for range connections {
			s := serve(t, secure, transport.Config{}, openOnly{})
			s.settle(t)
			eventually(t, "the buffers are released", func() bool { return s.holder.Held() < minRead })
		}
		eventually(t, "the goroutines end", func() bool { return runtime.NumGoroutine() < before+connections/2 })
	})
}

// No event is lost, however the bytes are cut and whoever reads them.
func TestLoop_EveryByteIsRead(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, secure bool) {
		var all []*served
		var wg sync.WaitGroup
		for i := range 3 * readGroup {
			s, random := serve(t, secure, transport.Config{}, openOnly{}), rand.New(rand.NewPCG(1, uint64(i)))
			all = append(all, s)
			wg.Go(func() {
				for rest := bytes.Repeat(heartbeat, 8<<10); len(rest) > 0; runtime.Gosched() {
					n := min(1+random.IntN(1<<random.IntN(16)), len(rest))
					s.send(rest[:n])
					rest = rest[n:]
				}
			})
		}
		wg.Wait()
		for _, s := range all {
			s.settle(t)
		}
	})
}

func TestLoop_ParkedConnectionEnds(t *testing.T) {
	for name, end := range map[string]func(*served){
		"end of stream":            func(s *served) { _ = s.tcp.CloseWrite() },
		"end of stream after data": func(s *served) { s.send(heartbeat); _ = s.tcp.CloseWrite() },
		"reset":                    func(s *served) { _, _ = s.tcp.SetLinger(0), s.tcp.Close() },
		"socket closed":            func(s *served) { _ = s.socket.Close() },
		"deadline":                 func(s *served) { _ = s.socket.SetReadDeadline(time.Now().Add(time.Millisecond)) },
		"abort":                    func(s *served) { s.Abort() },
		"hang-up":                  func(s *served) { s.HangUp(amqp.Errorf(amqp.CondConnectionForced, "bye")); _ = s.tcp.CloseWrite() },
	} {
		t.Run(name, func(t *testing.T) {
			plainAndTLS(t, func(t *testing.T, secure bool) {
				for range 10 {
					s := serve(t, secure, transport.Config{}, openOnly{})
					s.settle(t)
					end(s)
					_ = s.result(t)
					if _, err := io.Copy(io.Discard, s.tcp); errors.Is(err, os.ErrDeadlineExceeded) {
						t.Fatal("the socket stays open")
					}
				}
			})
		})
	}
}

// A handler that blocks holds up neither the sockets of its batch nor later ones.
func TestLoop_StuckStepIsLeftBehind(t *testing.T) {
	var others []*served
	for range 4 {
		others = append(others, serve(t, false, transport.Config{}, openOnly{}))
	}
	h := &blocking{proceed: make(chan struct{})}
	stuck := serve(t, false, transport.Config{}, h)
	defer close(h.proceed)
	stuck.settle(t)
	time.Sleep(banFactor * longTurn) // in case the open was slow
	stuck.send(frames.AppendFrame(nil, frames.TypeAMQP, 0, &frames.Close{}))
	eventually(t, "the handler is called", h.entered.Load)
	for _, s := range others {
		s.send(heartbeat)
		s.settle(t)
	}
}

// The same holds for the part of a batch that a loop has offloaded.
func TestLoop_StuckStepInAnOffloadedBatch(t *testing.T) {
	h := &blocking{proceed: make(chan struct{})}
	stuck, other := serve(t, false, transport.Config{}, h), serve(t, false, transport.Config{}, openOnly{})
	defer close(h.proceed)
	var b batch
	for s, frame := range map[*served][]byte{stuck: frames.AppendFrame(nil, frames.TypeAMQP, 0, &frames.Close{}), other: heartbeat} {
		s.settle(t)
		s.socket.notify(syscall.EPOLLIN) // the test takes the place of the loop
		s.bannedUntil = 0
		s.send(frame)
	}
	b.reads = []*Driver{stuck.Driver, other.Driver}
	b.offload(readGroup, 1)
	eventually(t, "the handler is called", h.entered.Load)
	other.settle(t)
}

// Records without data end a read that may not wait, however many follow.
func TestLoop_ControlRecordsEndATurn(t *testing.T) {
	p := newTLSPair(t)
	must(p.client.NetConn().Write(p.record("x\x17")))
	must(0, p.read(&p.in, true))
	below := &endless{wire: p.wire, record: func() []byte { return p.record("\x17") }}
	if p.wire = below; !errors.Is(p.read(&p.in, false), errNoInput) || below.reads != 1 {
		t.Errorf("one turn took %d reads", below.reads)
	}
}

type endless struct {
	wire
	record func() []byte
	reads  int
}

func (w *endless) read(in *input, _ bool) error {
	w.reads++
	in.room(0)
	in.filled(copy(in.free(), w.record()))
	return nil
}

type blocking struct {
	openOnly
	entered atomic.Bool
	proceed chan struct{}
}

func (h *blocking) Closed(*transport.Conn, *transport.CloseCause) {
	h.entered.Store(true)
	<-h.proceed
}

func TestPolled_CarriesAStreamBothWays(t *testing.T) {
	here, there := socketPair(t)
	want := make([]byte, 16<<20) // more than the kernel buffers
	must(rand.NewChaCha8([32]byte{}).Read(want))
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		must(io.Copy(there, struct{ io.Reader }{there}))
		must(0, there.CloseWrite())
	})
	wg.Go(func() {
		must(here.Write(want))
		must(0, here.CloseWrite())
	})
	if got, err := io.ReadAll(here); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes came back: %v", len(got), len(want), err)
	}
}

func TestPolled_DeadlinesAndCloseEndCalls(t *testing.T) {
	here, there := socketPair(t)
	calls := map[string]func() error{
		"read":  func() error { _, err := here.Read(make([]byte, 1)); return err },
		"write": func() error { _, err := here.Write(make([]byte, 32<<20)); return err },
	}
	expect := func(want error, cause func()) {
		t.Helper()
		var wg sync.WaitGroup
		for name, call := range calls {
			wg.Go(func() {
				if err := call(); !errors.Is(err, want) {
					t.Errorf("%s: %v, want %v", name, err, want)
				}
			})
		}
		cause()
		wg.Wait()
	}
	expect(os.ErrDeadlineExceeded, func() { must(0, here.SetDeadline(time.Now().Add(10*time.Millisecond))) })
	expect(os.ErrDeadlineExceeded, func() {}) // it stays expired
	must(0, here.SetDeadline(time.Time{}))
	must(there.Write([]byte{1}))
	must(0, calls["read"]())
	expect(net.ErrClosed, func() {
		time.Sleep(10 * time.Millisecond)
		must(0, here.Close())
	})
	if err := here.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the second Close: %v", err)
	}
}

// The time in which the process did not run or read is not the peer's silence.
func TestIdleTimeout_AfterPause(t *testing.T) {
	const idle = time.Hour
	plainAndTLS(t, func(t *testing.T, secure bool) {
		s := serve(t, secure, transport.Config{IdleTimeout: idle}, openOnly{})
		closes := func(late time.Duration) (closed bool) {
			s.Do(func(c *transport.Conn) {
				s.check(s.idleDeadline(idle).Add(late))
				closed = !c.Opened()
			})
			return closed
		}
		s.settle(t)
		if closes(time.Second) {
			t.Fatal("a late timer closes the connection")
		}
		s.socket.notify(syscall.EPOLLIN) // the test takes the place of the loop
		s.send(heartbeat)
		eventually(t, "the heartbeat arrives", s.wire.readable)
		closed := closes(0)
		go s.readLoop()
		if closed {
			t.Fatal("the connection is closed with a heartbeat in its socket")
		}
		s.settle(t)
		if !closes(0) {
			t.Error("a silent peer stays")
		}
	})
}
