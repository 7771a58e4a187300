package driver

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// slowConn reads and writes 100 bytes at a time, with a pause before each.
type slowConn struct {
	net.Conn
	pause time.Duration
}

func (c *slowConn) Read(b []byte) (int, error) {
	time.Sleep(c.pause)
	return c.Conn.Read(b[:min(len(b), 100)])
}

func (c *slowConn) Write(b []byte) (n int, err error) {
	for m := 0; n < len(b) && err == nil; n += m {
		time.Sleep(c.pause)
		m, err = c.Conn.Write(b[n:min(len(b), n+100)])
	}
	return n, err
}

// overSlowLink runs f with and without TLS. Queue is the socket below local.
func overSlowLink(t *testing.T, pause time.Duration, f func(t *testing.T, local, remote net.Conn, queue *amqptest.End)) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cfg := &tls.Config{
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		InsecureSkipVerify: true, DynamicRecordSizingDisabled: true,
	}
	for _, name := range []string{"plain", "tls"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := amqptest.NewPipe(1 << 20)
				a.SimulateSendQueue()
				slow := &slowConn{Conn: b}
				var local, remote net.Conn = a, slow
				if name == "tls" {
					server, client := tls.Server(WrapSocket(a), cfg), tls.Client(slow, cfg)
					go func() { _ = server.Handshake() }()
					if err := client.Handshake(); err != nil {
						t.Fatal(err)
					}
					synctest.Wait() // for the server's side of the handshake
					local, remote = server, client
				}
				slow.pause = pause
				f(t, local, remote, a)
				_, _ = a.Close(), b.Close()
				time.Sleep(time.Minute)
			})
		})
	}
}

type openOnly struct{ transport.Handler }

func (openOnly) Authenticated(*transport.Conn, string, string)    {}
func (openOnly) Opened(*transport.Conn, *frames.Open) *amqp.Error { return nil }
func (openOnly) Closed(*transport.Conn, *transport.CloseCause)    {}

func TestPartialFrameIsActivity(t *testing.T) {
	overSlowLink(t, time.Second, func(t *testing.T, local, remote net.Conn, _ *amqptest.End) {
		d := New(local, nil, Options{}, transport.Config{MaxFrameSize: 4096, IdleTimeout: 3 * time.Second}, openOnly{})
		go func() { _ = d.Run() }()
		open := frames.AppendFrame(amqptest.Header(frames.ProtoAMQP), frames.TypeAMQP, 0, amqptest.Open("peer"))
		heartbeat := make([]byte, 1000) // all extended header
		binary.BigEndian.PutUint32(heartbeat, 1000)
		heartbeat[4] = 1000 / 4
		_, _ = remote.Write(open)
		_, _ = remote.Write(heartbeat)
		synctest.Wait()
		if got, want := d.BytesIn.Load(), len(open)+len(heartbeat); got != uint64(want) {
			t.Errorf("counted %d bytes, want %d", got, want)
		}
		for _, want := range []bool{true, false} {
			d.Do(func(c *transport.Conn) {
				if c.Opened() != want {
					t.Errorf("%v after the last byte: open is %v", time.Since(d.LastRead()), !want)
				}
			})
			time.Sleep(4 * time.Second)
		}
	})
}

func writeBurst(w wire) error {
	rest, err := w.tryWrite([][]byte{make([]byte, minBurst)})
	if err != nil || rest == nil {
		return err
	}
	return w.write(rest)
}

func TestSendQueueStaysShort(t *testing.T) {
	overSlowLink(t, 3*time.Millisecond, func(t *testing.T, local, remote net.Conn, queue *amqptest.End) {
		go func() { _, _ = io.Copy(io.Discard, remote) }()
		w := New(local, nil, Options{}, transport.Config{}, nil).wire
		for range 20 {
			err := writeBurst(w)
			if burst, throttled := w.limits(); err != nil || burst != minBurst || !throttled || queue.Unread() > minBurst {
				t.Errorf("burst %d, throttled %v, %d bytes unsent, error %v", burst, throttled, queue.Unread(), err)
			}
		}
	})
}

func TestCloseInterruptsPacedWrite(t *testing.T) {
	overSlowLink(t, 0, func(t *testing.T, local, _ net.Conn, _ *amqptest.End) {
		w, done, start := New(local, nil, Options{}, transport.Config{}, nil).wire, make(chan error), time.Now()
		go func() { done <- writeBurst(w) }()
		synctest.Wait()
		w.abort()
		err := <-done
		if time.Since(start) > 0 {
			t.Errorf("the write ended after %v with %v", time.Since(start), err)
		}
	})
}

// timedQueue takes a fixed time to drain.
type timedQueue struct{ wait time.Duration }

func (*timedQueue) SetLowWater(int) bool { return true }
func (*timedQueue) Drained() bool        { return false }
func (q *timedQueue) AwaitDrained()      { time.Sleep(q.wait) }

func TestBurstFollowsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := new(timedQueue)
		p := newPacer(q)
		for _, rate := range []int{32e3, 1e9, 1e6, 12e6, 32e3} { // bytes per second
			for range 12 {
				q.wait = time.Duration(p.burst) * time.Second / time.Duration(rate)
				if !p.wrote(p.burst, 0) {
					p.await()
				}
			}
			want := min(max(rate/50, minBurst), maxBurst)
			if p.burst < want/2 || p.burst > 2*want || p.throttled != (want < fastBurst) {
				t.Errorf("%d B/s: burst %d, want about %d; throttled %v", rate, p.burst, want, p.throttled)
			}
		}
	})
}
