package e2e

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A broker and a client with transactions. Neither has a goroutine: they act when the test lets them.

func withTxnID(descriptor uint64, prefix []byte, id string, rest func(*encoding.Composite)) []byte {
	w := encoding.BeginComposite(prefix, descriptor)
	w.Binary([]byte(id))
	rest(&w)
	return w.End()
}

// inTxn is a transactional-state.
func inTxn(id string, outcome messaging.DeliveryState) messaging.DeliveryState {
	raw := withTxnID(encoding.DescTransactionalState, nil, id, func(w *encoding.Composite) { w.Raw(messaging.AppendDeliveryState(nil, outcome)) })
	return messaging.DeliveryState{Kind: messaging.StateTransactional, Raw: raw}
}

// txnFields returns the txn-id with which a described list begins, and whether the next field is true.
func txnFields(described []byte) (id string, flag bool) {
	d := encoding.NewDecoder(described)
	code, _ := d.Descriptor()
	f := d.Fields("list", 2)
	id = string(f.Binary("txn-id"))
	return id, code == encoding.DescDischarge && f.Flag("fail")
}

const (
	amqpValue   = "\x00\x53\x77"
	declareBody = amqpValue + "\x00\x53\x31\x45"
)

func dischargeBody(id string, fail bool) []byte {
	return withTxnID(encoding.DescDischarge, []byte(amqpValue), id, func(w *encoding.Composite) { w.Bool(fail, true) })
}

// label is the name with which the payload of a test message begins.
func label(payload []byte) string {
	if m, err := messaging.DecodeMessage(payload); err == nil && m.Properties != nil { // of an anonymous link
		body, _ := m.Body.(string)
		return strings.TrimRight(body, ".")
	}
	name, _, _ := bytes.Cut(payload, []byte{0})
	return string(name)
}

type queued struct{ queue, name string }

type brokerTxn struct{ sent, taken []queued }

type txnLink struct {
	attach       *frames.Attach
	channel      uint16
	queue        string // empty for the coordinator
	count, limit uint32
	first        *frames.Transfer // of the message that is arriving
	body         []byte
	held         map[uint32]string // unsettled, by delivery-id
}

// A txnBroker has queues and transactions. Like Artemis, it keeps a transaction until it is discharged or the connection
// ends. Work in a transaction that is not open fails the test.
type txnBroker struct {
	*Peer
	name   string
	queues map[string][]string
	open   map[string]*brokerTxn
	links  []*txnLink
	next   map[uint16]uint32 // delivery-ids, by channel
	events []string          // commits, rollbacks and detaches
	txns   int

	window   uint32                   // of its sessions, in frames
	reject   string                   // the message of this name
	answer   *messaging.DeliveryState // to a discharge, if it is not accepted
	silent   string                   // the transaction whose discharge gets no answer
	deferred bool                     // outcomes of messages wait in owed
	owed     []any
}

func newTxnBroker(r *bubble.Router, name string) *txnBroker {
	return &txnBroker{Peer: r.Broker(name), name: name, queues: map[string][]string{}, open: map[string]*brokerTxn{}, next: map[uint16]uint32{}, window: 1000}
}

func (b *txnBroker) link(channel uint16, handle uint32) *txnLink {
	for _, l := range b.links {
		if l.channel == channel && l.attach.Handle == handle {
			return l
		}
	}
	return nil
}

// latest is the newest link to a queue.
func (b *txnBroker) latest(queue string) *txnLink {
	for _, l := range slices.Backward(b.links) {
		if l.queue == queue {
			return l
		}
	}
	b.T.Fatalf("the broker has no link to %q", queue)
	return nil
}

func (b *txnBroker) grant(l *txnLink, credit uint32) {
	f := Flow(l.attach.Handle, l.count, credit)
	f.IncomingWindow, l.limit = b.window, l.count+credit
	b.Write(On(l.channel, f))
}

// step handles what has arrived, and reports whether there was anything.
func (b *txnBroker) step() bool {
	all := b.All("")
	used := map[uint16]bool{}
	for _, f := range all {
		switch code, _, _ := frames.PeekPerformative(f.Raw); code {
		case frames.PerformativeBegin:
			begin := Begin()
			begin.HasRemoteChannel, begin.RemoteChannel, begin.IncomingWindow = true, f.Channel, b.window
			b.next[f.Channel] = 0
			b.Write(On(f.Channel, begin))
		case frames.PerformativeAttach:
			b.attached(f)
		case frames.PerformativeFlow:
			var flow frames.Flow
			if f.Decode(&flow); flow.HasHandle {
				if l := b.link(f.Channel, flow.Handle); l != nil && l.held != nil {
					l.limit = uint32(flow.DeliveryCount) + flow.LinkCredit
				}
			}
		case frames.PerformativeTransfer:
			b.transfer(f)
			used[f.Channel] = true
		case frames.PerformativeDisposition:
			b.disposed(f)
		case frames.PerformativeDetach:
			var d frames.Detach
			f.Decode(&d)
			if l := b.link(f.Channel, d.Handle); l != nil {
				b.detach(l, nil)
			}
		case frames.PerformativeEnd:
			b.Write(On(f.Channel, &frames.End{}))
			delete(used, f.Channel)
		}
	}
	for channel := range used {
		b.Write(On(channel, &frames.Flow{IncomingWindow: b.window}))
	}
	return b.deliver() || len(all) > 0
}

func (b *txnBroker) attached(f Frame) {
	l := &txnLink{attach: new(frames.Attach), channel: f.Channel}
	f.Decode(l.attach)
	b.links = append(b.links, l)
	b.Write(On(f.Channel, answerTo(l.attach)))
	if l.attach.Role == amqp.RoleReceiver {
		l.queue, l.held = l.attach.Source.Address, map[uint32]string{}
		return
	}
	if target := l.attach.Target.Target; target != nil {
		l.queue = target.Address
	}
	l.count = uint32(l.attach.InitialDeliveryCount)
	b.grant(l, 100)
}

func (b *txnBroker) detach(l *txnLink, err *amqp.Error) {
	b.links = slices.DeleteFunc(b.links, func(o *txnLink) bool { return o == l })
	for _, name := range l.held {
		b.queues[l.queue] = append(b.queues[l.queue], name)
	}
	b.events = append(b.events, strings.TrimSpace("detach "+l.queue))
	b.Write(On(l.channel, &frames.Detach{Handle: l.attach.Handle, Closed: true, Error: err}))
}

func (b *txnBroker) deliver() (any bool) {
	for _, l := range b.links {
		for l.held != nil && l.count < l.limit && len(b.queues[l.queue]) > 0 && b.Window(l.channel) > 0 {
			id, name := b.next[l.channel], b.queues[l.queue][0]
			b.queues[l.queue], l.held[id], any = b.queues[l.queue][1:], name, true
			b.next[l.channel]++
			l.count++
			b.Write(With(Transfer(l.attach.Handle, id), []byte(name)).On(l.channel))
		}
	}
	return any
}

func (b *txnBroker) txn(id, what string) *brokerTxn {
	if b.open[id] == nil {
		b.T.Fatalf("%s has reached the broker for the transaction %q, which is not open\n%s", what, id, b.Trace())
	}
	return b.open[id]
}

func (b *txnBroker) transfer(f Frame) {
	t := new(frames.Transfer)
	payload := f.Decode(t)
	l := b.link(f.Channel, t.Handle)
	if l == nil {
		return
	}
	if l.first == nil {
		l.first, l.body = t, nil
		l.count++
	}
	if l.body = append(l.body, payload...); t.More && !t.Aborted {
		return
	}
	first, outcome := l.first, messaging.Accepted
	if l.first = nil; t.Aborted {
		return
	}
	switch m := (queued{l.queue, label(l.body)}); {
	case l.queue == "":
		if outcome = b.request(l.body); b.silent != "" && bytes.Contains(l.body, []byte(b.silent)) {
			return
		}
	case first.State.Kind != messaging.StateTransactional:
		b.queues[m.queue] = append(b.queues[m.queue], m.name)
	default:
		id, _ := txnFields(first.State.Raw)
		if x := b.txn(id, m.name); m.name == b.reject {
			outcome = messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "the queue is full"))
		} else {
			x.sent = append(x.sent, m)
		}
		outcome = inTxn(id, outcome)
	}
	if answer := On(l.channel, Settle(uint32(first.DeliveryID), outcome)); b.deferred && l.queue != "" {
		b.owed = append(b.owed, answer)
	} else if !first.Settled {
		b.Write(answer)
	}
	if l.limit-l.count == 50 {
		b.grant(l, 100)
	}
}

func (b *txnBroker) request(body []byte) messaging.DeliveryState {
	if string(body) == declareBody {
		b.txns++
		id := fmt.Sprint(b.name, "-", b.txns)
		b.open[id] = new(brokerTxn)
		return messaging.DeliveryState{Kind: messaging.StateDeclared, Raw: withTxnID(encoding.DescDeclared, nil, id, func(*encoding.Composite) {})}
	}
	id, fail := txnFields(body[len(amqpValue):])
	x := b.txn(id, "a discharge")
	delete(b.open, id)
	stored, event := x.sent, "commit"
	if fail {
		stored, event = x.taken, "rollback"
	}
	for _, m := range stored {
		b.queues[m.queue] = append(b.queues[m.queue], m.name)
	}
	if b.events = append(b.events, event); b.answer != nil {
		return *b.answer
	}
	return messaging.Accepted
}

func (b *txnBroker) disposed(f Frame) {
	var d frames.Disposition
	f.Decode(&d)
	for _, l := range b.links {
		for id := uint32(d.First); id <= uint32(max(d.First, d.Last)) && l.channel == f.Channel && d.Role == amqp.RoleReceiver; id++ {
			name, held := l.held[id]
			delete(l.held, id)
			switch {
			case !held || d.State.Kind == messaging.StateAccepted:
			case d.State.Kind == messaging.StateTransactional:
				txn, _ := txnFields(d.State.Raw)
				x := b.txn(txn, "the outcome of "+name)
				x.taken = append(x.taken, queued{l.queue, name})
			default:
				b.queues[l.queue] = append(b.queues[l.queue], name)
			}
		}
	}
}

// has fails the test unless a queue holds just these messages, not counting those that consumers have.
func (b *txnBroker) has(queue string, names ...string) {
	b.T.Helper()
	if got := b.queues[queue]; !slices.Equal(got, names) {
		b.T.Errorf("the queue %s has %q, want %q", queue, got, names)
	}
}

type clientLink struct {
	handle       uint32
	count, limit uint32
	reply        *frames.Attach
	detach       *frames.Detach
	inbox        []clientMessage
	partial      *clientMessage // that is arriving
}

type clientMessage struct {
	id      uint32
	name    string
	payload []byte
}

// A txnClient has one session. Like Qpid JMS, it commits without waiting for the outcomes of its messages.
type txnClient struct {
	*Peer
	net         *txnNetwork
	links       map[string]*clientLink // by name
	handles     map[uint32]*clientLink // by the router's handle
	outcomes    map[uint32]messaging.DeliveryState
	next        uint32
	coordinator *clientLink
	txn         string
}

func (c *txnClient) step() bool {
	all := c.All("")
	for _, f := range all {
		switch code, _, _ := frames.PeekPerformative(f.Raw); code {
		case frames.PerformativeAttach:
			a := new(frames.Attach)
			f.Decode(a)
			c.links[a.Name].reply, c.handles[a.Handle] = a, c.links[a.Name]
		case frames.PerformativeFlow:
			var flow frames.Flow
			if f.Decode(&flow); flow.HasHandle {
				c.handles[flow.Handle].limit = uint32(flow.DeliveryCount) + flow.LinkCredit
			}
		case frames.PerformativeTransfer:
			var t frames.Transfer
			payload := f.Decode(&t)
			c.handles[t.Handle].receive(&t, payload)
		case frames.PerformativeDisposition:
			var d frames.Disposition
			f.Decode(&d)
			for id := d.First; id <= max(d.First, d.Last) && d.Role == amqp.RoleReceiver; id++ {
				c.outcomes[uint32(id)] = d.State
			}
		case frames.PerformativeDetach:
			d := new(frames.Detach)
			f.Decode(d)
			c.handles[d.Handle].detach = d
		}
	}
	return len(all) > 0
}

// until lets the network act, no longer than it takes for a condition to hold.
func (c *txnClient) until(what string, done func() bool) {
	c.T.Helper()
	for deadline := time.Now().Add(c.net.patience); !done(); {
		switch {
		case c.step(), c.net.step():
		case time.Now().Before(deadline):
			shortly()
		default:
			c.T.Fatalf("the client waits for %s\n%s", what, c.Trace())
		}
	}
}

// attach returns a link when it has been answered. A receiver has credit for ten messages.
func (c *txnClient) attach(a *frames.Attach) *clientLink {
	c.T.Helper()
	l := &clientLink{handle: uint32(len(c.links))}
	a.Handle, a.Name = l.handle, fmt.Sprint("link", l.handle)
	c.links[a.Name] = l
	if c.Write(a); a.Role == amqp.RoleReceiver {
		c.Write(Flow(l.handle, 0, 10))
	}
	c.until("an attach", func() bool { return l.reply != nil })
	c.net.settle()
	return l
}

func (c *txnClient) sender(address string) *clientLink   { return c.attach(Sending("", 0, address)) }
func (c *txnClient) receiver(address string) *clientLink { return c.attach(Receiving("", 0, address)) }

// transfer sends a delivery, or with more only its beginning, and returns its id.
func (c *txnClient) transfer(l *clientLink, state messaging.DeliveryState, payload []byte, more bool) uint32 {
	c.T.Helper()
	const size = 15_000
	c.until("credit", func() bool { return l.count < l.limit })
	id := c.next
	c.next++
	l.count++
	for part := range slices.Chunk(payload, size) {
		c.until("the session window", func() bool { return c.Window(0) > 0 })
		t := Transfer(l.handle, id)
		payload = payload[len(part):]
		t.State, t.More = state, more || len(payload) > 0
		c.Write(With(t, part))
	}
	return id
}

// send sends a message in the client's transaction.
func (c *txnClient) send(l *clientLink, name string, size int) uint32 {
	c.T.Helper()
	return c.transfer(l, inTxn(c.txn, messaging.DeliveryState{}), append([]byte(name), make([]byte, size)...), false)
}

// take accepts the next message of a link in the client's transaction.
func (c *txnClient) take(l *clientLink) string {
	c.T.Helper()
	c.until("a message", func() bool { return len(l.inbox) > 0 })
	m := l.inbox[0]
	l.inbox = l.inbox[1:]
	c.Write(Settle(m.id, inTxn(c.txn, messaging.Accepted)))
	return m.name
}

func (c *txnClient) ask(body []byte) uint32 {
	c.T.Helper()
	return c.transfer(c.coordinator, messaging.DeliveryState{}, body, false)
}

func (c *txnClient) outcome(id uint32) messaging.DeliveryState {
	c.T.Helper()
	c.until("an outcome", func() bool { _, known := c.outcomes[id]; return known })
	return c.outcomes[id]
}

func (c *txnClient) declare() *txnClient {
	c.T.Helper()
	if c.coordinator == nil {
		a := Sending("", 0, "")
		a.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
		c.coordinator = c.attach(a)
	}
	declared := c.outcome(c.ask([]byte(declareBody)))
	if declared.Kind != messaging.StateDeclared {
		c.T.Fatalf("the declare was %v", declared.Kind)
	}
	c.txn, _ = txnFields(declared.Raw)
	return c
}

// discharge returns the error with which the discharge is rejected; nil if it is accepted.
func (c *txnClient) discharge(fail bool) *amqp.Error {
	c.T.Helper()
	return c.rejection(c.ask(dischargeBody(c.txn, fail)))
}

func (c *txnClient) rejection(id uint32) *amqp.Error {
	c.T.Helper()
	outcome := c.outcome(id)
	if outcome.Kind == messaging.StateAccepted {
		return nil
	}
	refusal, err := messaging.ParseRejected(outcome)
	if err != nil || refusal == nil {
		c.T.Fatalf("the outcome is %v", outcome.Kind)
	}
	return refusal
}

func (c *txnClient) commit() {
	c.T.Helper()
	if err := c.discharge(false); err != nil {
		c.T.Fatalf("the commit has failed: %v", err)
	}
}

// wantTxnError fails the test unless err has the condition, and the words in its description.
func wantTxnError(t testing.TB, err *amqp.Error, condition amqp.Condition, words string) {
	t.Helper()
	if err == nil || err.Condition != condition || !strings.Contains(err.Description, words) {
		t.Fatalf("got the error %v, want %s with %q", err, condition, words)
	}
}

// refusal is the error with which the router has ended a link; nil if it has not.
func (l *clientLink) refusal() *amqp.Error {
	if l.detach == nil {
		return nil
	}
	return l.detach.Error
}

// A txnNetwork has a broker with the link routes of orders, and the waypoint "stage" with its queue "stage-queue".
type txnNetwork struct {
	mesh       *bubble.Mesh // nil for one router
	near, far  *bubble.Router
	cable      *bubble.Cable // the last one on the path; nil for one router
	broker     *txnBroker
	brokers    []*txnBroker
	clients    []*txnClient
	containers int
	patience   time.Duration // of its clients when nothing happens
}

var txnPaths = []string{"one router", "two interior routers", "an edge and two interior routers", "a broker at an edge"}

func newTxnNetwork(t *testing.T, path string, o bubble.Options) *txnNetwork {
	o.Addresses = append(o.Addresses, config.Address{Prefix: "stage", EgressPhase: 1})
	n, atBroker := new(txnNetwork), o
	atBroker.LinkRoutes = slices.Concat(orders, o.LinkRoutes)
	atBroker.AutoLinks = append(atBroker.AutoLinks,
		config.AutoLink{Address: "stage", ContainerID: "broker", ExternalAddress: "stage-queue", Capabilities: "queue"},
		config.AutoLink{Address: "stage", ContainerID: "broker", ExternalAddress: "stage-queue", Capabilities: "queue", In: true, Phase: 1})
	o.LinkRoutes, o.AutoLinks = nil, nil
	if path == txnPaths[0] {
		n.near = bubble.New(t, atBroker)
		n.far = n.near
	} else {
		n.mesh = bubble.NewMesh(t, o, "A")
		n.near = n.mesh.Router("A")
		if path == txnPaths[3] {
			n.far = n.mesh.AddEdge(atBroker, "F")
			n.cable = n.far.Join(n.near)
		} else {
			n.far = n.mesh.Add(atBroker, "B")
			n.cable = n.mesh.Join("A", "B", 1)
		}
		if path == txnPaths[2] {
			edge := n.mesh.AddEdge(o, "E")
			edge.Join(n.near)
			n.near = edge
		}
		n.mesh.Settle()
	}
	n.broker = n.addBroker(n.far, "broker")
	return n
}

func (n *txnNetwork) addBroker(r *bubble.Router, name string) *txnBroker {
	b := newTxnBroker(r, name)
	n.brokers = append(n.brokers, b)
	if n.settle(); n.mesh != nil {
		n.mesh.Soon()
	}
	return b
}

// onEachTxnPath runs f with a network of each kind, and checks that no transaction stays open.
func onEachTxnPath(t *testing.T, o bubble.Options, f func(*testing.T, *txnNetwork)) {
	for _, path := range txnPaths {
		t.Run(path, bubbles(func(t *testing.T) {
			n := newTxnNetwork(t, path, o)
			f(t, n)
			n.finish()
		}))
	}
}

func (n *txnNetwork) finish() {
	for len(n.clients) > 0 {
		n.crash(n.clients[0])
	}
	n.settle()
	for _, b := range n.brokers {
		if len(b.open) > 0 || slices.ContainsFunc(b.links, func(l *txnLink) bool { return l.queue == "" }) {
			b.T.Errorf("the clients have gone, but %s has a coordinator link or some of %d open transactions\n%s", b.name, len(b.open), b.Trace())
		}
	}
}

func (n *txnNetwork) client() *txnClient {
	n.containers++
	return n.adopt(n.near.Connect(fmt.Sprint("client", n.containers)))
}

// adopt makes a client of a peer that has a session.
func (n *txnNetwork) adopt(p *Peer) *txnClient {
	c := &txnClient{
		Peer: p, net: n,
		links: map[string]*clientLink{}, handles: map[uint32]*clientLink{}, outcomes: map[uint32]messaging.DeliveryState{},
	}
	n.clients = append(n.clients, c)
	return c
}

func (n *txnNetwork) crash(c *txnClient) {
	n.clients = slices.DeleteFunc(n.clients, func(o *txnClient) bool { return o == c })
	c.Drop()
}

func (n *txnNetwork) step() (any bool) {
	for _, b := range n.brokers {
		any = b.step() || any
	}
	for _, c := range n.clients {
		any = c.step() || any
	}
	return any
}

// settle lets everybody act until nothing happens.
func (n *txnNetwork) settle() {
	for n.step() {
	}
}
