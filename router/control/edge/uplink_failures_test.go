package edge

import (
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/peer/uplink"
)

// noSocket is the handler and the owner of a connection that has no socket.
type noSocket struct{ transport.Owner }

func (noSocket) Kick()                                            {}
func (noSocket) Authenticated(*transport.Conn, string, string)    {}
func (noSocket) Opened(*transport.Conn, *frames.Open) *amqp.Error { return nil }
func (noSocket) Attach(*transport.Endpoint, *frames.Attach)       {}
func (noSocket) Attached(transport.Link)                          {}
func (noSocket) Closed(*transport.Conn, *transport.CloseCause)    {}

// The uplink allows only one session, which is too few for its links.
func TestAgent_ActionsThatFailAtTheUplink(t *testing.T) {
	const malformed = "??key"
	a, log := newAgent("M0a", malformed)
	u := &uplink.Uplink{Shared: a.shared, ID: 1, Conn: transport.NewConn(transport.Config{}, noSocket{}, noSocket{})}
	data := amqptest.Wire(amqptest.Header(frames.ProtoAMQP), amqptest.Open("B"))
	chunk := buffers.GetChunk(nil, len(data))
	defer chunk.Release(1)
	u.Conn.Consume(chunk, 0, copy(chunk.Bytes(), data))

	e, now := a.engine, a.engine.now
	a.actOn(now, u, Activate{1})
	equal(t, "the connection is closing", u.Conn.Closing(), true)
	a.actOn(now, u, Add{1, consumer(malformed)})
	equal(t, "log", strings.Split(strings.TrimSpace(log.String()), "\n"), []string{
		`{"level":"info","conn":"C1","interior":"B","message":"edge: this router is connected to an interior router"}`,
		`{"level":"warn","error":"\"??key\" is not the key of an address","conn":"C1","address":"key",` +
			`"message":"edge: this router cannot open a link to the interior router"}`,
	})

	e.Step(now, Answered{1, consumer("M0a")})
	e.Step(now, Local{Proxy: consumer("M0a")})
	after := func(d time.Duration) (actions []Action) {
		now = now.Add(d)
		e.Tick(now)
		for _, o := range e.Ready() {
			if _, beat := o.(Beat); !beat {
				actions = append(actions, o)
			}
		}
		return actions
	}
	equal(t, "at once", after(0), []Action{Remove{1, consumer("M0a")}})
	a.actOn(now, u, Remove{1, consumer("M0a")})
	equal(t, "the removal is repeated", after(900*time.Millisecond), []Action{Remove{1, consumer("M0a")}})
	equal(t, "the addition is repeated", after(100*time.Millisecond), []Action{Add{1, consumer(malformed)}})
}
