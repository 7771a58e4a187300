package e2e

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// A subscription is in force wherever its client's later messages arrive.

const requestRTT = 20 * time.Millisecond

// A requestNet is the line A–M–B, with the edge routers E and G at A, and F at B. B has an exchange that leads
// from "exchange" to "service".
type requestNet struct {
	*filterNet
	options  bubble.Options
	requests int
}

func newRequestNet(t *testing.T) *requestNet {
	o := bubble.Options{Limits: config.Limits{SessionBytes: 256 << 10}, Addresses: []config.Address{
		{Prefix: "t", Distribution: config.Topic}, {Prefix: "news", Distribution: config.Multicast},
	}}
	m := bubble.NewMesh(t, o, "A", "M")
	b := o
	b.Exchanges, b.Bindings = []config.Exchange{{Name: "x", Address: "exchange"}}, []config.Binding{{Exchange: "x", Key: "#", NextHop: "service"}}
	m.Add(b, "B")
	m.SetRTT(requestRTT)
	m.Join("A", "M", 1)
	m.Join("M", "B", 1)
	for _, e := range [][2]string{{"E", "A"}, {"G", "A"}, {"F", "B"}} {
		m.AddEdge(o, e[0]).Join(m.Router(e[1]))
	}
	m.Settle()
	return &requestNet{filterNet: &filterNet{Mesh: m, t: t}, options: o}
}

func (n *requestNet) connect(id string) *rawclient.Conn {
	nc, err := n.Router(id).DialConn(config.RoleNormal, 0)
	n.check(err)
	return n.open(nc)
}

func (n *requestNet) open(nc net.Conn) *rawclient.Conn {
	conn, err := rawclient.Client(nc, rawclient.Options{Container: "client", MaxFrame: 16384, Window: 2048})
	n.check(err)
	n.t.Cleanup(conn.Abort)
	return conn
}

func (n *requestNet) at(id string) *rawclient.Session { return n.connect(id).MustSession() }

// serve answers each request as soon as it begins to arrive. The reply goes to replyTo, on a link with that target
// or on an anonymous one, and has the request's number in the property k.
func (n *requestNet) serve(id, source, replyTo string, anonymous bool) {
	s, target := n.at(id), replyTo
	if anonymous {
		target = ""
	}
	out := s.MustSender(target, rawclient.SenderOptions{Name: "replies"})
	requests := make(chan int32, 1<<12)
	n.t.Cleanup(func() { close(requests) })
	var count atomic.Int32
	s.MustReceiver(source, rawclient.ReceiverOptions{Credit: 1000, Frame: func(f *rawclient.Frame) {
		if f.First {
			requests <- count.Add(1)
		}
	}})
	go func() {
		for k := range requests {
			m := rawclient.To(replyTo)
			m.ApplicationProperties = encoding.Map{{Key: "k", Value: k}}
			_ = out.Send(rawclient.Numbered(m, 20, uint64(k)), false) // a missing reply fails the test
		}
	}()
	wait(1)
}

// A subscriptionKind says how a client subscribes to the reply with number k.
type subscriptionKind struct {
	name, replyTo, source string
	filtered              bool
	beside                bool // another client has a selector there already
}

var subscriptionKinds = []subscriptionKind{
	{"multicast", "news", "news", false, false},
	{"first selector", "news", "news", true, false},
	{"second selector", "news", "news", true, true},
	{"plain beside a selector", "news", "news", false, true},
	{"topic", "t/a", "t/a", false, false},
	{"topic, second selector", "t/a", "t/a", true, true},
	{"wildcard", "t/a", "t/*", false, false},
	{"wildcard, second selector", "t/a", "t/*", true, true},
	{"shared", "t/a", "$share/s/t/a", false, false},
	{"shared wildcard with selector", "t/a", "$share/s/t/#", true, true},
}

var secondSelector = subscriptionKinds[2]

// prepare attaches the other client of a kind.
func (n *requestNet) prepare(id string, kind subscriptionKind) {
	if kind.beside {
		n.at(id).MustReceiver(kind.source, withSelector("k = 0"))
	}
}

// subscribe attaches a receiver for the reply to the next request.
func (n *requestNet) subscribe(s *rawclient.Session, kind subscriptionKind) *numberLog {
	n.requests++
	o := rawclient.ReceiverOptions{Credit: 100}
	if kind.filtered {
		o = withSelector(fmt.Sprint("k = ", n.requests))
	}
	o.Name = fmt.Sprint("reply", n.requests)
	return logNumbers(s, kind.source, o)
}

func request(to string, size int) []byte { return rawclient.Numbered(rawclient.To(to), size, 0) }

// wantReply checks that the reply to the last request comes within a time, and ends the subscription.
func (n *requestNet) wantReply(in *numberLog, within time.Duration) {
	n.t.Helper()
	time.Sleep(within)
	synctest.Wait()
	in.want(n.t, "the client", n.requests)
	n.check(in.Detach())
	n.Soon()
}

// roundTrips is how long a reply may take: a round trip for the confirmation, one for the request, and one for credit.
func roundTrips(hops int) time.Duration {
	return 3*time.Duration(hops)*requestRTT + 10*time.Millisecond
}

func TestSubscribeThenSend_KindsAndPlaces(t *testing.T) {
	for _, place := range []struct {
		client, service string
		hops            int
	}{{"A", "B", 2}, {"A", "F", 3}, {"E", "B", 3}, {"E", "F", 4}, {"E", "A", 1}, {"A", "E", 1}, {"E", "G", 2}, {"E", "E", 1}} {
		for i, kind := range subscriptionKinds {
			if testing.Short() && place.hops != 4 {
				continue
			}
			t.Run(place.client+"/"+place.service+"/"+kind.name, bubbles(func(t *testing.T) {
				n := newRequestNet(t)
				n.prepare(place.client, kind)
				// A service whose target has no receivers has no credit, and would wait.
				n.serve(place.service, "service", kind.replyTo, kind.replyTo == "news" && !kind.beside || (i+place.hops)%2 == 1)
				s := n.at(place.client)
				out := s.MustSender("service", rawclient.SenderOptions{})
				wait(1)
				for range 2 {
					began := time.Now()
					in := n.subscribe(s, kind)
					if took := time.Since(began); took > requestRTT { // an edge router asks about link routes
						t.Errorf("the attach took %v", took)
					}
					n.check(out.Send(request("service", 100), false))
					n.wantReply(in, roundTrips(place.hops))
				}
			}))
		}
	}
}

func TestSubscribeThenSend_AnyLink(t *testing.T) {
	slow.Test(t)
	type client struct {
		*requestNet
		conn    *rawclient.Conn
		session *rawclient.Session
	}
	// Each prepares what it can before the subscription, and returns the rest.
	sends := func(target, to string, size int, then func(*client, *rawclient.Sender)) func(*client) func() {
		return func(c *client) func() {
			out := c.session.MustSender(target, rawclient.SenderOptions{Name: "out"})
			return func() {
				c.check(out.Send(request(to, size), then != nil))
				if then != nil {
					then(c, out)
				}
			}
		}
	}
	ways := map[string]func(*client) func(){
		"anonymous":                     sends("", "service", 100, nil),
		"large":                         sends("service", "service", 1<<20, nil),
		"large and anonymous":           sends("", "service", 1<<20, nil),
		"through an exchange":           sends("exchange", "exchange", 100, nil),
		"to a topic":                    sends("t/service", "t/service", 100, nil),
		"to an unknown topic":           sends("", "t/service", 100, nil),
		"link closed at once":           sends("service", "service", 40_000, func(c *client, out *rawclient.Sender) { c.check(out.Detach()) }),
		"anonymous link closed at once": sends("", "service", 100, func(c *client, out *rawclient.Sender) { c.check(out.Detach()) }),
		"attached afterwards": func(c *client) func() {
			return func() { sends("", "service", 100, nil)(c)() }
		},
		"another session": func(c *client) func() {
			return sends("service", "service", 100, nil)(&client{c.requestNet, c.conn, c.conn.MustSession()})
		},
		"behind many addresses": func(c *client) func() {
			other, send := c.session.MustSender("", rawclient.SenderOptions{Name: "other"}), sends("", "service", 100, nil)(c)
			return func() {
				for i := range 100 {
					c.check(other.Send(request(fmt.Sprint("nobody", i), 10), false))
				}
				synctest.Wait()
				send()
			}
		},
	}
	for name, way := range ways {
		for _, place := range [][2]string{{"A", "F"}, {"E", "B"}, {"A", "G"}} {
			t.Run(name+"/"+place[0]+"/"+place[1], bubbles(func(t *testing.T) {
				n, source := newRequestNet(t), "service"
				if strings.HasSuffix(name, "topic") {
					source = "t/#"
				}
				n.prepare(place[0], secondSelector)
				n.serve(place[1], source, "news", false)
				conn := n.connect(place[0])
				c := &client{n, conn, conn.MustSession()}
				send := way(c)
				wait(1)
				in := n.subscribe(c.session, secondSelector)
				send()
				n.wantReply(in, time.Second)
			}))
		}
	}
}

// Summaries that are told in parts, and filters that are too long for the name of a shared subscription, are confirmed too.
func TestSubscribeThenSend_LargeFilters(t *testing.T) {
	slow.Test(t)
	for _, source := range []string{"t/a", "t/*", "$share/s/t/a"} {
		t.Run(source, bubbles(func(t *testing.T) {
			n, padding := newRequestNet(t), " OR pad = '"+strings.Repeat("x", 3000)+"'"
			others := n.at("E")
			for i := range 500 {
				o := withSelector(fmt.Sprint("k = -", i+1))
				o.Name, o.Async = fmt.Sprint(i), true
				others.MustReceiver(source, o)
			}
			n.serve("F", "service", "t/a", false)
			s := n.at("E")
			out := s.MustSender("service", rawclient.SenderOptions{})
			wait(1)
			for _, more := range []string{"", padding} {
				n.requests++
				in := logNumbers(s, source, withSelector(fmt.Sprint("k = ", n.requests, more)))
				n.check(out.Send(request("service", 100), false))
				n.wantReply(in, roundTrips(4))
			}
		}))
	}
}

// A client need not wait for the answer to its attach, which an edge router gives a round trip later.
func TestSubscribeThenSend_Pipelined(t *testing.T) {
	for _, id := range []string{"A", "E"} {
		t.Run(id, bubbles(func(t *testing.T) {
			n := newRequestNet(t)
			n.prepare(id, secondSelector)
			n.serve("B", "service", "news", false)
			s := n.at(id)
			out := s.MustSender("service", rawclient.SenderOptions{})
			wait(1)
			o := withSelector("k = 1")
			o.Async, n.requests = true, 1
			in := logNumbers(s, "news", o)
			n.check(out.Send(request("service", 100), false))
			n.check(in.Await())
			n.wantReply(in, roundTrips(3))
		}))
	}
}

// An edge router answers the second attach first, because the rules let no link route take its source.
func TestSubscribeThenSend_PipelinedOutOfOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newRequestNet(t)
		n.SetRTT(time.Millisecond) // less than an announcement waits for others
		n.Add(n.options, "Near")
		n.Join("A", "Near", 1)
		n.options.Vhosts = topicRules(true, "news", "t/#")
		n.AddEdge(n.options, "S").Join(n.Router("A"))
		wait(5)
		n.prepare("S", secondSelector)
		n.serve("Near", "service", "news", false)
		s := n.at("S")
		out := s.MustSender("service", rawclient.SenderOptions{})
		wait(1)
		o := withSelector("k = 1")
		o.Async, n.requests = true, 1
		in := logNumbers(s, "news", o)
		s.MustReceiver("$share/s/t/a", rawclient.ReceiverOptions{Name: "second", Async: true})
		n.check(out.Send(request("service", 100), false))
		n.check(in.Await())
		n.wantReply(in, roundTrips(3))
	})
}

// A corkedConn can make several writes into one.
type corkedConn struct {
	net.Conn
	held atomic.Pointer[bytes.Buffer]
}

func (c *corkedConn) Write(b []byte) (int, error) {
	if held := c.held.Load(); held != nil {
		return held.Write(b)
	}
	return c.Conn.Write(b)
}

func (c *corkedConn) together(write func()) error {
	synctest.Wait()
	c.held.Store(new(bytes.Buffer))
	write()
	synctest.Wait()
	_, err := c.Conn.Write(c.held.Swap(nil).Bytes())
	return err
}

// A request waits also if it is read together with a message like it that need not.
func TestSubscribeThenSend_InOneRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newRequestNet(t)
		n.prepare("A", secondSelector)
		n.serve("B", "service", "news", false)
		n.at("A").MustReceiver("local", rawclient.ReceiverOptions{Credit: 1000})
		nc, err := n.Router("A").DialConn(config.RoleNormal, 0)
		n.check(err)
		corked := &corkedConn{Conn: nc}
		s := n.open(corked).MustSession()
		out := s.MustSender("", rawclient.SenderOptions{})
		for range 256 { // after which all delivery-ids have one width
			n.check(out.Send(request("local", 100), true))
		}
		wait(1)
		in := n.subscribe(s, secondSelector)
		n.check(corked.together(func() {
			for _, to := range []string{"local", "service"} {
				n.check(out.Send(request(to, 100), false))
			}
		}))
		n.wantReply(in, roundTrips(2))
	})
}

// Messages outlive their connection while they wait, and keep their order.
func TestSubscribeThenSend_ClientLeaves(t *testing.T) {
	for _, id := range []string{"A", "E"} {
		t.Run(id, bubbles(func(t *testing.T) {
			n := newRequestNet(t)
			got := logNumbers(n.at("B"), "service", rawclient.ReceiverOptions{Credit: 100})
			n.Soon()
			conn := n.connect(id)
			s := conn.MustSession()
			out := s.MustSender("service", rawclient.SenderOptions{})
			wait(1)
			for i := range 4 {
				n.subscribe(s, secondSelector)
				n.check(out.Send(rawclient.Numbered(nil, 100+i%2*40_000, uint64(i)), i < 2))
			}
			n.check(out.Begin(rawclient.DataHeader(1000)))
			n.check(conn.Close())
			wait(1)
			got.want(t, "the service", 0, 1, 2, 3)
			n.Idle()
		}))
	}
}

// Only the routers that the message goes to are waited for, and only by the client that has subscribed.
func TestSubscribeThenSend_NobodyWaitsForStrangers(t *testing.T) {
	for _, id := range []string{"A", "E"} {
		t.Run(id, bubbles(func(t *testing.T) {
			n := newRequestNet(t)
			n.SetRTT(time.Second)
			n.Add(n.options, "Far")
			n.Join("B", "Far", 1)
			n.AddEdge(n.options, "FarEdge").Join(n.Router("B"))
			wait(15)
			n.at("FarEdge").MustSender("news", rawclient.SenderOptions{})
			n.prepare(id, secondSelector)
			n.serve("B", "service", "news", false)
			others, local := logNumbers(n.at("B"), "other", rawclient.ReceiverOptions{Credit: 10}), logNumbers(n.at("A"), "local", rawclient.ReceiverOptions{Credit: 10})
			s := n.at(id)
			out, toLocal := s.MustSender("service", rawclient.SenderOptions{}), s.MustSender("local", rawclient.SenderOptions{})
			toOther, bystander := s.MustSender("other", rawclient.SenderOptions{}), n.at(id).MustSender("other", rawclient.SenderOptions{})
			wait(3)
			hops := map[string]int{"A": 2, "E": 3}[id]
			oneWay := time.Duration(hops)*requestRTT/2 + time.Millisecond

			in := n.subscribe(s, secondSelector)
			n.check(out.Send(request("service", 100), false))
			n.check(bystander.Send(request("other", 100), false))
			n.check(toLocal.Send(request("local", 100), false))
			synctest.Wait()
			if id == "A" {
				local.want(t, "a receiver at the client's router", 0)
			}
			time.Sleep(oneWay)
			others.want(t, "the receiver of another client's message", 0)
			n.wantReply(in, roundTrips(hops))

			wait(3) // after which the subscription is not new
			n.check(toOther.Send(request("other", 100), false))
			time.Sleep(oneWay)
			others.want(t, "the receiver of a later message", 0)
		}))
	}
}

// A router that does not answer holds messages up once, and is waited for again when it is back.
func TestSubscribeThenSend_SilentRouter(t *testing.T) {
	for _, edge := range []bool{false, true} {
		t.Run(fmt.Sprint("edge=", edge), bubbles(func(t *testing.T) {
			n, link := newRequestNet(t), &bubble.Link{RTT: 10 * requestRTT}
			n.SetLink(link)
			if edge {
				n.AddEdge(n.options, "S").Join(n.Router("B"))
			} else {
				n.Add(n.options, "S")
				n.Join("B", "S", 1)
			}
			wait(5)
			n.prepare("A", secondSelector)
			healthy := logNumbers(n.at("M"), "news/requests", rawclient.ReceiverOptions{Credit: 100})
			n.serve("S", "news/requests", "news", false)
			s := n.at("A")
			out := s.MustSender("news/requests", rawclient.SenderOptions{})
			wait(1)

			link.Stall(5 * time.Second)
			for _, within := range []time.Duration{2600 * time.Millisecond, roundTrips(2), roundTrips(2)} {
				n.subscribe(s, secondSelector)
				n.check(out.Send(request("", 100), true))
				time.Sleep(within)
				healthy.want(t, "the healthy receiver", 0)
			}
			wait(10)
			in := n.subscribe(s, secondSelector)
			n.check(out.Send(request("", 100), true))
			n.wantReply(in, time.Second)
		}))
	}
}

// So does an interior router for the clients of its edge router.
func TestSubscribeThenSend_SilentInterior(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, link := newRequestNet(t), &bubble.Link{RTT: requestRTT}
		n.SetLink(link)
		n.AddEdge(n.options, "S").Join(n.Router("A"))
		wait(5)
		n.prepare("S", secondSelector)
		n.serve("B", "service", "news", false)
		local, s := logNumbers(n.at("S"), "local", rawclient.ReceiverOptions{Credit: 100}), n.at("S")
		toLocal, out := s.MustSender("local", rawclient.SenderOptions{}), s.MustSender("service", rawclient.SenderOptions{})
		wait(1)

		link.Stall(20 * time.Second)
		for _, within := range []time.Duration{3 * time.Second, 0, 0} {
			o := withSelector("k = 0")
			o.Name = time.Now().String()
			s.MustReceiver("news", o)
			n.check(toLocal.Send(request("local", 100), false))
			time.Sleep(within + time.Millisecond)
			local.want(t, "a receiver at the edge router", 0)
		}
		wait(20)
		in := n.subscribe(s, secondSelector)
		n.check(out.Send(request("service", 100), false))
		n.wantReply(in, roundTrips(3))
	})
}

// Thousands of other attaches keep the control planes busy, and each is followed by a message.
func TestSubscribeThenSend_Burst(t *testing.T) {
	slow.Test(t)
	const clients, each = 25, 200 // more than the control planes take at a time
	for _, id := range []string{"A", "E"} {
		t.Run(id, bubbles(func(t *testing.T) {
			n := newRequestNet(t)
			n.prepare(id, secondSelector)
			n.serve("F", "service", "news", false)
			n.at("B").MustReceiver("sink", rawclient.ReceiverOptions{Credit: 1000})
			s := n.at(id)
			out := s.MustSender("service", rawclient.SenderOptions{})
			crowd := map[*rawclient.Session]*rawclient.Sender{}
			for range clients {
				c := n.at(id)
				crowd[c] = c.MustSender("sink", rawclient.SenderOptions{})
			}
			wait(1)
			attaches := 0
			for c, noise := range crowd {
				for range each {
					attaches++
					c.MustReceiver(fmt.Sprint("t/", attaches), rawclient.ReceiverOptions{Async: true})
					n.check(noise.Send(request("sink", 10), true))
				}
			}
			in := n.subscribe(s, secondSelector)
			n.check(out.Send(request("service", 100), false))
			n.wantReply(in, time.Second)
		}))
	}
}
