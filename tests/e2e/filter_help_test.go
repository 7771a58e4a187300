package e2e

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// Descriptors of filters.
const (
	jmsSelectorCode = uint64(0x468C00000004)
	noLocalCode     = uint64(0x468C00000003)
	sqlFilterCode   = uint64(0x120)
)

// A filterNet is a line of routers on which the address "news" is multicast.
type filterNet struct {
	*bubble.Mesh
	t           *testing.T
	first, last *bubble.Router
}

// inFilterNets runs a test at one router, over three, and with edge routers at both ends.
func inFilterNets(t *testing.T, test func(*testing.T, *filterNet)) {
	for _, shape := range []string{"one", "three", "edges"} {
		if testing.Short() && shape != "edges" { // which has every kind of hop
			continue
		}
		t.Run(shape, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newFilterNet(t, shape, config.Limits{})) })
		})
	}
}

func newFilterNet(t *testing.T, shape string, limits config.Limits) *filterNet {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: config.Multicast}}, Limits: limits}
	ids := map[string][]string{"one": {"A"}, "three": {"A", "B", "C"}, "edges": {"A", "B"}}[shape]
	m := bubble.NewMesh(t, o, ids...).Line()
	n := &filterNet{m, t, m.Router("A"), m.Router(ids[len(ids)-1])}
	if shape == "edges" {
		n.first, n.last = m.AddEdge(o, "E"), m.AddEdge(o, "F")
		n.first.Join(m.Router("A"))
		n.last.Join(m.Router("B"))
		m.Settle()
	}
	return n
}

func (n *filterNet) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *filterNet) session(r *bubble.Router) *rawclient.Session { return n.sessionIn(r, "") }

func (n *filterNet) sessionIn(r *bubble.Router, vhost string) *rawclient.Session {
	nc, err := r.DialConn(config.RoleNormal, 0)
	n.check(err)
	c, err := rawclient.Client(nc, rawclient.Options{Container: "client", Hostname: vhost, MaxFrame: 16384, Window: 2048})
	n.check(err)
	n.t.Cleanup(c.Abort)
	return c.MustSession()
}

// sender returns one at the first router, once all routers know of all receivers.
func (n *filterNet) sender(address string) *rawclient.Sender {
	out := n.session(n.first).MustSender(address, rawclient.SenderOptions{Name: "out"})
	n.Soon()
	return out
}

func filterSetOf(descriptor, value any) []byte {
	b, err := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("f"), Value: encoding.Described{Descriptor: descriptor, Value: value}}})
	if err != nil {
		panic(err)
	}
	return b
}

func withFilter(descriptor, value any) rawclient.ReceiverOptions {
	return rawclient.ReceiverOptions{Credit: 100, Attach: func(a *frames.Attach) { a.Source.Filter = filterSetOf(descriptor, value) }}
}

func withSelector(text string) rawclient.ReceiverOptions { return withFilter(jmsSelectorCode, text) }

// A numberLog is a receiver that records the numbers of its messages.
type numberLog struct {
	*rawclient.Receiver
	mu      sync.Mutex
	numbers []int
}

func logNumbers(s *rawclient.Session, address string, o rawclient.ReceiverOptions) *numberLog {
	l := new(numberLog)
	var tail []byte
	o.Frame = func(f *rawclient.Frame) {
		l.mu.Lock()
		defer l.mu.Unlock()
		tail = append(tail[max(len(tail)-8, 0):], f.Payload[max(len(f.Payload)-8, 0):]...)
		if f.Last && !f.Aborted {
			l.numbers = append(l.numbers, int(rawclient.Number(tail)))
		}
	}
	l.Receiver = s.MustReceiver(address, o)
	return l
}

// want checks what has arrived since the last call.
func (l *numberLog) want(t *testing.T, who string, numbers ...int) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.numbers, numbers) {
		t.Errorf("%s got %v, want %v", who, l.numbers, numbers)
	}
	l.numbers = nil
}

// keyed returns message i for "news", with the property k = i mod 100.
func keyed(i, size int) []byte {
	m := rawclient.To("news")
	m.ApplicationProperties = encoding.Map{{Key: "k", Value: int32(i % 100)}}
	return rawclient.Numbered(m, size, uint64(i))
}

// publish sends the keyed messages from 0 to count-1.
func (n *filterNet) publish(out *rawclient.Sender, count, size int, settled bool) {
	n.t.Helper()
	for i := range count {
		n.check(out.Send(keyed(i, size), settled))
	}
	n.Soon()
}

func (n *filterNet) wantOutcomes(out *rawclient.Sender, accepted, released int) {
	n.t.Helper()
	n.Soon()
	if r := out.Result(); r.Accepted != accepted || r.Released != released || r.Modified+r.Rejected+r.Twice > 0 {
		n.t.Errorf("outcomes %+v, want %d accepted and %d released", r, accepted, released)
	}
}

// egress is the number of copies that have left the first router.
func (n *filterNet) egress() int { return int(n.first.Address("news").Stats.Egress.Load()) }
