package routes

import (
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/address"
	"sluice/router/broker/relay"
)

// A testPeer is an open connection with one session and one unanswered attach. It has no socket and no goroutine.
type testPeer struct {
	transport.Owner
	conn     *transport.Conn
	endpoint *transport.Endpoint
}

func (*testPeer) Kick()                                            {}
func (*testPeer) Do(func(*transport.Conn))                         {} // its timers never run
func (*testPeer) Authenticated(*transport.Conn, string, string)    {}
func (*testPeer) Opened(*transport.Conn, *frames.Open) *amqp.Error { return nil }
func (*testPeer) Attached(transport.Link)                          {}
func (*testPeer) Closed(*transport.Conn, *transport.CloseCause)    {}
func (p *testPeer) Attach(e *transport.Endpoint, _ *frames.Attach) { p.endpoint = e }

// newPeer returns a peer that names its product in its open. Both ends offer the capabilities.
func newPeer(product string, capabilities ...amqp.Symbol) *testPeer {
	open := amqptest.Open("peer")
	open.OfferedCapabilities, open.Properties = capabilities, encodedMap("product", product)
	p := new(testPeer)
	p.conn = transport.NewConn(transport.Config{ChannelMax: 1, HandleMax: 1, SessionBytes: 1 << 20, OfferedCapabilities: capabilities}, p, p)
	data := amqptest.Wire(amqptest.Header(frames.ProtoAMQP), open, amqptest.Begin(), amqptest.Sending("link", 0, "q"))
	chunk := buffers.GetChunk(nil, len(data))
	defer chunk.Release(1)
	p.conn.Consume(chunk, 0, copy(chunk.Bytes(), data))
	return p
}

// transactedClient returns the Client of a peer whose session has a link to the coordinator at a destination.
func transactedClient(p *testPeer, at destination) *Client {
	coordinator := relay.Begin(relay.Request{Endpoint: p.endpoint, Attach: coordinatorLink(), To: at.hop()})
	return &Client{shared: []sharing{{from: p.endpoint.Session(), at: at, coordinators: []*relay.Relay{coordinator}}}}
}

func coordinatorLink() *frames.Attach {
	return &frames.Attach{Role: amqp.RoleSender, Target: messaging.TargetField{Coordinator: new(messaging.Coordinator)}}
}

func encodedMap(key amqp.Symbol, value any) []byte {
	b, err := encoding.AppendAny(nil, encoding.Map{{Key: key, Value: value}})
	if err != nil {
		panic(err)
	}
	return b
}

var (
	noLocalFilter  = encodedMap("no-local", encoding.Described{Descriptor: uint64(0x468C_00000003), Value: "NoLocalFilter{}"})
	selectorFilter = encodedMap("selector", encoding.Described{Descriptor: uint64(0x468C_00000004), Value: "a = 1"})
)

// addRoute adds a route with a pattern to the table.
func addRoute(t *testing.T, table *Table, pattern string, r Route) {
	t.Helper()
	var err error
	if r.Pattern, err = address.ParsePattern(pattern); err != nil {
		t.Fatal(err)
	}
	r.Text = pattern
	table.Add(&r)
}

// denyAll is a containers.Authorizer that refuses every address.
type denyAll struct{}

func (denyAll) MayServe(bool, address.Pattern) bool { return false }

func (denyAll) Authorize(bool, string) *amqp.Error {
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "denied by the policy")
}

// wantRefusal checks that the description of err contains want or, if want is empty, that err is nil.
func wantRefusal(t *testing.T, name string, err *amqp.Error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Description, want) {
		t.Errorf("%s: got refusal %v; want %q", name, err, want)
	}
}
