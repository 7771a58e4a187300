package transport_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// A linkCase is a link "x" on which the peer sends, in one of the states of an
// endpoint. The peer has given it the handle 0, where it has attached its end.
type linkCase struct {
	*end
	p *Peer
	s *transport.Session
	l *recorder
	e *transport.Endpoint
}

// deferring is a link that leaves the peer's detach unanswered.
type deferring struct{ *recorder }

func (deferring) DefersDetach() bool { return true }

// ways leads to each state.
var ways = map[string]func(*linkCase){
	"attach sent": func(c *linkCase) {
		c.l = c.attachTo(c.s, Receiving("x", 0, "a"))
		c.e = c.l.ep
	},
	"refused": func(c *linkCase) {
		c.l = c.attachTo(c.s, Receiving("x", 0, "a"))
		c.e = c.l.ep
		answer := Sending("x", 0, "a")
		answer.Source = nil
		c.p.Write(answer)
	},
	"attach received": func(c *linkCase) { c.p.Write(Sending("x", 0, "a")) },
	"attached": func(c *linkCase) {
		c.p.Write(Sending("x", 0, "a"))
		c.do(func(*transport.Conn) { c.e.Accept(c.l, Receiving("", 0, "a")) })
	},
	"detach received": func(c *linkCase) {
		c.p.Write(Sending("x", 0, "a"))
		c.do(func(*transport.Conn) { c.e.Accept(deferring{c.l}, Receiving("", 0, "a")) })
		c.p.Write(Detach(0, true))
	},
	"detach sent": func(c *linkCase) {
		c.p.Write(Sending("x", 0, "a"))
		c.do(func(*transport.Conn) { c.e.Refuse(amqp.Errorf(amqp.CondNotFound, "not here")) })
	},
}

// An outcome is the state that an event leads to, the frames that are sent and
// what the layer above is told.
type outcome struct{ state, sent, told string }

// outcome is what has happened since the last one.
func (c *linkCase) outcome() (o outcome) {
	var sent, told []string
	for _, f := range c.p.All("") {
		text := strings.Fields(f.Text)[1]
		if m := regexp.MustCompile(`condition=[a-z-]+(:[a-z-]+)+`).FindString(f.Text); m != "" {
			text += " " + m[strings.LastIndexByte(m, ':')+1:]
		}
		sent = append(sent, text)
	}
	c.do(func(*transport.Conn) {
		for _, e := range c.l.events {
			told = append(told, strings.Fields(e)[0])
		}
		c.l.events = nil
		o = outcome{c.e.State(), strings.Join(sent, ", "), strings.Join(told, ", ")}
	})
	return o
}

// This is the table at endpointState, with what is sent and told. What cannot
// happen is left out.
func TestStatesOfALink(t *testing.T) {
	for _, row := range []struct {
		event string
		do    func(*linkCase)
		want  map[string]outcome
	}{
		{"attach of the peer", func(c *linkCase) { c.p.Write(Sending("x", 0, "a")) }, map[string]outcome{
			"attach sent": {"attached", "", "answered"},
		}},
		{"attach of the peer without terminus", func(c *linkCase) {
			a := Sending("x", 0, "a")
			a.Source = nil
			c.p.Write(a)
		}, map[string]outcome{
			"attach sent": {"refused", "", ""},
		}},
		{"flow of the peer", func(c *linkCase) { c.p.Write(Echo(Flow(0, 0, 0))) }, map[string]outcome{
			"refused":         {"refused", "", ""},
			"attach received": {"attach received", "", ""},
			"attached":        {"attached", "flow", "flow"},
			"detach sent":     {"detach sent", "", ""},
		}},
		{"transfer of the peer", func(c *linkCase) { c.p.Write(With(Settled(0, 0), []byte("m"))) }, map[string]outcome{
			"refused":         {"refused", "", ""},
			"attach received": {"detach sent", "attach, detach transfer-limit-exceeded", "withdrawn"},
			"attached":        {"attached", "", "transfer"},
			"detach sent":     {"detach sent", "", ""},
		}},
		{"detach of the peer", func(c *linkCase) { c.p.Write(Detach(0, false)) }, map[string]outcome{
			"refused":         {"gone", "detach", "refused, gone"},
			"attach received": {"gone", "attach, detach", "withdrawn"},
			"attached":        {"gone", "detach", "detached, gone"},
			"detach sent":     {"gone", "", ""},
		}},
		{"another attach of the peer for the same link", func(c *linkCase) { c.p.Write(Sending("x", 1, "a")) }, map[string]outcome{
			"attach received": {"detach sent", "attach, detach stolen", "withdrawn"},
			"attached":        {"detach sent", "detach stolen", "detached, gone"},
			"detach received": {"gone", "detach", ""},
			"detach sent":     {"detach sent", "", ""},
		}},
		{"Accept", func(c *linkCase) {
			c.do(func(*transport.Conn) { c.e.Accept(c.l, Receiving("", 0, "a")) })
		}, map[string]outcome{
			"attach received": {"attached", "attach", ""},
			"detach sent":     {"detach sent", "", "gone"},
		}},
		{"Refuse", func(c *linkCase) {
			c.do(func(*transport.Conn) { c.e.Refuse(amqp.Errorf(amqp.CondNotFound, "not here")) })
		}, map[string]outcome{
			"attach received": {"detach sent", "attach, detach not-found", ""},
			"detach sent":     {"detach sent", "", ""},
		}},
		{"Detach", func(c *linkCase) { c.do(func(*transport.Conn) { c.e.Detach(true, nil) }) }, map[string]outcome{
			"attach sent": {"detach sent", "detach", "gone"},
			"refused":     {"detach sent", "detach", "gone"},
			"attached":    {"detach sent", "detach", "gone"},
			"detach sent": {"detach sent", "", ""},
		}},
		{"AnswerDetach", func(c *linkCase) {
			c.do(func(*transport.Conn) { c.e.AnswerDetach(amqp.Errorf(amqp.CondNotFound, "not here")) })
		}, map[string]outcome{
			"attached":        {"attached", "", ""},
			"detach received": {"gone", "detach not-found", ""},
		}},
		{"half a minute", func(c *linkCase) { time.Sleep(31 * time.Second) }, map[string]outcome{
			"attach sent":     {"attach sent", "", ""},
			"refused":         {"refused", "", ""},
			"attach received": {"detach sent", "attach, detach internal-error", "withdrawn"},
			"attached":        {"attached", "", ""},
			"detach sent":     {"detach sent", "", ""},
		}},
		{"end of the session", func(c *linkCase) { c.p.Write(&frames.End{}) }, map[string]outcome{
			"attach sent":     {"gone", "end", "refused, gone"},
			"refused":         {"gone", "end", "refused, gone"},
			"attach received": {"gone", "end", "withdrawn"},
			"attached":        {"gone", "end", "detached, gone"},
			"detach sent":     {"gone", "end", ""},
			"detach received": {"gone", "end", ""},
		}},
	} {
		for state, want := range row.want {
			t.Run(row.event+"/"+state, func(t *testing.T) {
				conversation(t, transport.Config{}, nil, func(h *end, p *Peer) {
					c := &linkCase{end: h, p: p, l: new(recorder)}
					h.attach = func(e *transport.Endpoint, a *frames.Attach) {
						if c.e == nil {
							c.e = e
							e.Withdrawn(func(transport.CloseCause) { c.l.note("withdrawn") })
						}
					}
					c.s = h.begin()
					answerBegin(p, 0, 0)
					ways[state](c)
					if got := c.outcome(); got.state != state {
						t.Fatalf("the link is in state %q", got.state)
					}
					row.do(c)
					if got := c.outcome(); got != want {
						t.Errorf("got  %q\nwant %q", got, want)
					}
				})
			})
		}
	}
}
