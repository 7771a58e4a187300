package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
)

// A busyService has a conversation with each login, and answers when it is told to.
type busyService struct {
	*Service
	logins chan *busyTalk // in the order in which they came
}

type busyTalk struct {
	*talk
	user string
}

func newBusyService(t *testing.T) *busyService {
	s := &busyService{NewService("s"), make(chan *busyTalk, 1000)}
	s.offers, s.told = []amqp.Symbol{"PLAIN"}, time.Now()
	s.Dial = func(context.Context) (net.Conn, error) {
		here, there := net.Pipe()
		go func() {
			c := &talk{Conn: there}
			header := frames.ProtocolHeader(frames.ProtoSASL)
			io.ReadFull(there, header[:])
			there.Write(header[:])
			c.write(frames.TypeSASL, &frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"PLAIN"}})
			var b [512]byte
			n, err := there.Read(b[:])
			if err != nil { // the login has ended meanwhile
				return
			}
			var init frames.SASLInit
			if _, err := init.Decode(b[frames.HeaderSize:n]); err != nil {
				t.Error(err)
			}
			s.logins <- &busyTalk{c, string(bytes.Split(init.InitialResponse, []byte{0})[1])}
		}()
		return here, nil
	}
	return s
}

// enter has a client log in, which hears the answer.
func (s *busyService) enter(t *testing.T, from, user string) <-chan sasl.Step {
	v := s.Visit(Visitor{From: netip.MustParseAddr(from), Allows: func(string) bool { return true }, Until: time.Now().Add(time.Minute)})
	t.Cleanup(v.End)
	answer := make(chan sasl.Step, 10)
	go func() {
		offer := v.offer(t.Context()).Offer
		answer <- offer[0].Start([]byte("\x00"+user+"\x00secret"), true).Pending(t.Context())
	}()
	synctest.Wait()
	return answer
}

// The service has so many logins at a time, and the next turn is for an address that has had fewer.
func TestService_Turns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBusyService(t)
		for range maxTalks + maxOfOne {
			s.enter(t, "10.0.0.1", "many")
		}
		if n := len(s.logins); n != maxTalks {
			t.Errorf("%d logins at a time", n)
		}
		select {
		case step := <-s.enter(t, "10.0.0.1", "many"):
			if !errors.Is(step.Err, sasl.ErrBusy) {
				t.Errorf("%+v", step)
			}
		default:
			t.Error("any number of logins of one address wait")
		}
		s.enter(t, "10.0.0.2", "other")
		first := <-s.logins
		first.write(frames.TypeSASL, &frames.SASLOutcome{Code: frames.SASLCodeAuth})
		synctest.Wait()
		var last *busyTalk
		for len(s.logins) > 0 {
			last = <-s.logins
		}
		if last.user != "other" {
			t.Errorf("the turn is that of %s", last.user)
		}
	})
}

// A client that does not answer gives its turn up when others wait, and only then.
func TestService_SilentClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBusyService(t)
		s.queue = newQueue(1)
		s.enter(t, "10.0.0.1", "silent")
		silent := <-s.logins
		silent.write(frames.TypeSASL, &frames.SASLChallenge{Challenge: []byte("well?")})
		time.Sleep(10*patience + patience/2)
		s.enter(t, "10.0.0.2", "other")
		if len(s.logins) > 0 {
			t.Error("there are two at a time")
		}
		time.Sleep(patience)
		synctest.Wait()
		if len(s.logins) != 1 {
			t.Error("the other one still waits")
		}
	})
}

// Services say in several forms who a user is. What cannot be read allows nothing.
func TestGranted(t *testing.T) {
	user := func(identity any) encoding.Map {
		return encoding.Map{{Key: amqp.Symbol("authenticated-identity"), Value: identity}}
	}
	for _, test := range []struct {
		properties any
		want       string
	}{
		{nil, " [] true"},
		{"text", " [] true"},
		{user("a"), "a [] true"},
		{user(encoding.Map{{Key: "preferred_username", Value: "a"}, {Key: "sub", Value: "b"}}), "b [] true"},
		{user(encoding.Map{{Key: "preferred_username", Value: "a"}}), "a [] true"},
		{user(int32(1)), " [] true"},
		{encoding.Map{{Key: "groups", Value: []any{"a", int32(1), "b"}}}, " [a b] true"},
		{encoding.Map{{Key: "address-authz", Value: encoding.Map{{Key: "q", Value: "send"}}}}, " [] true"},
		{encoding.Map{{Key: "address-authz", Value: encoding.Map{{Key: "q", Value: []any{"recv"}}}}}, " [] false"},
		{encoding.Map{{Key: "address-authz", Value: nil}}, " [] false"},
	} {
		properties, err := encoding.AppendAny(nil, test.properties)
		if err != nil {
			t.Fatal(err)
		}
		g := granted(properties)
		if got := fmt.Sprintln(g.User, g.Groups, g.Addresses == nil || g.Addresses.Targets.MaySend("q", "")); got != test.want+"\n" {
			t.Errorf("%v: got %s, want %s", test.properties, got, test.want)
		}
	}
}

// said is a connection to a service that has said all that it will.
type said struct {
	net.Conn
	*bytes.Reader
}

func (s said) Read(b []byte) (int, error)  { return s.Reader.Read(b) }
func (s said) Write(b []byte) (int, error) { return len(b), nil }
func (s said) Close() error                { return nil }

// Whatever a service says, a login ends with one answer, and only an outcome that is ok lets the client in.
func FuzzTalk(f *testing.F) {
	header := func(id frames.ProtoID) []byte { h := frames.ProtocolHeader(id); return h[:] }
	frame := func(f interface{ Append([]byte) []byte }) []byte {
		return frames.AppendFrame(nil, frames.TypeSASL, 0, f)
	}
	begins := slices.Concat(header(frames.ProtoSASL), frame(&frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"PLAIN"}}))
	properties, _ := encoding.AppendAny(nil, encoding.Map{
		{Key: amqp.Symbol("authenticated-identity"), Value: "alice"}, {Key: amqp.Symbol("address-authz"), Value: encoding.Map{{Key: "q", Value: []any{"send"}}}},
	})
	opens := slices.Concat(header(frames.ProtoAMQP), frames.AppendFrame(nil, frames.TypeAMQP, 0, &frames.Open{ContainerID: "s", Properties: properties}))
	f.Add(slices.Concat(begins, frame(&frames.SASLChallenge{Challenge: []byte("well?")}), frame(&frames.SASLOutcome{}), opens))
	f.Add(slices.Concat(begins, frame(&frames.SASLOutcome{Code: frames.SASLCodeAuth})))
	f.Add(begins)
	f.Fuzz(func(t *testing.T, b []byte) {
		s := NewService("s")
		s.Dial = func(context.Context) (net.Conn, error) { return said{Reader: bytes.NewReader(b)}, nil }
		v := s.Visit(Visitor{Until: time.Now().Add(time.Minute)})
		defer v.End()
		answers := make(chan sasl.Step)
		go func() {
			for {
				step := <-v.steps
				if step.Challenge == nil {
					answers <- step
					return
				}
				v.responses <- []byte("response")
			}
		}()
		right, _ := v.talk(&frames.SASLInit{Mechanism: "PLAIN"})
		answer := <-answers
		if in := answer.Done != nil && answer.Done.OK; in != right || len(v.steps) > 0 {
			t.Fatalf("right: %v, and the answer is %+v", right, answer)
		}
		if right && !bytes.Contains(b, header(frames.ProtoAMQP)) {
			t.Fatal("the client is let in by a service that has not opened the connection")
		}
	})
}

// The groups that a service names count only with useGroups.
func TestService_UseGroups(t *testing.T) {
	properties, err := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("groups"), Value: []any{"staff"}}})
	if err != nil {
		t.Fatal(err)
	}
	first, second := frames.ProtocolHeader(frames.ProtoSASL), frames.ProtocolHeader(frames.ProtoAMQP)
	says := slices.Concat(first[:], frames.AppendFrame(nil, frames.TypeSASL, 0, &frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"PLAIN"}}),
		frames.AppendFrame(nil, frames.TypeSASL, 0, &frames.SASLOutcome{}), second[:],
		frames.AppendFrame(nil, frames.TypeAMQP, 0, &frames.Open{ContainerID: "s", Properties: properties}))
	for use, want := range map[bool]int{false: 0, true: 1} {
		s := NewService("s")
		s.UseGroups = use
		s.Dial = func(context.Context) (net.Conn, error) { return said{Reader: bytes.NewReader(says)}, nil }
		v := s.Visit(Visitor{Until: time.Now().Add(time.Minute)})
		defer v.End()
		if right, _ := v.talk(&frames.SASLInit{Mechanism: "PLAIN"}); !right || len(v.Granted.Groups) != want {
			t.Errorf("useGroups: %v: %v, groups %q", use, right, v.Granted.Groups)
		}
	}
}
