package network

import (
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/mesh"
	"sluice/router/peer/admission"
	"sluice/router/peer/trunk"
	"sluice/router/wire/qd"
)

// A deafTrunk is a real trunk without a socket. Its peer sends routing messages, but reads none, so they stay queued.
type deafTrunk struct {
	transport.Owner
	*trunk.Trunk
	network  *Network
	lastRead time.Time
}

func (*deafTrunk) Kick()                                         {}
func (d *deafTrunk) LastRead() time.Time                         { return d.lastRead }
func (*deafTrunk) Authenticated(*transport.Conn, string, string) {}
func (*deafTrunk) Closed(*transport.Conn, *transport.CloseCause) {}
func (*deafTrunk) Attached(l transport.Link)                     { l.(*links.ControlReceiver).Begin() }

func (d *deafTrunk) Attach(e *transport.Endpoint, a *frames.Attach) {
	e.Accept(links.NewControlReceiver(a, links.ControlReceiverOptions{
		Memory: d.network.Memory(), MaxMessageSize: 1 << 20, Credit: 10, Deliver: func(m links.ControlMessage) { d.network.Received(d.Trunk, m) },
	}), qd.Reply(a))
}

func (d *deafTrunk) feed(items ...any) {
	data := amqptest.Wire(items...)
	chunk := buffers.GetChunk(nil, len(data))
	defer chunk.Release(1)
	d.Conn.Consume(chunk, 0, copy(chunk.Bytes(), data))
}

// connect gives a link of the scenario a trunk.
func (s *scenario) connect(link uint64, holder *buffers.Holder) (*deafTrunk, *peer) {
	d := &deafTrunk{network: s.Network, Trunk: &trunk.Trunk{ID: link, Connects: true, Router: &admission.Router{Table: s.cfg.Table}, Network: s.Network}}
	d.Conn = transport.NewConn(transport.Config{ChannelMax: 63, HandleMax: 63, MaxFrameSize: 1 << 16, SessionBytes: 1 << 20, Holder: holder}, d, d)
	open := amqptest.Open("peer")
	open.ChannelMax = 63
	d.feed(amqptest.Header(frames.ProtoAMQP), open, amqptest.Begin(), amqptest.Sending("control", 0, ""))
	s.trunks[link] = &peer{trunk: d.Trunk}
	return d, s.trunks[link]
}

func TestLettersAreCountedAndChargedWhileQueued(t *testing.T) {
	s := newScenario(t)
	used, _ := limitMemory(t, &s.memory)
	_, b := s.connect(1, nil)
	hello, small, large := mesh.NewMessage("A", "amqp:/_local/qdhello", &mesh.Hello{ID: "A"}), addressList(1), addressList(400)
	for _, m := range []*mesh.Message{small, small, large, hello, small} {
		s.send(mesh.Send{Link: 1, Message: m})
	}
	equal(t, "sent before the end of the round", b.sent, 1)
	s.post()
	equal(t, "sent and lost", []uint64{b.sent, b.lost}, []uint64{5, 0})
	queued := used()
	equal(t, "the large letter is charged", queued > 40_000, true)

	tooLarge := &letter{bytes: make([]byte, 25<<20), charged: 1000, memory: &s.memory}
	tooLarge.holders.Store(1)
	s.memory.take(tooLarge.charged)
	s.postTo(b, []*letter{{bytes: []byte{0}}, {bytes: tooLarge.bytes}, {bytes: []byte{0}}, tooLarge})
	equal(t, "sent and lost with a full queue", []uint64{b.sent, b.lost}, []uint64{6, 3})
	equal(t, "charged bytes", used(), queued)
}

func TestUnreadMessagesAreDiscarded(t *testing.T) {
	s := newScenario(t)
	used, _ := limitMemory(t, &s.memory)
	d, _ := s.connect(1, nil)
	list := addressList(400).Append(nil)
	d.feed(amqptest.With(amqptest.Transfer(0, 0), list))
	s.backlog.inbox, s.inbox = s.inbox, nil
	d.feed(amqptest.With(amqptest.Transfer(0, 1), list))
	s.Forget("D")
	s.memory.take(1000)
	s.memory.read = 1000
	equal(t, "both messages are charged", used() > 80_000, true)
	s.discard()
	equal(t, "charged bytes and waiting news", []int{used(), len(s.inbox) + len(s.backlog.inbox)}, []int{0, 0})
}

// Any bytes show that a neighbour is alive, even while its HELLOs wait behind a large message.
func TestTrafficKeepsANeighbour(t *testing.T) {
	s := newScenario(t)
	var err error
	if s.engine, err = mesh.New(mesh.Config{ID: "A", Instance: instance}, s.now); err != nil {
		t.Fatal(err)
	}
	s.engine.Step(s.now, mesh.LinkUp{Link: 1, Cost: 1})
	s.receive("amqp:/_local/qdhello", &mesh.Hello{ID: "B", Instance: instance, Seen: []string{"A"}})
	d, b := s.connect(1, nil)
	for range 50 { // 5 s
		d.lastRead = s.now
		s.listen(s.now)
		s.round()
	}
	equal(t, "neighbours", len(s.routes.Neighbors), 1)
	equal(t, "last read", b.lastRead, d.lastRead)
	read := d.lastRead
	d.lastRead = read.Add(time.Millisecond)
	s.listen(read.Add(50 * time.Millisecond))
	equal(t, "last read within the interval", b.lastRead, read)
	d.lastRead = read.Add(-time.Second)
	s.listen(read.Add(time.Second))
	equal(t, "last read after an older time", b.lastRead, read)
}

func TestHoldersAndRoundTripsOfRouters(t *testing.T) {
	equal(t, "a holder without routes", new(Network).holderOf("B") != nil, false)
	s := newScenario(t)
	holder := new(buffers.Pool).NewHolder(buffers.Interior, nil)
	toB, _ := s.connect(1, holder)
	equal(t, "routers behind the connection to B",
		[]bool{s.holderOf("B") == holder, s.holderOf("C") == holder, s.holderOf("D") != nil, s.holderOf("X") != nil}, []bool{true, true, false, false})

	toD, _ := s.connect(2, nil)
	s.follow(s.routes)
	s.publishWays()
	equal(t, "before any sample", s.longestRTT(), 0)
	toB.Conn.SampleRTT(7e6)
	equal(t, "with B", s.longestRTT(), 7e6)
	toD.Conn.SampleRTT(9e6)
	s.announces("C", map[string]int{announcement + "C": mesh.TreatmentFlood})
	equal(t, "with D", s.longestRTT(), 9e6)
}
