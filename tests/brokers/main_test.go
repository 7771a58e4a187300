package brokers

import (
	"context"
	"os"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if shared != nil {
		shared.close()
	}
	harness.Cleanup()
	os.Exit(code)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ctx returns a context that ends when the test should long have been over.
func ctx(t testing.TB) context.Context {
	c, cancel := context.WithTimeout(context.Background(), harness.Patience)
	t.Cleanup(cancel)
	return c
}

// A place is where clients are, and where the broker is.
type place struct {
	name           string
	plan           harness.Plan
	client, broker string // routers
}

// places are the ways between a client and a broker.
func places() []place {
	return []place{
		{"one router", harness.Line(1), "A", "A"},
		{"three routers", harness.Line(3), "A", "C"},
		{"from an edge router", harness.Pair().WithEdge("E", "A"), "E", "B"},
		{"to an edge router", harness.Pair().WithEdge("E", "B"), "A", "E"},
	}
}

// start starts the routers of a place. Only the one with the broker has the entities here, and all others have those
// elsewhere.
func (p place) start(t testing.TB, here, elsewhere string) *harness.Mesh {
	t.Helper()
	for i := range p.plan.Nodes {
		if p.plan.Nodes[i].Name == p.broker {
			p.plan.Nodes[i].Entities = here
		} else {
			p.plan.Nodes[i].Entities = elsewhere
		}
	}
	m := harness.StartMesh(t, p.plan)
	m.WaitTrunks()
	return m
}

// A client is a connection with a session.
type client struct {
	t       testing.TB
	conn    *goamqp.Conn
	session *goamqp.Session
}

func dial(t testing.TB, addr string) *client {
	t.Helper()
	conn, err := goamqp.Dial(ctx(t), "amqp://"+addr, &goamqp.ConnOptions{SASLType: goamqp.SASLTypeAnonymous()})
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	s, err := conn.NewSession(ctx(t), nil)
	must(t, err)
	return &client{t, conn, s}
}

// eventually attaches a link, which may take some attempts while the routers learn where the broker is.
func eventually[L any](t testing.TB, attach func() (L, error)) L {
	t.Helper()
	var link L
	var err error
	if !harness.Eventually(harness.Patience, func() bool { link, err = attach(); return err == nil }) {
		t.Fatal(err)
	}
	return link
}

func (c *client) sender(address string) *goamqp.Sender {
	c.t.Helper()
	return eventually(c.t, func() (*goamqp.Sender, error) { return c.session.NewSender(ctx(c.t), address, nil) })
}

func (c *client) receiver(address string, credit int32) *goamqp.Receiver {
	c.t.Helper()
	return eventually(c.t, func() (*goamqp.Receiver, error) {
		return c.session.NewReceiver(ctx(c.t), address, &goamqp.ReceiverOptions{Credit: credit})
	})
}
