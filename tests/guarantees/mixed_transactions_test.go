package guarantees

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// In runs with a link route, clients also send to a second broker in transactions, which they commit, roll back or abandon.
// Each transaction takes effect completely or not at all, as its client is told, and none stays open.

const (
	bankID       = "bank"
	bankWaypoint = "vault" // every second client attaches a link to it before the coordinator
)

var bankRoutes = []config.LinkRoute{
	{Prefix: bankID, Direction: "in", ContainerID: bankID}, {Prefix: "$coordinator", Direction: "in", ContainerID: bankID},
}

// A bank is that broker, with what its clients have done. It has random numbers of its own.
type bank struct {
	rng      *rand.Rand
	conn     *conn
	open     map[string][]string // the messages of each transaction
	stored   map[string]int
	declared int
	served   int // messages from the waypoint
	recovery *recovery
	clients  []*transactor
}

// described returns a described list that begins with a txn-id.
func described(prefix string, descriptor uint64, id string, flag ...bool) []byte {
	w := encoding.BeginComposite([]byte(prefix), descriptor)
	w.Binary([]byte(id))
	for _, f := range flag {
		w.Bool(f, true)
	}
	return w.End()
}

// txnID is the opposite of described.
func txnID(b []byte) (id string, flag bool) {
	d := encoding.NewDecoder(b)
	code, _ := d.Descriptor()
	f := d.Fields("list", 2)
	id = string(f.Binary("txn-id"))
	return id, code == encoding.DescDischarge && f.Flag("fail")
}

const (
	amqpValue = "\x00\x53\x77"
	declare   = amqpValue + "\x00\x53\x31\x45"
)

// connectBank connects the broker to a router that has started. Its open transactions have ended with the last connection.
func (m *mixed) connectBank(at *bubble.Router) {
	b := &m.bank
	if b.rng == nil {
		b.rng, b.stored = m.random("transactions"), map[string]int{}
	}
	b.conn, b.open = m.dial(bankID, site{router: at}, config.RoleRouteContainer), map[string][]string{}
	b.recovery = &m.recovery
	b.conn.accept = func(l *link) {
		if l.sending {
			b.serveVault(m.run, l)
			return
		}
		l.onBytes = func(d delivery, payload []byte) { l.settle(d, b.handle(m.run, d.state, payload)) }
		l.onChange = func() { l.topUp(brokerCredit) }
	}
}

func (b *bank) handle(r *run, state messaging.DeliveryState, payload []byte) messaging.DeliveryState {
	if b.recovery.store(payload) {
		return messaging.Accepted
	}
	if string(payload) == declare {
		b.declared++
		id := fmt.Sprint(b.declared)
		b.open[id] = nil
		return messaging.DeliveryState{Kind: messaging.StateDeclared, Raw: described("", encoding.DescDeclared, id)}
	}
	discharge := state.Kind != messaging.StateTransactional
	if discharge {
		state.Raw = payload[len(amqpValue):]
	}
	id, fail := txnID(state.Raw)
	sent, open := b.open[id]
	switch {
	case !open:
		r.violation("unknown transaction at the broker", "%q", id)
	case !discharge:
		name, _, _ := bytes.Cut(payload[bytes.Index(payload, []byte("transactor")):], []byte{0})
		b.open[id] = append(sent, string(name))
	default:
		delete(b.open, id)
		for _, name := range sent {
			if !fail {
				b.stored[name]++
			}
		}
	}
	return messaging.Accepted
}

// A transactor is a client with one transaction.
type transactor struct {
	name     string
	began    time.Time
	renewed  time.Time // if set, its patience counts from here
	session  *session
	ending   string // commit, rollback or crash
	messages int
	work     []string                                             // what the broker has after a commit
	queue    []outgoing                                           // not sent yet
	offset   int                                                  // into the first of them
	expect   map[*link]map[*message]func(messaging.DeliveryState) // who gets the outcomes
	answer   messaging.StateKind                                  // to the discharge
}

type outgoing struct {
	link      *link
	state     messaging.DeliveryState
	payload   []byte
	onOutcome func(messaging.DeliveryState)
}

// transact sometimes starts a transactor.
func (m *mixed) transact() {
	b := &m.bank
	if b.rng == nil || len(m.live) == 0 || b.rng.IntN(8) != 0 {
		return
	}
	x := &transactor{
		name: fmt.Sprint("transactor", len(b.clients)), began: time.Now(), messages: 1 + b.rng.IntN(4),
		ending: pick(b.rng, []string{"commit", "commit", "rollback", "crash"}),
	}
	b.clients = append(b.clients, x)
	at, size := pick(b.rng, m.live), pick(b.rng, []int{100, 100, 100_000})
	m.logf("%s at %s sends %d messages of %d bytes before a %s", x.name, at.ID, x.messages, size, x.ending)
	x.session = m.dial(x.name, site{router: at}, config.RoleNormal).begin(0, false, sessionWindow)
	var out []*link
	if len(b.clients)%2 == 0 {
		out = append(out, x.attach(amqptest.Sending("early", 3, bankWaypoint)))
	}
	coordinator := x.attach(coordinatorAttach())
	out = append(out, x.attach(amqptest.Sending("one", 1, bankID+"/one")), x.attach(amqptest.Sending("two", 2, bankID+"/two")))
	x.queue = []outgoing{{link: coordinator, payload: []byte(declare), onOutcome: func(s messaging.DeliveryState) {
		if s.Kind != messaging.StateDeclared {
			return
		}
		id, _ := txnID(s.Raw)
		state := messaging.DeliveryState{Kind: messaging.StateTransactional, Raw: described("", encoding.DescTransactionalState, id)}
		for i := range x.messages {
			payload := append(raw.DataHeader(size), make([]byte, size)...)
			x.work = append(x.work, fmt.Sprint(x.name, "/", i))
			copy(payload[len(payload)-size:], x.work[i])
			x.queue = append(x.queue, outgoing{link: out[i%len(out)], state: state, payload: payload, onOutcome: func(messaging.DeliveryState) {}})
		}
		x.discharge(coordinator, id)
	}}}
	x.poll(m.run)
}

// attach attaches a link for outgoing messages, or a receiver.
func (x *transactor) attach(a *frames.Attach) *link {
	l, outcomes := x.session.attach(a), map[*message]func(messaging.DeliveryState){}
	l.presettled, l.next = false, func() *message { return nil }
	l.onOutcome = func(key *message, s messaging.DeliveryState) { outcomes[key](s) }
	if x.expect == nil {
		x.expect = map[*link]map[*message]func(messaging.DeliveryState){}
	}
	x.expect[l] = outcomes
	return l
}

// discharge ends the transaction and the connection.
func (x *transactor) discharge(coordinator *link, id string) {
	last := outgoing{link: coordinator, onOutcome: func(s messaging.DeliveryState) { x.answer = s.Kind; x.session.conn.close() }}
	if x.ending != "crash" {
		last.payload = described(amqpValue, encoding.DescDischarge, id, x.ending == "rollback")
	}
	x.queue = append(x.queue, last)
}

// poll sends what credit and window allow, again and again. A client that has lost a link or waited for long gives up.
func (x *transactor) poll(r *run) {
	c := x.session.conn
	for len(x.queue) > 0 && !c.closing && x.sendFrame(&x.queue[0]) {
	}
	if time.Since(latest(x.began, x.renewed)) > transactionPatience || slices.ContainsFunc(c.links, func(l *link) bool { return l.ended }) {
		c.close()
	}
	if !c.closing {
		r.after(50*time.Millisecond, func() { x.poll(r) })
	}
}

const transactionPatience = 30 * time.Second

func (x *transactor) sendFrame(o *outgoing) bool {
	l, s := o.link, x.session
	if o.payload == nil {
		s.conn.abort()
		return false
	}
	if !l.open() || x.offset == 0 && l.credit() == 0 || int32(s.windowEnd-s.nextOutgoing) <= 0 {
		return false
	}
	if x.offset == 0 {
		key := new(message)
		l.unsettled[s.nextDelivery], x.expect[l][key] = key, o.onOutcome
		s.nextDelivery++
		l.count++
	}
	t, n := amqptest.Transfer(l.handle, uint32(s.nextDelivery-1)), min(len(o.payload)-x.offset, s.conn.frame-200)
	t.State, t.More = o.state, x.offset+n < len(o.payload)
	s.conn.out = append(frames.AppendTransferFrame(s.conn.out, s.channel, t, n), o.payload[x.offset:x.offset+n]...)
	s.conn.wake.Broadcast()
	s.nextOutgoing++
	if x.offset += n; !t.More {
		x.queue, x.offset = x.queue[1:], 0
	}
	return true
}

func (m *mixed) checkTransactions() {
	b := &m.bank
	for _, x := range b.clients {
		m.eventually(transactionPatience+time.Second, func() bool { return x.session.conn.closing })
	}
	if b.conn != nil && !m.eventually(timeout, func() bool { return len(b.open) == 0 }) {
		m.violation("transaction left open", "%d at the broker", len(b.open))
	}
	want := map[string]int{} // the router may give the message of a client that has crashed to the next one
	for _, x := range b.clients {
		if inDoubt := x.answer == messaging.StateNone; x.ending == "commit" && (x.answer == messaging.StateAccepted || inDoubt && len(x.work) > 0 && b.stored[x.work[0]] > 0) {
			for _, name := range x.work {
				want[name]++
			}
		}
	}
	for _, x := range b.clients {
		for _, name := range x.work {
			if b.stored[name] != want[name] {
				m.violation("transaction not atomic", "%s is stored %d times after a %s that was %v", name, b.stored[name], x.ending, x.answer)
			}
		}
		if x.ending != "crash" && x.answer != messaging.StateAccepted && !m.disrupted(x.began, x.began.Add(transactionPatience)) {
			m.violation("discharge failed without a fault", "the %s of %s was %v", x.ending, x.name, x.answer)
		}
	}
}
