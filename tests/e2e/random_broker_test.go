package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A trade is what clients and brokers do with the messages of one queue.
type trade struct {
	t      *testing.T
	rnd    *rand.Rand
	m      *bubble.Mesh
	kind   string
	redo   bool // what a lost receiver had goes to another one, and may come twice
	trace  []string
	sent   map[string]bool
	queue  []*kept
	stored map[string]*kept
	taken  map[string]int // by receivers, with the outcome accepted
	seen   map[string]int // by receivers
}

// kept is a message that the queue has accepted.
type kept struct {
	key      string
	body     []byte
	returned int  // times that it came back
	again    bool // it has come back as another message: its receivers had gone
	done     bool
}

func (w *trade) note(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf(format, args...))
}

func (w *trade) fatal(p *Peer, format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\n%s\n%s", strings.Join(w.trace[max(0, len(w.trace)-60):], "\n"), fmt.Sprintf(format, args...), p.Trace())
}

// key tells which message this is, and checks that it is whole.
func (w *trade) key(p *Peer, b []byte) string {
	key, whole := numberedKey(w.t, b)
	if !w.sent[key] || !whole {
		w.fatal(p, "message %q of %d bytes is not what was sent", key, len(b))
	}
	return key
}

// A queueBroker is one connection of a broker to a router.
type queueBroker struct {
	*trade
	r        *bubble.Router
	p        *Peer
	name     string
	links    map[[2]uint32]*brokerLink
	next     map[uint16]uint32 // delivery-ids
	ended    map[uint16]bool   // sessions that the broker has ended
	entities []entity
	gone     bool
}

type brokerLink struct {
	channel      uint16
	handle       uint32
	takes        bool // the broker receives
	count, limit uint32
	drain        bool
	id           uint32
	body         []byte // that has come
	open         bool
	settled      bool
	owes         []uint32         // outcomes
	owed         map[uint32]*kept // given
	last         map[uint32]string
	giving       *kept
	rest         []byte
}

func (b *queueBroker) connect() {
	b.p = b.r.Broker(b.name)
	b.links, b.next, b.ended, b.gone = make(map[[2]uint32]*brokerLink), make(map[uint16]uint32), make(map[uint16]bool), false
	b.note("%s connects to %s", b.name, b.r.ID)
}

func (b *queueBroker) drop() {
	b.note("%s drops", b.name)
	b.p.Drop()
	for _, l := range b.all() {
		b.lost(l)
	}
	b.gone = true
}

// all are the links in the order of their channels.
func (b *queueBroker) all() (list []*brokerLink) {
	for _, k := range slices.SortedFunc(maps.Keys(b.links), func(a, b [2]uint32) int { return int(a[0]<<8+a[1]) - int(b[0]<<8+b[1]) }) {
		list = append(list, b.links[k])
	}
	return list
}

// lost returns to the queue what a link has not settled.
func (b *queueBroker) lost(l *brokerLink) {
	for _, id := range slices.Sorted(maps.Keys(l.owed)) {
		b.back(l.owed[id])
	}
	if l.giving != nil && l.owed[l.id] == nil {
		b.back(l.giving)
	}
	l.owed, l.giving = nil, nil
	delete(b.links, [2]uint32{uint32(l.channel), l.handle})
}

func (w *trade) back(k *kept) {
	k.returned++
	w.queue = append(w.queue, k)
}

func (b *queueBroker) read() {
	if b.gone {
		return
	}
	for _, f := range b.p.All("") {
		b.heard(f)
	}
}

func (b *queueBroker) heard(f Frame) {
	code, _, _ := frames.PeekPerformative(f.Raw)
	switch code {
	case frames.PerformativeBegin:
		b.next[f.Channel] = 0
		b.p.Write(beginAnswer(f.Channel))
	case frames.PerformativeEnd:
		for _, l := range b.all() {
			if l.channel == f.Channel {
				b.lost(l)
			}
		}
		if !b.ended[f.Channel] {
			b.p.Write(On(f.Channel, &frames.End{}))
		}
		delete(b.ended, f.Channel)
	case frames.PerformativeAttach:
		var a frames.Attach
		f.Decode(&a)
		b.note("%s: [%d] %s is attached", b.name, f.Channel, a.Name)
		l := &brokerLink{channel: f.Channel, handle: a.Handle, takes: a.Role == amqp.RoleSender, owed: make(map[uint32]*kept), last: make(map[uint32]string)}
		b.p.Write(On(f.Channel, answerTo(&a)))
		if b.rnd.Intn(8) == 0 {
			b.note("%s: [%d] %s is refused", b.name, f.Channel, a.Name)
			b.p.Write(On(f.Channel, &frames.Detach{Handle: a.Handle, Closed: true, Error: notFound}))
			return
		}
		b.links[[2]uint32{uint32(f.Channel), a.Handle}] = l
	case frames.PerformativeDetach:
		var d frames.Detach
		f.Decode(&d)
		if l := b.links[[2]uint32{uint32(f.Channel), d.Handle}]; l != nil {
			b.note("%s: [%d] is detached", b.name, f.Channel)
			b.lost(l)
			b.p.Write(On(f.Channel, Detach(d.Handle, d.Closed)))
		}
	case frames.PerformativeFlow:
		var fl frames.Flow
		f.Decode(&fl)
		if l := b.links[[2]uint32{uint32(f.Channel), fl.Handle}]; fl.HasHandle && l != nil {
			if l.takes {
				l.count = uint32(fl.DeliveryCount)
			} else if l.limit, l.drain = uint32(fl.DeliveryCount)+fl.LinkCredit, fl.Drain; !fl.HasDeliveryCount {
				l.limit = fl.LinkCredit
			}
		}
	case frames.PerformativeTransfer:
		var t frames.Transfer
		payload := f.Decode(&t)
		l := b.links[[2]uint32{uint32(f.Channel), t.Handle}]
		if l == nil {
			return
		}
		if !l.open {
			if l.count == l.limit {
				b.fatal(b.p, "%s: a delivery beyond the credit: %s", b.name, f.Text)
			}
			l.count++
			l.id, l.body, l.settled = uint32(t.DeliveryID), nil, false
		}
		l.settled = l.settled || t.Settled
		l.body = append(l.body, payload...)
		if l.open = t.More && !t.Aborted; l.open || t.Aborted {
			return
		}
		if l.settled {
			b.store(l.body)
			return
		}
		l.owes = append(l.owes, l.id)
		l.last[l.id] = string(l.body)
	case frames.PerformativeDisposition:
		var d frames.Disposition
		f.Decode(&d)
		for id := uint32(d.First); id <= uint32(d.Last); id++ {
			b.outcome(f, d.Role, id, d.Settled, d.State)
		}
	default:
		b.fatal(b.p, "%s: unexpected %s", b.name, f.Text)
	}
}

func (b *queueBroker) store(body []byte) {
	key := b.key(b.p, body)
	k := &kept{key: key, body: body}
	if old := b.stored[key]; old != nil {
		if !b.redo && (b.kind != "fallback" || old.done) {
			b.fatal(b.p, "%s came to the queue twice", key)
		}
		old.again, k.returned = true, old.returned+1
	}
	b.note("%s stores %s", b.name, key)
	b.stored[key] = k
	b.queue = append(b.queue, b.stored[key])
}

// outcome hears what the router says of a delivery.
func (b *queueBroker) outcome(f Frame, role amqp.Role, id uint32, settled bool, state messaging.DeliveryState) {
	for _, l := range b.all() {
		if l.channel != f.Channel {
			continue
		}
		if l.takes && role == amqp.RoleSender {
			if i := slices.Index(l.owes, id); i >= 0 && settled { // the sender does not want to know
				l.owes = slices.Delete(l.owes, i, i+1)
				delete(l.last, id)
			}
			return
		}
		k := l.owed[id]
		if k == nil {
			continue
		}
		b.note("%s hears %v of %s", b.name, state.Kind, k.key)
		if !settled {
			continue
		}
		delete(l.owed, id)
		if state.Kind != messaging.StateAccepted {
			if k.again && !b.redo {
				b.fatal(b.p, "%s: %s is in the queue twice", b.name, k.key)
			}
			b.back(k)
			continue
		}
		if b.taken[k.key] == 0 && !k.again {
			b.fatal(b.p, "%s: nobody has accepted %s", b.name, k.key)
		}
		k.done = true
	}
}

// settle gives the i-th outcome that a link owes.
func (b *queueBroker) settle(l *brokerLink, i int, state messaging.DeliveryState) {
	id := l.owes[i]
	l.owes = slices.Delete(l.owes, i, i+1)
	if state.Kind == messaging.StateAccepted {
		b.store([]byte(l.last[id]))
	}
	delete(l.last, id)
	b.p.Write(On(l.channel, Settle(id, state)))
}

func (b *queueBroker) step(calm bool) {
	b.read()
	if b.gone {
		if calm || b.rnd.Intn(4) == 0 {
			b.connect()
		}
		return
	}
	if !calm && b.rnd.Intn(40) == 0 {
		b.drop()
		return
	}
	for _, l := range b.all() {
		k := b.rnd.Intn(60)
		switch {
		case !calm && k == 0:
			b.note("%s: [%d] is detached by the broker", b.name, l.channel)
			b.lost(l)
			b.p.Write(On(l.channel, &frames.Detach{Handle: l.handle, Closed: true, Error: notFound}))
		case !calm && k == 1:
			b.note("%s: [%d] is ended by the broker", b.name, l.channel)
			b.lost(l)
			b.ended[l.channel] = true
			b.p.Write(On(l.channel, &frames.End{Error: notFound}))
		case l.takes && (calm || k < 20):
			n := uint32(b.rnd.Intn(6))
			if calm {
				n = 20
			}
			fl := Flow(l.handle, l.count, n)
			fl.Drain = !calm && b.rnd.Intn(5) == 0
			l.limit = l.count + n
			b.p.Write(On(l.channel, fl))
			for calm && len(l.owes) > 0 {
				b.settle(l, 0, messaging.Accepted)
			}
		case l.takes && len(l.owes) > 0:
			b.settle(l, b.rnd.Intn(len(l.owes)), []messaging.DeliveryState{messaging.Accepted, messaging.Accepted, messaging.Accepted, messaging.Released, messaging.Rejected(nil)}[b.rnd.Intn(5)])
		case !l.takes:
			for range 20 {
				if !b.give(l, calm) || !calm {
					break
				}
			}
		}
	}
}

// give sends something of what there is credit for.
func (b *queueBroker) give(l *brokerLink, calm bool) bool {
	if l.giving == nil && l.drain && len(b.queue) == 0 {
		f := Flow(l.handle, l.limit, 0)
		l.count, f.Drain, l.drain = l.limit, true, false
		b.p.Write(On(l.channel, f))
		return false
	}
	if b.p.Window(l.channel) < 1 {
		return false
	}
	f := Next(l.handle)
	if l.giving == nil {
		if len(b.queue) == 0 || int32(l.limit-l.count) <= 0 {
			return false
		}
		l.giving, b.queue = b.queue[0], b.queue[1:]
		l.rest, l.id = l.giving.body, b.next[l.channel]
		l.owed[l.id] = l.giving
		f = Transfer(l.handle, l.id)
		b.next[l.channel]++
		l.count++
		b.note("%s: [%d] gives %s as %d", b.name, l.channel, l.giving.key, l.id)
	} else if !calm && b.rnd.Intn(8) == 0 {
		b.note("%s: [%d] aborts %s", b.name, l.channel, l.giving.key)
		b.p.Write(Frame{Channel: l.channel, Body: Abort(l.handle)})
		if l.owed[l.id] != nil {
			b.back(l.giving)
			delete(l.owed, l.id)
		}
		l.giving = nil
		return true
	}
	n := min(len(l.rest), 1+b.rnd.Intn(14_000))
	f.More = n < len(l.rest)
	b.p.Write(With(f, l.rest[:n]).On(l.channel))
	if l.rest = l.rest[n:]; len(l.rest) == 0 {
		l.giving = nil
	}
	return true
}

// An entity is a linkRoute or autoLink that leads to a broker; its id is 0 while it is not there.
type entity struct {
	b  *queueBroker
	in bool // the broker sends
	id uint64
}

func (e *entity) create() {
	direction := map[bool]string{false: "in", true: "out"}[e.in]
	switch l := (config.AutoLink{Address: "q", ContainerID: e.b.name, In: e.in}); {
	case e.b.kind == "fallback":
		l.Fallback = true
		e.id = e.b.r.CreateAutoLink(l)
	case e.b.kind == "auto-links":
		l.Phase = map[bool]int{true: 1}[e.in]
		e.id = e.b.r.CreateAutoLink(l)
	default:
		e.id, _ = e.b.r.CreateLinkRoute(bubble.Route(e.b.t, config.LinkRoute{Prefix: "q", Direction: direction, ContainerID: e.b.name}))
	}
	e.b.note("entity %d, %v, leads to %s", e.id, e.in, e.b.name)
}

// toggle deletes the entity, or creates it.
func (e *entity) toggle() {
	if e.id == 0 {
		e.create()
		return
	}
	e.b.note("entity %d is deleted", e.id)
	remove := e.b.r.DeleteLinkRoute
	if e.b.kind != "link routes" {
		remove = e.b.r.DeleteAutoLink
	}
	if err := remove(e.id); err != nil {
		e.b.fatal(e.b.p, "%v", err)
	}
	e.id = 0
}

// A trader is a client with one link.
type trader struct {
	*trade
	r     *bubble.Router
	p     *Peer
	name  string
	sends bool
	state string // of the link: "", asked, attached, detaching

	next, count, limit uint32
	drain              bool
	owed               map[uint32]string // outcomes that a sender waits for
	waived             map[uint32]string // that may still come: of links that have been detached, and of aborts
	rest               []byte
	id                 uint32
	body               []byte // that a receiver gets
	open               bool
	over               bool
	unsettled          []uint32
	keys               map[uint32]string
	proofs             int // messages to be sent when all is calm again
}

func (c *trader) connect() {
	c.p = c.r.Connect(c.name)
	c.next, c.owed, c.waived = 0, nil, make(map[uint32]string)
	c.fresh()
}

func (c *trader) fresh() {
	c.state, c.count, c.limit, c.drain = "", 0, 0, false
	c.rest, c.open, c.unsettled = nil, false, nil
	maps.Copy(c.waived, c.owed)
	c.owed, c.keys = make(map[uint32]string), make(map[uint32]string)
}

func (c *trader) read() {
	for _, f := range c.p.All("") {
		code, _, _ := frames.PeekPerformative(f.Raw)
		switch code {
		case frames.PerformativeAttach:
			if c.state == "asked" {
				c.state = "attached"
			}
		case frames.PerformativeDetach:
			c.note("%s: %s", c.name, f.Text)
			if c.state != "detaching" {
				c.p.Write(Detach(0, true))
			}
			c.fresh()
		case frames.PerformativeFlow:
			var fl frames.Flow
			f.Decode(&fl)
			if !fl.HasHandle {
				continue
			}
			if c.sends {
				c.limit, c.drain = uint32(fl.DeliveryCount)+fl.LinkCredit, fl.Drain
			} else if fl.Drain {
				c.count = uint32(fl.DeliveryCount)
			}
		case frames.PerformativeDisposition:
			var d frames.Disposition
			f.Decode(&d)
			for id := uint32(d.First); id <= uint32(d.Last); id++ {
				c.outcome(f, id, &d)
			}
		case frames.PerformativeTransfer:
			c.arrived(f)
		default:
			c.fatal(c.p, "%s: unexpected %s", c.name, f.Text)
		}
	}
}

func (c *trader) outcome(f Frame, id uint32, d *frames.Disposition) {
	if !c.sends {
		return
	}
	key := cmp.Or(c.owed[id], c.waived[id])
	if key == "" {
		c.fatal(c.p, "%s: an outcome that is not owed: %s", c.name, f.Text)
	}
	c.note("%s hears %v of %s", c.name, d.State.Kind, key)
	if d.State.Kind == messaging.StateAccepted && c.stored[key] == nil && (c.kind != "fallback" || c.taken[key] == 0) {
		c.fatal(c.p, "%s: the queue has not accepted %s", c.name, key)
	}
	if d.Settled {
		delete(c.owed, id)
		delete(c.waived, id)
	}
}

func (c *trader) arrived(f Frame) {
	var t frames.Transfer
	payload := f.Decode(&t)
	if !c.open {
		if c.count == c.limit {
			c.fatal(c.p, "%s: a delivery beyond the credit: %s", c.name, f.Text)
		}
		c.count++
		c.id, c.body = uint32(t.DeliveryID), nil
	}
	c.body = append(c.body, payload...)
	if c.open = t.More && !t.Aborted; c.open || t.Aborted {
		return
	}
	key := c.key(c.p, c.body)
	c.note("%s gets %s as %d", c.name, key, c.id)
	if c.seen[key]++; c.redo {
		c.note("%s for the %d. time", key, c.seen[key])
	} else if c.kind == "fallback" {
		if k := c.stored[key]; c.taken[key] > 0 && (k == nil || k.returned == 0) {
			c.fatal(c.p, "%s: %s comes again after it has been accepted", c.name, key)
		}
	} else if c.stored[key] == nil || c.seen[key] > 1+c.stored[key].returned {
		c.fatal(c.p, "%s: %s came %d times, and not because it had returned to the queue", c.name, key, c.seen[key])
	}
	c.unsettled = append(c.unsettled, c.id)
	c.keys[c.id] = key
}

func (c *trader) settle(i int, state messaging.DeliveryState) {
	id := c.unsettled[i]
	c.unsettled = slices.Delete(c.unsettled, i, i+1)
	if state.Kind == messaging.StateAccepted {
		c.taken[c.keys[id]]++
	}
	c.note("%s says %v of %s", c.name, state.Kind, c.keys[id])
	c.p.Write(Settle(id, state))
}

func (c *trader) step(calm bool) {
	if calm || c.rnd.Intn(3) > 0 {
		c.read()
	}
	k := c.rnd.Intn(40)
	switch {
	case !calm && k == 0:
		c.note("%s drops", c.name)
		c.p.Drop()
		c.connect()
	case c.state == "":
		a := Receiving(c.name, 0, "q")
		if c.sends {
			a = Sending(c.name, 0, "q")
		}
		c.state = "asked"
		c.p.Write(a)
	case !calm && k == 1 && c.state != "detaching":
		c.note("%s detaches", c.name)
		c.state = "detaching"
		c.p.Write(Detach(0, c.rnd.Intn(2) == 0))
	case c.state != "attached":
	case c.sends && (!calm || c.rest != nil || c.proofs > 0):
		c.send(calm)
	case c.sends:
	case calm:
		for len(c.unsettled) > 0 {
			c.settle(0, messaging.Accepted)
		}
		if int32(c.limit-c.count) < 5 {
			c.limit = c.count + 20
			c.p.Write(Flow(0, c.count, 20))
		}
	case k < 15:
		c.read()
		if c.state != "attached" {
			return
		}
		n := uint32(c.rnd.Intn(6))
		f := Flow(0, c.count, n)
		f.Drain = c.rnd.Intn(4) == 0
		c.limit = c.count + n
		c.p.Write(f)
		synctest.Wait()
	case len(c.unsettled) > 0:
		c.settle(c.rnd.Intn(len(c.unsettled)), []messaging.DeliveryState{messaging.Accepted, messaging.Accepted, messaging.Released, messaging.Modified(true, false, nil)}[c.rnd.Intn(4)])
	}
}

func (c *trader) send(calm bool) {
	if c.p.Window(0) < 1 {
		return
	}
	f := Next(0)
	if c.rest == nil {
		c.read()
		if c.state != "attached" {
			return
		}
		if int32(c.limit-c.count) <= 0 {
			return
		}
		if c.drain && c.rnd.Intn(2) == 0 {
			c.count, c.drain = c.limit, false
			c.p.Write(Drain(Flow(0, c.limit, 0)))
			return
		}
		key := fmt.Sprintf("%s/%d", c.name, len(c.sent))
		c.sent[key] = true
		c.rest = numbered(key, []int{0, 10, 100, 3000, 60_000}[c.rnd.Intn(5)])
		c.id = c.next
		f = Transfer(0, c.id)
		if c.rnd.Intn(4) == 0 {
			f = Settled(0, c.id)
		} else {
			c.owed[c.id] = key
		}
		if calm {
			c.proofs--
		}
		c.next++
		c.count++
		c.note("%s sends %s as %d", c.name, key, c.id)
	} else if !calm && c.rnd.Intn(10) == 0 {
		c.note("%s aborts %s", c.name, c.owed[c.id])
		c.p.Write(Abort(0))
		c.rest, c.waived[c.id] = nil, c.owed[c.id]
		delete(c.owed, c.id)
		return
	}
	n := min(len(c.rest), 1+c.rnd.Intn(14_000))
	f.More = n < len(c.rest)
	c.p.Write(With(f, c.rest[:n]))
	if c.rest = c.rest[n:]; len(c.rest) == 0 {
		c.rest = nil
	}
}

// Whatever clients, brokers and connections do, every message that a queue has accepted gets
// from there to a client, and comes again only if it had returned; each sender hears of each message what the
// queue has said, and nothing is left.
func TestRandomBrokers(t *testing.T) {
	slow.UnderRace(t)
	seeds := 40
	if testing.Short() {
		seeds = 3
	}
	for _, kind := range []string{"link routes", "auto-links", "fallback"} {
		for seed := range seeds {
			t.Run(fmt.Sprintf("%s/%d", kind, seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { randomBrokers(t, kind, int64(seed)) })
			})
		}
	}
}

func randomBrokers(t *testing.T, kind string, seed int64) {
	w := &trade{t: t, kind: kind, rnd: rand.New(rand.NewSource(seed)), sent: make(map[string]bool), stored: make(map[string]*kept), taken: make(map[string]int), seen: make(map[string]int)}
	o := bubble.Options{
		PipeBytes: 8192,
		Limits:    config.Limits{LinkCapacity: 8, LinkBytes: 200_000, OutgoingHigh: 30_000, OutgoingLow: 10_000, UnboundBytes: []int64{1, 20_000}[seed%2]},
	}
	switch kind {
	case "auto-links":
		o.Addresses = []config.Address{{Prefix: "q", EgressPhase: 1}}
	case "fallback":
		o.Addresses = []config.Address{{Prefix: "q", Fallback: true}}
	}
	if w.redo = kind != "link routes" && seed%4 == 3; w.redo {
		o.Addresses[0].Redeliver = true
	}
	ids := []string{"A", "B", "C"}[:1+w.rnd.Intn(3)]
	w.m = bubble.NewMesh(t, o, ids...)
	var cables []*bubble.Cable
	for i := range len(ids) - 1 {
		cables = append(cables, w.m.Join(ids[i], ids[i+1], 1))
	}
	interior := ids
	var edge *bubble.Router
	var uplink *bubble.Cable
	if w.rnd.Intn(2) == 0 {
		edge = w.m.AddEdge(o, "E")
		uplink = edge.Join(w.m.Router(ids[w.rnd.Intn(len(ids))]))
		ids = append(ids, "E")
	}
	w.m.Settle()
	some := func() *bubble.Router { return w.m.Router(ids[w.rnd.Intn(len(ids))]) }
	var brokers []*queueBroker
	served := make(map[*bubble.Router]bool)
	for i := range 1 + w.rnd.Intn(2) {
		b := &queueBroker{trade: w, r: some(), name: fmt.Sprint("broker", i)}
		brokers = append(brokers, b)
		if kind == "link routes" {
			addRoutes(t, b.r, config.LinkRoute{Prefix: "q", Direction: "in"}, config.LinkRoute{Prefix: "q", Direction: "out"})
		}
		b.entities = []entity{{b: b}, {b: b, in: true}}
		for i := range b.entities {
			b.entities[i].create()
		}
		served[b.r] = true
		b.connect()
	}
	for _, id := range ids {
		if r := w.m.Router(id); kind == "link routes" && !served[r] {
			addRoutes(t, r, config.LinkRoute{Prefix: "q", Direction: "in"}, config.LinkRoute{Prefix: "q", Direction: "out"})
		}
	}
	w.m.Soon()
	var clients []*trader
	for i := range 6 {
		c := &trader{trade: w, r: some(), name: fmt.Sprint("client", i), sends: i%2 == 0, proofs: 2 - i%2*2}
		clients = append(clients, c)
		c.connect()
	}
	for range 600 {
		switch k := w.rnd.Intn(30); {
		case k == 0:
			wait(w.rnd.Intn(3))
		case k == 1 && len(cables) > 0 && w.rnd.Intn(5) == 0:
			i := w.rnd.Intn(len(cables))
			w.note("%s and %s lose their connection", ids[i], ids[i+1])
			cables[i].Cut()
			cables[i] = w.m.Join(ids[i], ids[i+1], 1)
		case k == 3 && edge != nil && w.rnd.Intn(5) == 0:
			to := interior[w.rnd.Intn(len(interior))]
			w.note("E loses its uplink, and connects to %s", to)
			uplink.Cut()
			uplink = edge.Join(w.m.Router(to))
		case k == 2 && w.rnd.Intn(5) == 0:
			e := &brokers[w.rnd.Intn(len(brokers))].entities[w.rnd.Intn(2)]
			e.toggle()
		case k < 10:
			brokers[w.rnd.Intn(len(brokers))].step(false)
		default:
			clients[w.rnd.Intn(len(clients))].step(false)
		}
	}
	w.note("calm")
	for _, b := range brokers {
		for i := range b.entities {
			if e := &b.entities[i]; e.id == 0 {
				e.create()
			}
		}
	}
	quiet := 0
	for range 400 {
		for _, b := range brokers {
			b.step(true)
		}
		for _, c := range clients {
			c.step(true)
		}
		wait(1)
		if quiet++; !w.done(brokers, clients) {
			quiet = 0
		}
		if quiet > 5 {
			break
		}
	}
	for _, c := range clients {
		if len(c.owed) > 0 || c.rest != nil || c.proofs > 0 {
			w.fatal(c.p, "%s has no outcome for %v, %d bytes and %d messages to send, link %s", c.name, c.owed, len(c.rest), c.proofs, c.state)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(w.stored)) {
		if k := w.stored[key]; !k.done {
			w.fatal(brokers[0].p, "%s is not settled at the queue; %d there, receivers have accepted it %d times", key, len(w.queue), w.taken[key])
		}
	}
	w.m.Idle()
	if t.Failed() {
		w.fatal(brokers[0].p, "not idle")
	}
	t.Logf("%d sent, %d stored", len(w.sent), len(w.stored))
}

func (w *trade) done(brokers []*queueBroker, clients []*trader) bool {
	for _, c := range clients {
		if len(c.owed) > 0 || c.rest != nil || len(c.unsettled) > 0 || c.proofs > 0 {
			return false
		}
	}
	for _, k := range w.stored {
		if !k.done {
			return false
		}
	}
	return true
}
