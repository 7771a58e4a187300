package transport_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

func TestEarlyAnswerOnlyIfPredictable(t *testing.T) {
	for name, c := range map[string]struct {
		change         func(*frames.Attach)
		early, sharing bool
	}{
		"plain":                   {func(*frames.Attach) {}, true, false},
		"shared":                  {func(a *frames.Attach) { a.Source.Capabilities = []amqp.Symbol{"shared"} }, true, true},
		"no target":               {func(a *frames.Attach) { a.Target.Target = nil }, true, false},
		"sender without source":   {func(a *frames.Attach) { *a = *amqptest.Sending("x", 0, "a"); a.Source = nil }, true, false},
		"receiver without source": {func(a *frames.Attach) { a.Source = nil }, false, false},
		"dynamic source":          {func(a *frames.Attach) { a.Source.Dynamic = true }, false, false},
		"dynamic target":          {func(a *frames.Attach) { *a = *amqptest.Sending("x", 0, ""); a.Target.Target.Dynamic = true }, false, false},
	} {
		open := amqptest.Open("peer")
		open.DesiredCapabilities = []amqp.Symbol{"sole-connection-for-container"}
		conversation(t, transport.Config{}, open, func(h *end, p *amqptest.Peer) {
			var e *transport.Endpoint
			h.attach = func(asked *transport.Endpoint, _ *frames.Attach) { e = asked; e.AnswerEarly() }
			p.BeginSession(0, amqptest.Begin())
			a := amqptest.Receiving("x", 0, "a")
			c.change(a)
			p.Write(a)
			if c.early {
				var reply frames.Attach
				p.Want(name, "attach").Decode(&reply)
				if slices.Contains(reply.OfferedCapabilities, "SHARED-SUBS") != c.sharing {
					t.Errorf("%s: offers %v", name, reply.OfferedCapabilities)
				}
			}
			h.do(func(*transport.Conn) {
				if e.AnswerEarly(); e.AnsweredEarly() != c.early {
					t.Errorf("%s: answered early is %t", name, !c.early)
				}
			})
			p.WantIdle(name)
		})
	}
}

func TestSessionWithDispatchEndsAfterTheLastDetach(t *testing.T) {
	properties, err := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "qpid-dispatch-router"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, then := range []string{"answer", "silence", "new link"} {
		open := amqptest.Open("peer")
		open.Properties = properties
		conversation(t, transport.Config{}, open, func(h *end, p *amqptest.Peer) {
			var s *transport.Session
			h.attach = func(e *transport.Endpoint, a *frames.Attach) {
				s = e.Session()
				e.Accept(new(recorder), &frames.Attach{Source: a.Source, Target: a.Target})
			}
			p.BeginSession(0, amqptest.Begin())
			p.Attach(amqptest.Sending("x", 0, "a"))
			p.Attach(amqptest.Sending("y", 1, "a"))
			h.do(func(*transport.Conn) {
				s.Links(func(l transport.Link) {
					if r, ok := l.(*recorder); ok {
						r.ep.Detach(true, nil)
					}
				})
				s.End(nil)
				s.End(nil)
			})
			p.Want(then, "detach")
			p.Want(then, "detach")
			p.Write(amqptest.Detach(0, true))
			time.Sleep(9 * time.Minute)
			p.WantIdle("an answer is due")
			switch then {
			case "answer":
				p.Write(amqptest.Detach(1, true))
			case "silence":
				time.Sleep(time.Minute + time.Second)
			default:
				p.Attach(amqptest.Sending("z", 2, "a"))
				p.Write(amqptest.Detach(1, true))
				p.WantIdle("the session is in use again")
				return
			}
			p.Want(then, "end")
		})
	}
}

func TestAnswerToABeginThatIsNotDue(t *testing.T) {
	for _, ended := range []bool{false, true} {
		conversation(t, transport.Config{}, nil, func(_ *end, p *amqptest.Peer) {
			p.BeginSession(0, amqptest.Begin())
			p.BeginSession(1, amqptest.Begin())
			if ended {
				p.Write(&frames.End{})
				p.Want("the session ends", "end")
			}
			p.Write(amqptest.On(2, beginFor(0)))
			p.Want("no begin awaits an answer", "close ~amqp:not-allowed")
		})
	}
}

func TestClientGetsAnotherProtocolHeader(t *testing.T) {
	for id, want := range map[frames.ProtoID]string{frames.ProtoTLS: "requires TLS", frames.ProtoSASL: "the fault is in the peer"} {
		connected(t, transport.Config{Client: true}, func(h *end, p *amqptest.Peer) {
			p.Write(amqptest.Header(id))
			time.Sleep(time.Minute)
			h.do(func(*transport.Conn) {
				if h.cause == nil || !h.cause.Remote || !strings.Contains(h.cause.Err.Description, want) {
					t.Errorf("%v: the cause is %+v", id, h.cause)
				}
			})
		})
	}
}
