package links

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/links/internal/settle"
)

// A Tapper chooses the messages that are observed. It is called under the lock of the sender's connection,
// before the messages are forwarded, and must not wait.
type Tapper interface {
	// Arrived sees each batch of a link, and returns the same messages in the same order. It may take runs apart.
	Arrived(batch []*Delivery) []*Delivery
	// Branched sees the message that an exchange has made of d for another address.
	Branched(d, branch *Delivery)
}

// A TapID identifies an observed message in all routers: the tap, and a number that the first router has chosen.
type TapID [2]uint64

// keyTap has the TapIDs of a message as one binary. It goes only to sluice routers; older ones remove it.
const keyTap = "\xa3\x0cx-opt-qd.tap"

const (
	// MaxTaps is how many taps a router has at most, and so how many observe one message.
	MaxTaps    = 15
	tapIDBytes = 16

	maxTapAnnotation = len(keyTap) + 2 + MaxTaps*tapIDBytes
	// maxRejection is the longest rejected outcome whose error an Observation keeps.
	maxRejection = 1 << 10
)

// An Observation follows one message and its branches through this router. It holds no reference to them,
// so whoever reads it delays nothing.
type Observation struct {
	id    TapID
	first *Trail       // that of the message itself
	open  atomic.Int32 // the message and its branches, until they are released

	mu   mutex[Observation] // guards seen
	seen Observed
}

// Observed is what an Observation has seen so far.
type Observed struct {
	Head     []byte // the first bytes of the message
	Size     int64
	Complete bool // all of it has arrived
	Aborted  bool
	// Outcome is what the sender was told, at Settled. Without one, Settled is when the message left the router.
	Outcome messaging.DeliveryState
	Settled int64 // clock.Now
	// Fate is the strongest among the copies that have ended, if HasFate.
	Fate    Fate
	HasFate bool
	// Receivers are the first of Copies. NextRouters has an ID for each of the first copies that went to a router.
	Receivers   []Leg
	Copies      int
	NextRouters []string
	Ended       bool // the router has nothing more to do with the message
}

// Observe starts to follow a single message, of which it keeps as many bytes as keep returns for those that have
// arrived. Only a Tapper calls it.
func (d *Delivery) Observe(id TapID, keep func(head []byte) int) *Observation {
	if d.trail == nil {
		d.trail = &Trail{onlyTapped: true}
	}
	o := &Observation{id: id, first: d.trail, seen: Observed{Size: d.Size(), Complete: d.Complete()}}
	if keep != nil {
		n := keep(d.head())
		if o.seen.Complete {
			n = int(min(int64(n), o.seen.Size))
		}
		o.seen.Head = d.Content.Prefix(make([]byte, 0, n), n)
	}
	o.open.Store(1)
	d.trail.observations = append(slices.Clip(d.trail.observations), o)
	return o
}

// Seen returns a snapshot. It may be called from anywhere.
func (o *Observation) Seen() Observed {
	ended := o.open.Load() == 0
	o.mu.Lock()
	defer o.mu.Unlock()
	seen := o.seen // its slices are only appended to
	seen.Ended = ended
	return seen
}

// Discard frees the copied bytes, which the message would otherwise keep until it is settled. Snapshots stay valid.
func (o *Observation) Discard() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.seen.Head = nil
}

// TapIDs returns those under which the previous router has observed the message. Only a Tapper calls it.
func (d *Delivery) TapIDs() (ids []TapID) {
	if d.notes.tapped == 0 {
		return nil
	}
	for b := tapIDsIn(d.notes.section.of(d.beginning(d.notes.section.to))); len(b) >= tapIDBytes; b = b[tapIDBytes:] {
		ids = append(ids, TapID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])})
	}
	return ids
}

// tapIDsIn borrows the value of keyTap from a section of message-annotations, or from its beginning.
func tapIDsIn(section []byte) []byte {
	dec := encoding.NewDecoder(section)
	if _, err := dec.Descriptor(); err != nil {
		return nil
	}
	_, entries, err := dec.Map()
	for b := entries.Rest(); err == nil; {
		value := encoding.ValueEnd(b, 0, len(b))
		next := encoding.ValueEnd(b, value, len(b))
		if next < 0 {
			break
		}
		if string(b[:value]) == keyTap && b[value] == 0xa0 {
			return b[value+2 : next]
		}
		b = b[next:]
	}
	return nil
}

// tapper returns nil while the router has no tap.
func (r *Receiver) tapper() *Tapper {
	if r.budgets.Tap == nil {
		return nil
	}
	return r.budgets.Tap.Load()
}

// oversizeByTap reports whether the arriving message, with this frame, exceeds the limit only because of keyTap.
func (r *Receiver) oversizeByTap(frame []byte) bool {
	m := &r.current
	if !r.peer.Sure || r.budgets.Oversize(m.size-int64(maxTapAnnotation)) != nil {
		return false
	}
	size := int64(m.d.notes.tapped)
	if m.state == messageOpen {
		head := append(m.d.Content.Prefix(nil, r.peer.envelope()), frame...)
		if _, value, found := bytes.Cut(head, []byte(keyTap+"\xa0")); found && len(value) > 0 {
			size = int64(len(keyTap) + 2 + int(value[0]))
		}
	}
	return r.budgets.Oversize(m.size-size) == nil
}

// untappedSize is the size that the message would have without a tap.
func (d *Delivery) untappedSize() int64 { return d.Size() - int64(d.notes.tapped) }

// appendTapIDs appends keyTap for a copy to another router, unless an older one might find it too large then.
func (d *Delivery) appendTapIDs(out []byte, c *Copy) (_ []byte, items int) {
	list, s := d.trail.observations, c.to
	if len(list) == 0 || s == nil || !s.peer.Sure || s.most != 0 && d.Size()+maxEnvelope/64 > s.most {
		return out, 0
	}
	list = list[:min(len(list), MaxTaps)]
	out = append(append(out, keyTap...), 0xa0, byte(len(list)*tapIDBytes))
	for _, o := range list {
		out = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(out, o.id[0]), o.id[1])
	}
	return out, 2
}

// branch returns the Trail of a branch; nil unless the message is observed. T may be nil.
func (t *Trail) branch() *Trail {
	if t == nil || len(t.observations) == 0 {
		return nil
	}
	for _, o := range t.observations {
		o.open.Add(1)
	}
	return &Trail{onlyTapped: true, observations: t.observations}
}

// note changes the observations of the message itself, but not those that a branch has inherited.
func (t *Trail) note(f func(*Observed)) {
	for _, o := range t.observations {
		if o.first == t {
			o.mu.Lock()
			f(&o.seen)
			o.mu.Unlock()
		}
	}
}

// grew notes the next bytes of the message.
func (t *Trail) grew(b []byte, end bool) {
	t.note(func(s *Observed) {
		s.Head = append(s.Head, b[:min(len(b), cap(s.Head)-len(s.Head))]...)
		s.Size, s.Complete = s.Size+int64(len(b)), end
	})
}

// resolved notes the outcome that the sender is told.
func (t *Trail) resolved(state *messaging.DeliveryState) {
	t.Outcome = settle.CountedAs(state)
	t.note(func(s *Observed) {
		if s.Outcome.Kind != messaging.StateNone {
			return
		}
		s.Outcome, s.Settled = messaging.DeliveryState{Kind: t.Outcome}, clock.Now()
		if t.Outcome == messaging.StateRejected && len(state.Raw) <= maxRejection {
			s.Outcome = state.Clone()
		}
	})
}

// ended notes the fate of the message, or of one copy. T may be nil.
func (t *Trail) ended(f Fate) {
	if t != nil {
		t.note(func(s *Observed) { s.Fate, s.HasFate = max(s.Fate, f), true })
	}
}

// sent notes that the message or a branch begins to leave on s.
func (o *Observation) sent(s *Sender, at int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	seen, to := &o.seen, s.Conn().Remote().ContainerID
	if !s.peer.Router {
		if seen.Copies++; len(seen.Receivers) < mostLegs {
			seen.Receivers = append(seen.Receivers, Leg{To: to, Link: s.ep.Name(), Sent: at})
		}
	} else if len(seen.NextRouters) < 4*mostLegs {
		seen.NextRouters = append(seen.NextRouters, to)
	}
}

// endObservations is for the last Release of the message or a branch.
func (t *Trail) endObservations(aborted bool) {
	t.note(func(s *Observed) {
		if s.Aborted = aborted; s.Settled == 0 {
			s.Settled = clock.Now()
		}
	})
	for _, o := range t.observations {
		o.open.Add(-1)
	}
}
