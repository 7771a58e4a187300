package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
)

// A scriptedConn is a connection to a service that says a fixed text. It records what the router sends.
type scriptedConn struct {
	net.Conn
	says   io.Reader
	heard  []byte
	closed int
}

func (c *scriptedConn) Read(b []byte) (int, error) { return c.says.Read(b) }

func (c *scriptedConn) Write(b []byte) (int, error) {
	c.heard = append(c.heard, b...)
	return len(b), nil
}

func (c *scriptedConn) Close() error {
	c.closed++
	return nil
}

const saslHeader, amqpHeader = "AMQP\x03\x01\x00\x00", "AMQP\x00\x01\x00\x00"

func saslFrame(f interface{ Append([]byte) []byte }) string {
	return string(frames.AppendFrame(nil, frames.TypeSASL, 0, f))
}

func amqpFrame(f interface{ Append([]byte) []byte }) string {
	return string(frames.AppendFrame(nil, frames.TypeAMQP, 0, f))
}

func offering(mechanisms ...amqp.Symbol) string {
	return saslHeader + saslFrame(&frames.SASLMechanisms{Mechanisms: mechanisms})
}

func visitFor(s *Service, d time.Duration) *Visit {
	return s.Visit(Visitor{Allows: func(name string) bool { return name != "GSSAPI" }, Otherwise: []string{"FALLBACK"}, Until: time.Now().Add(d)})
}

func TestService_RelaysALogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		properties, err := encoding.AppendAny(nil, encoding.Map{
			{Key: amqp.Symbol("authenticated-identity"), Value: "ann@corp"}, {Key: amqp.Symbol("groups"), Value: []amqp.Symbol{"a", "b"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		const heartbeat = "\x00\x00\x00\x08\x02\x01\x00\x00"
		conn := &scriptedConn{says: strings.NewReader(offering("SCRAM-SHA-1") + heartbeat + saslFrame(&frames.SASLChallenge{Challenge: []byte("well?")}) +
			saslFrame(&frames.SASLOutcome{AdditionalData: []byte("proof")}) + amqpHeader + amqpFrame(&frames.Open{ContainerID: "s", Properties: properties}))}
		s := NewService("s")
		s.Realm, s.Open.ContainerID, s.UseGroups = "corp", "router", true
		s.Dial = func(context.Context) (net.Conn, error) { return conn, nil }
		v := visitFor(s, time.Minute)
		m := &delegated{"SCRAM-SHA-1", v}

		// The caller reuses its buffers as soon as Start and Next return.
		buffer := []byte("n,,n=ann,r=1")
		step := m.Start(buffer, true)
		clear(buffer)
		if step = step.Pending(t.Context()); string(step.Challenge) != "well?" || v.Tried != "ann" {
			t.Fatalf("step %+v, tried %q", step, v.Tried)
		}
		buffer = []byte("answer")
		step = m.Next(buffer)
		clear(buffer)
		if diff := cmp.Diff(&sasl.Result{OK: true, User: "ann@corp", Data: []byte("proof")}, step.Pending(t.Context()).Done); diff != "" {
			t.Errorf("result (-want +got):\n%s", diff)
		}
		synctest.Wait()
		v.End()
		synctest.Wait()
		want := saslHeader + saslFrame(&frames.SASLInit{Mechanism: "SCRAM-SHA-1", Hostname: "corp", InitialResponse: []byte("n,,n=ann,r=1")}) +
			saslFrame(&frames.SASLResponse{Response: []byte("answer")}) + amqpHeader + amqpFrame(&frames.Open{ContainerID: "router"}) + amqpFrame(new(frames.Close))
		if string(conn.heard) != want {
			t.Errorf("the service heard\n%q, want\n%q", conn.heard, want)
		}
		if conn.closed != 1 || !slices.Equal(v.Granted.Groups, []string{"a", "b"}) || s.queue.failures(v.From) != 0 {
			t.Errorf("closed %d times, groups %q, %d failures", conn.closed, v.Granted.Groups, s.queue.failures(v.From))
		}
	})
}

// Only a refusal counts against the client's address. After a fault of the service, the client may try again.
func TestService_LoginsThatFail(t *testing.T) {
	plain, ok := offering("PLAIN"), saslFrame(new(frames.SASLOutcome))
	for _, c := range []struct{ says, want string }{
		{plain + saslFrame(&frames.SASLOutcome{Code: frames.SASLCodeAuth, AdditionalData: []byte("why")}), `refused with 1 "why", 1 failure`},
		{plain + saslFrame(&frames.SASLOutcome{Code: 2}), "reported an internal error (SASL outcome 2)"},
		{offering("ANONYMOUS"), "no longer offers PLAIN"},
		{amqpHeader, fmt.Sprintf("must offer a login (SASL), but answers with the protocol %v; check host, port and sslProfile in the authServicePlugin", frames.ProtoAMQP)},
		{saslHeader + ok, "broke the AMQP protocol: it must send the frame sasl-mechanisms, but sent sasl-outcome"},
		{plain + plain[len(saslHeader):], "broke the AMQP protocol: it must send the frame sasl-challenge or sasl-outcome, but sent sasl-mechanisms"},
		{plain + ok + amqpHeader + amqpFrame(new(frames.Close)), "broke the AMQP protocol: it must send the frame open, but sent close"},
		{plain, "closed the connection"},
		{plain + ok[:len(ok)-1], "closed the connection"},
		{plain + ok, "closed the connection"},
		{"", "cannot be reached any more: reset"},
	} {
		synctest.Test(t, func(t *testing.T) {
			conn := &scriptedConn{says: strings.NewReader(c.says)}
			if c.says == "" {
				conn.says = iotest.ErrReader(errors.New("reset"))
			}
			s := NewService("s")
			s.Dial = func(context.Context) (net.Conn, error) { return conn, nil }
			v := visitFor(s, time.Minute)
			defer v.End()
			step := (&delegated{"PLAIN", v}).Start([]byte("ignored"), false).Pending(t.Context())
			synctest.Wait()
			got, failures := strings.TrimPrefix(fmt.Sprint(step.Err), `the authentication service "s" `), s.queue.failures(v.From)
			if r := step.Done; r != nil && !r.OK {
				got = fmt.Sprintf("refused with %d %q, %d failure", r.Code, r.Data, failures)
			} else if !errors.Is(step.Err, sasl.ErrBusy) || errors.Is(step.Err, context.Canceled) || failures != 0 {
				t.Errorf("%s: %+v, %d failures", c.want, step, failures)
			}
			if got != c.want || conn.closed != 1 || bytes.Contains(conn.heard, []byte("ignored")) {
				t.Errorf("got %s\nwant %s\nclosed %d times, heard %q", got, c.want, conn.closed, conn.heard)
			}
		})
	}
}

func TestService_OffersAreRememberedForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var says string
		var conns []*scriptedConn
		s := NewService("s")
		s.Dial = func(context.Context) (net.Conn, error) {
			conns = append(conns, &scriptedConn{says: strings.NewReader(says)})
			return conns[len(conns)-1], nil
		}
		for _, c := range []struct {
			after      time.Duration
			says, want string
		}{
			{0, "", "[FALLBACK] after 500ms and 3 connections"},
			{0, offering("EXTERNAL", "SCRAM-SHA-1-PLUS", "GSSAPI", "SCRAM-SHA-1", "PLAIN"), "[SCRAM-SHA-1 PLAIN] after 0s and 1 connections"},
			{59 * time.Second, offering("ANONYMOUS"), "[SCRAM-SHA-1 PLAIN] after 0s and 0 connections"},
			{time.Second, offering("ANONYMOUS"), "[ANONYMOUS] after 0s and 1 connections"},
			{time.Minute, "", "[ANONYMOUS] after 0s and 1 connections"},
		} {
			time.Sleep(c.after)
			says, conns = c.says, nil
			v, start := visitFor(s, time.Second), time.Now()
			var names []string
			for _, m := range v.offer(t.Context()).Offer {
				names = append(names, m.Name())
			}
			if got := fmt.Sprintf("%v after %v and %d connections", names, time.Since(start), len(conns)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			v.End()
			synctest.Wait()
			if slices.ContainsFunc(conns, func(c *scriptedConn) bool { return c.closed != 1 }) {
				t.Errorf("%s: a connection was not closed exactly once", c.want)
			}
		}
	})
}

func TestService_LoginsThatWaitInVain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewService("s")
		s.queue = newQueue(1)
		s.Dial = func(context.Context) (net.Conn, error) {
			silent, _ := net.Pipe()
			return silent, nil
		}
		answers := make(chan string, 3)
		start := time.Now()
		login := func(d time.Duration) *Visit {
			v := visitFor(s, d)
			go func() {
				step := (&delegated{"PLAIN", v}).Start(nil, false).Pending(t.Context())
				answers <- fmt.Sprint(time.Since(start), " ", step.Err)
			}()
			synctest.Wait()
			return v
		}
		defer login(10 * time.Second).End()

		leaving := login(time.Minute)
		crowded := s.queue.crowded()
		if leaving.End(); !crowded || s.queue.crowded() {
			t.Error("a login must wait for its turn until it ends, and no longer")
		}
		<-answers

		displaced := login(time.Minute)
		defer displaced.End()
		s.queue.failed(displaced.From)
		s.queue.mu.Lock()
		s.queue.displace(&client{addr: Source("10.0.0.1:1")})
		s.queue.mu.Unlock()
		want := []string{`0s too many clients are logging in at the authentication service "s" at once`, `10s the authentication service "s" did not answer in time`}
		if diff := cmp.Diff(want, []string{<-answers, <-answers}); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

// Each check has a place of its own, or one client's token could let another client in.
func TestChecksDoNotShareAPlace(t *testing.T) {
	atDoor(t, func(d *door) {
		d.login("a1")
		checked := 0
		for range 3 {
			d.wg.Go(func() {
				if err := d.Check(context.Background(), Source("10.0.0.1:1"), func() (bool, bool) { checked++; return true, true }); err != nil {
					d.t.Error(err)
				}
			})
		}
		synctest.Wait()
		if d.answer(true); checked != 3 {
			d.t.Errorf("%d of 3 logins were checked", checked)
		}
	})
}

// Every fourth turn goes to the address whose last turn, or arrival, is longest ago.
func TestFourthTurnIsForTheLongestWait(t *testing.T) {
	atDoor(t, func(d *door) {
		for _, name := range []string{"z1", "a1", "a2", "a3", "a4", "b1", "b2", "b3", "b4"} {
			d.login(name)
		}
		d.answer(true, true, true, true, true, true, true, true)
		d.want("", "z1", "b1", "a1", "b2", "a2", "b3", "a3", "b4", "a4")
	})
}

func TestWhoIsDisplacedFromAFullQueue(t *testing.T) {
	atDoor(t, func(d *door) {
		d.login("w1")
		d.answer(false)
		for _, name := range []string{"z1", "a1", "a2", "a3", "a4", "b1", "b2", "c1", "c2", "w2"} {
			d.login(name)
		}
		for _, newcomer := range []string{"10.1.0.1:1", "10.1.0.2:1", "10.1.0.3:1"} {
			d.mu.Lock()
			d.displace(&client{addr: Source(newcomer)})
			d.mu.Unlock()
			synctest.Wait()
		}
		if want := []string{"w2", "a4", "a3"}; !slices.Equal(d.refused, want) {
			d.t.Errorf("refused: %q, want %q", d.refused, want)
		}
	})
}
