package forward

import (
	"slices"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/lock"
	"sluice/router/topic"
)

// Bindings. An address may pass on what comes by the subject of each message: other addresses
// get a branch of it (links.Delivery.Branch). A branch is sent settled, and takes a place of
// the sender until it has left. So the slowest of the receivers sets the pace in the end, as
// for messages that go to all. Receivers of the address itself get the message, too. If there
// are none, its sender hears that it is accepted as soon as somebody gets a branch.

// spread is what an address has of this.
type spread struct {
	by atomic.Pointer[Spread] // nil for nearly all addresses
}

// A Spread says who else gets the messages of an address.
type Spread struct {
	// Find returns where messages for a text and a phase go; nil if nobody takes them.
	Find func(to []byte, phase byte) (*Address, *amqp.Error)
	// Alternate gets what no binding takes; nil for nobody.
	Alternate *Target

	Received, Forwarded, Diverted, Dropped atomic.Uint64

	mu       lock.RWMutex[Spread] // guards bindings
	bindings *topic.Tree[*Binding]
}

// NewSpread returns a Spread without bindings, whose keys are written in this way.
func NewSpread(m topic.Method) *Spread { return &Spread{bindings: topic.NewTree[*Binding](m)} }

// A Target is an address that gets branches. Bindings to the same one share it, so that it
// gets each message once.
type Target struct {
	Text  string
	Phase byte // as in its key
}

// A Binding has a target get the messages whose subject it matches.
type Binding struct {
	*Target
	Matched atomic.Uint64
}

// Bind puts a binding into force.
func (x *Spread) Bind(key string, b *Binding) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.bindings.Add(key, b)
}

// Unbind ends one that was bound with this key.
func (x *Spread) Unbind(key string, b *Binding) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.bindings.Remove(key, b)
}

// targets adds to list where a message with this subject goes, each target once.
func (x *Spread) targets(list []*Target, subject string) []*Target {
	x.mu.RLock()
	defer x.mu.RUnlock()
	x.bindings.Match(subject, func(b *Binding) {
		b.Matched.Add(1)
		if !slices.Contains(list, b.Target) {
			list = append(list, b.Target)
		}
	})
	return list
}

// SetSpread has x spread the messages of the address, which other routers hear of; nil ends
// that.
func (a *Address) SetSpread(x *Spread) {
	a.mu.Lock()
	had, n := a.dests.public > 0, 1
	if x == nil {
		n = -1
	}
	a.spread.by.Store(x)
	a.dests.public += int32(n)
	a.summaryChanged(nil)
	a.sides.count(&Destination{address: a}, n)
	a.hooks.tell(a.hooks.Receivers, a, had, a.dests.public > 0)
	if len(a.dests.list) == 0 {
		a.deserted(nil)
	}
	a.mu.Unlock()
}

// deserted moves the gate of an address without destinations. Bindings and topics still take what comes.
func (a *Address) deserted(by *transport.Conn) {
	gate := links.GateClosed
	if a.spread.by.Load() != nil || a.isTopic() {
		gate = links.GateOpen
	}
	a.senders.set(gate, by)
}

// Spreads tells whether bindings get the messages of the address.
func (a *Address) Spreads() bool { return a.spread.by.Load() != nil }

// outgoing are the branches of a batch for one target.
type outgoing struct {
	*Target
	to    *Address
	batch []*links.Delivery
}

// spread makes the branches of a batch that has come to a, and returns what a has receivers
// of its own for.
func (x *Spread) spread(a *Address, r *links.Receiver, batch []*links.Delivery) (rest []*links.Delivery) {
	by, batch := r.Conn(), links.Singly(batch)
	a.mu.Lock()
	own := !a.dests.nowhere(&lane{Provenance: links.Provenance{Side: r.Peer().Side}})
	a.mu.Unlock()
	own = own || a.isTopic() && len(a.topic.match(nil, a.topic.name)) > 0
	x.Received.Add(uint64(len(batch)))
	var out []outgoing
	var targets []*Target // of one message
	rest = batch[:0]
	// Bindings of a target may lead back here: then the message gets to each address once.
	circles := func(t *Target) bool { to := x.out(&out, t).to; return to != nil && to.Spreads() }
	for _, d := range batch {
		targets = x.targets(targets[:0], string(d.Subject()))
		if !d.Reached() && slices.ContainsFunc(targets, circles) {
			d.Reach(a.Key)
		}
		n := 0
		for _, t := range targets {
			n += x.branch(&out, d, t)
		}
		if n == 0 && !own && x.Alternate != nil {
			if !d.Reached() && circles(x.Alternate) {
				d.Reach(a.Key)
			}
			n = x.branch(&out, d, x.Alternate)
			x.Diverted.Add(uint64(n))
		}
		if n > 0 || own {
			x.Forwarded.Add(1)
		} else {
			x.Dropped.Add(1)
		}
		switch {
		case own:
			rest = append(rest, d)
		case n > 0:
			d.DropBy(by, messaging.Accepted)
		case !a.move(d, by):
			a.Stats.undelivered(d, 1, &a.Stats.DroppedNoDestination)
			d.DropBy(by, d.Declined())
		}
	}
	for _, o := range out {
		if len(o.batch) > 0 {
			o.to.countIngress(r, o.batch, true)
			o.to.route(r, o.batch)
		}
	}
	return rest
}

// out returns what there is for a target, and makes room for it.
func (x *Spread) out(all *[]outgoing, t *Target) *outgoing {
	i := slices.IndexFunc(*all, func(o outgoing) bool { return o.Target == t })
	if i < 0 {
		to, _ := x.Find([]byte(t.Text), t.Phase)
		i, *all = len(*all), append(*all, outgoing{Target: t, to: to})
	}
	return &(*all)[i]
}

// branch adds a branch of d for a target, unless it has been there. It returns 0 if nobody takes
// it there.
func (x *Spread) branch(out *[]outgoing, d *links.Delivery, t *Target) int {
	o := x.out(out, t)
	if o.to == nil || !o.to.Takes() {
		return 0
	}
	key := o.to.Key
	if o.to.unlinked() {
		key += t.Text
	}
	if d.Reached() && !d.Reach(key) {
		return 1
	}
	phase := t.Phase
	if p := o.to.phase(); o.to.Key[0] == 'M' {
		phase = p
	}
	o.batch = append(o.batch, d.Branch(t.Text, phase))
	return 1
}
