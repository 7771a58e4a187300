package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/buffers"
	"sluice/tests/harness"
	"sluice/tests/harness/slow"
	wire "sluice/tests/raw"
)

// A stack is one way to reach a router over real sockets.
type stack struct {
	*site
	scheme string
	tls    *tls.Config
}

func eachStack(t *testing.T, test func(*testing.T, stack)) {
	dir := t.TempDir()
	client := secrets(t, dir)
	client.ServerName = "127.0.0.1"
	conf := "sslProfile {\nname: p\ncertFile: " + dir + "/cert.pem\nprivateKeyFile: " + dir + "/key.pem\n}\n" +
		webListener + "sslProfile: p\n}\nlistener {\nhost: 127.0.0.1\nport: 0\nsslProfile: p\n}\n"
	for _, scheme := range []string{"amqp", "amqps", "ws", "wss"} {
		t.Run(scheme, func(t *testing.T) { test(t, stack{newSite(t, conf), scheme, client}) })
	}
}

func (s stack) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// dial returns the top and bottom layers of a new connection, and its WebSocket if it has one.
func (s stack) dial() (top net.Conn, tcp *net.TCPConn, ws *websocket.Conn) {
	address, web := s.amqp[0].String(), s.scheme[0] == 'w'
	if web {
		address = s.http[0]
	}
	top, err := net.Dial("tcp", address)
	s.check(err)
	tcp = top.(*net.TCPConn)
	s.t.Cleanup(func() { _ = tcp.Close() })
	s.check(tcp.SetReadBuffer(64 << 10))
	s.check(tcp.SetDeadline(time.Now().Add(time.Minute)))
	if s.scheme == "amqps" {
		top = tls.Client(tcp, s.tls)
	} else if web {
		via := &http.Transport{TLSClientConfig: s.tls, DialContext: func(context.Context, string, string) (net.Conn, error) { return tcp, nil }}
		ws, _, err = websocket.Dial(patience(s.t), s.scheme+"://"+address, &websocket.DialOptions{HTTPClient: &http.Client{Transport: via}})
		s.check(err)
		top = websocket.NetConn(context.Background(), ws, websocket.MessageBinary)
	}
	return top, tcp, ws
}

func (s stack) open() (*wire.Conn, *websocket.Conn) {
	top, tcp, ws := s.dial()
	c, err := wire.Client(top, wire.Options{Container: "c", MaxFrame: 16384, Window: 2048})
	s.check(err)
	s.t.Cleanup(func() { _ = tcp.Close(); c.Abort() })
	return c, ws
}

// Many senders share the writes to a receiver that pauses and pings.
//
//ci:cores
func TestSockets_FanInToSlowReader(t *testing.T) {
	slow.Bulk(t)
	eachStack(t, func(t *testing.T, s stack) {
		const senders, each = 8, 100
		message := func(n uint64) []byte {
			body := make([]byte, []uint64{8, 300, 300, 5000, 40_000}[n%5]+n)
			_, _ = wire.NewNoise(uint32(n)).Read(body)
			m := wire.Data(body)
			wire.Renumber(m, n)
			return m
		}
		var got []byte
		var next [senders]uint64
		c, ws := s.open()
		in, err := c.MustSession().Receiver("q", wire.ReceiverOptions{Credit: 1000, Frame: func(f *wire.Frame) {
			if got = append(got, f.Payload...); f.Last {
				n := wire.Number(got)
				if n >= senders*each || n%each != next[n/each] || !bytes.Equal(got, message(n)) {
					t.Errorf("message %d is damaged or out of order", n)
				}
				next[n/each%senders]++
				got = got[:0]
			}
		}})
		s.check(err)
		c.Pause()
		var wg sync.WaitGroup
		defer wg.Wait()
		for i := range uint64(senders) {
			from, _ := s.open()
			out, err := from.MustSession().Sender("q", wire.SenderOptions{})
			s.check(err)
			wg.Go(func() {
				var err error
				for n := 0; n < each && err == nil; n++ {
					if err = out.Send(message(i*each+uint64(n)), false); err == nil && n >= each/2 {
						err = out.WaitSettled(n + 1) // a write that nobody makes would stall this
					}
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		c.Resume()
		for n := each; n <= senders*each; n += each {
			s.check(in.WaitMessages(n))
			if ws != nil {
				s.check(ws.Ping(patience(t)))
			}
		}
	})
}

//ci:cores
func TestSockets_IdleConnectionsHoldNoBuffer(t *testing.T) {
	if harness.Portable {
		t.Skip("on the portable I/O path, reads block with a buffer")
	}
	eachStack(t, func(t *testing.T, s stack) {
		const n = 20
		before := buffers.Outstanding()
		for range n {
			c, _ := s.open()
			c.MustSession()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // before the sockets' deadline frees the buffers anyway
		defer cancel()
		for ; buffers.Outstanding()-before >= n/2; time.Sleep(time.Millisecond) {
			s.check(ctx.Err())
		}
	})
}

// A client that sends everything and half-closes still gets its answers.
//
//ci:cores
func TestSockets_HalfClose(t *testing.T) {
	eachStack(t, func(t *testing.T, s stack) {
		top, tcp, _ := s.dial()
		_, err := top.Write(amqptest.Wire([]byte("AMQP\x00\x01\x00\x00"), amqptest.Open("c"), &frames.Close{}))
		s.check(err)
		s.check(tcp.CloseWrite())
		if got, err := io.ReadAll(top); err != nil || !bytes.HasSuffix(got, amqptest.Wire(&frames.Close{})) {
			t.Errorf("read %q, %v", got, err)
		}
	})
}
