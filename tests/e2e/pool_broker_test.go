package e2e

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/sasl"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A limitedBroker serves a connector, and takes sending links. Like RabbitMQ, it ends the session of a
// link to a missing queue.
type limitedBroker struct {
	sessions    int           // per connection
	links       int           // per session; 0 for two
	connections int           // 0 for no limit
	delay       time.Duration // before it serves a connection other than the first
	sole        bool          // it takes each container-id once, as ActiveMQ Classic does

	attach func(*transport.Endpoint, *frames.Attach) // if not nil, answers in its place

	redirects atomic.Int32 // how many of the next connections it redirects
	down      atomic.Bool  // it takes no new connection

	ids      sync.Map
	mu       sync.Mutex
	conns    []*driver.Driver
	messages []links.ControlMessage
}

func (b *limitedBroker) connect(r *bubble.Router, perClient bool) {
	r.Serve(config.Connector{Name: "b", Role: config.RoleRouteContainer, ConnectionPerClient: perClient}, b.serve)
	time.Sleep(5 * time.Second) // for the routes to spread
}

func (b *limitedBroker) serve(c net.Conn) {
	b.mu.Lock()
	n := len(b.conns)
	if b.down.Load() || b.connections > 0 && n == b.connections {
		b.mu.Unlock()
		_ = c.Close()
		return
	}
	d := driver.New(c, nil, driver.Options{}, transport.Config{
		ContainerID: "broker", MaxFrameSize: 1 << 14, ChannelMax: uint16(b.sessions - 1), HandleMax: uint32(cmp.Or(b.links, 2) - 1), SessionBytes: 1 << 20,
		SASLServer: func() *sasl.Server { return sasl.NewServer(&sasl.Anonymous{}) },
	}, b)
	b.conns = append(b.conns, d)
	b.mu.Unlock()
	if n > 0 {
		time.Sleep(b.delay)
	}
	_ = d.Run()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.conns = slices.DeleteFunc(b.conns, func(o *driver.Driver) bool { return o == d })
}

func (*limitedBroker) Authenticated(*transport.Conn, string, string) {}
func (*limitedBroker) Closed(*transport.Conn, *transport.CloseCause) {}
func (*limitedBroker) Attached(l transport.Link)                     { l.(*links.ControlReceiver).Begin() }

func (b *limitedBroker) Opened(c *transport.Conn, open *frames.Open) *amqp.Error {
	if b.redirects.Add(-1) >= 0 {
		c.Config().Properties = encodedMap("amqp:connection-establishment-failed", true)
		return redirectToServer()
	}
	if _, taken := b.ids.LoadOrStore(open.ContainerID, nil); !taken || !b.sole {
		return nil
	}
	c.Config().Properties = encodedMap("amqp:connection-establishment-failed", true)
	return &amqp.Error{Condition: amqp.CondInvalidField, Info: encodedMap("invalid-field", amqp.Symbol("container-id"))}
}

func (b *limitedBroker) Attach(e *transport.Endpoint, a *frames.Attach) {
	if b.attach != nil {
		b.attach(e, a)
		return
	}
	if t := a.Target.Target; t != nil && t.Address == "orders.missing" || len(a.DesiredCapabilities) > 0 {
		e.Session().End(notFound)
		return
	}
	e.Accept(links.NewControlReceiver(a, links.ControlReceiverOptions{Credit: 100, MaxMessageSize: 1 << 20, Deliver: func(m links.ControlMessage) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.messages = append(b.messages, m)
	}}), answerTo(a))
}

// accept accepts the messages that have arrived, and returns their number.
func (b *limitedBroker) accept() int {
	synctest.Wait()
	b.mu.Lock()
	list := b.messages
	b.messages = nil
	b.mu.Unlock()
	for _, m := range list {
		m.Done(messaging.Accepted)
	}
	return len(list)
}

func (b *limitedBroker) open() []*driver.Driver {
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.conns)
}

// want checks the number of links on each connection.
func (b *limitedBroker) want(t *testing.T, why string, want ...int) {
	t.Helper()
	if got := b.linkCounts(); !slices.Equal(got, want) {
		t.Fatalf("%s: links per connection are %v, want %v", why, got, want)
	}
}

func (b *limitedBroker) linkCounts() (counts []int) {
	for _, d := range b.open() {
		d.Do(func(c *transport.Conn) { counts = append(counts, c.LinkCount()) })
	}
	return counts
}

// overRoutedPaths runs a test for clients at the first router of a path and a broker at the last.
func overRoutedPaths(t *testing.T, test func(t *testing.T, first, last *bubble.Router)) {
	t.Run("one router", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		test(t, r, r)
	}))
	t.Run("edge to edge", bubbles(func(t *testing.T) {
		path := routedPath(t)
		test(t, path[0], path[3])
	}))
}

// routedPath returns an edge router, two interior routers and another edge router, in a line.
func routedPath(t *testing.T) []*bubble.Router {
	o := bubble.Options{LinkRoutes: orders}
	m := bubble.NewMesh(t, o, "A", "B").Line()
	path := []*bubble.Router{m.AddEdge(o, "E"), m.Router("A"), m.Router("B"), m.AddEdge(o, "F")}
	path[0].Join(path[1])
	path[3].Join(path[2])
	m.Settle()
	return path
}
