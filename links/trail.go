package links

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/rand/v2"

	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// A Tracer chooses messages whose way is recorded: those that belong to a trace that their sender has begun and wants, and
// some others. Each gets a Delivery of its own and a Trail.
type Tracer struct {
	// Every is how many messages of clients there are on average for each that begins a trace; 0 for none.
	Every uint32
	// Record takes a Trail that has ended. It must not wait, and is called under the lock of any connection.
	Record func(*Trail)
}

// A Trail is the way of one message through this router.
type Trail struct {
	Trace  [16]byte
	Parent [8]byte // the span before this one; zero for none
	Span   [8]byte

	MessageID        string // empty if the message has none
	Address          string
	From             string // the container that has sent it
	Size             int64
	Arrived, Settled int64 // clock.Now; Settled is when the router had nothing more to do with it
	// Outcome is what the sender was told; none if it has sent the message settled.
	Outcome messaging.StateKind

	mu     mutex[Trail] // guards Legs, which receivers take at the same time
	Legs   []Leg        // the first mostLegs
	Copies int          // how many there are

	observations []*Observation // of the message log and of taps; constant once the message is forwarded
	onlyTapped   bool           // the Tracer has not chosen it
	isStored     bool           // see Job.NoteStored
}

// spans reports whether the message belongs to a trace. T may be nil.
func (t *Trail) spans() bool { return t != nil && !t.onlyTapped }

// mostLegs is how many receivers of a message are named.
const mostLegs = 16

// A Leg is the way to one receiver, or to another router.
type Leg struct {
	To, Link string // container and name of the link
	Sent     int64  // clock.Now
}

// traceparentKey is the key of the trace in annotations and application-properties. Its value has the form 00-TRACE-SPAN-FLAGS,
// in hexadecimal digits (W3C Trace Context).
const (
	traceparentKey  = "traceparent"
	traceparentSize = 55
)

// traceAnnotation is the key that the router writes. A receiver must detach if it does not know an
// annotation whose key lacks the prefix x-opt- (AMQP 1.0, section 3.2.10).
const traceAnnotation = "x-opt-" + traceparentKey

// traceparent returns the value in the message-annotations or else the application-properties of a message; nil if there is none.
func traceparent(b []byte) []byte {
	for at := 0; ; {
		section := firstSection(b[at:])
		if section == 0 || section > messaging.SectionApplicationProperties {
			return nil
		}
		end := encoding.ValueEnd(b, at+3, len(b))
		if end < 0 {
			return nil
		}
		if section == messaging.SectionMessageAnnotations || section == messaging.SectionApplicationProperties {
			if v := parentIn(b[at+3 : end]); v != nil {
				return v
			}
		}
		at = end
	}
}

// parentIn returns the trace context in a map. The plain key wins, because a sender may know only that one.
func parentIn(entry []byte) []byte {
	if v := parentUnder(traceparentKey, entry); v != nil {
		return v
	}
	return parentUnder(traceAnnotation, entry)
}

// parentUnder returns the value of the named key in a map. Others may have that in their names and values.
func parentUnder(name string, entry []byte) []byte {
	for len(entry) > traceparentSize {
		i := bytes.Index(entry, []byte(name))
		if i < 0 {
			return nil
		}
		key := i > 0 && entry[i-1] == byte(len(name))
		if entry = entry[i+len(name):]; !key || len(entry) == 0 {
			continue
		}
		size := 0
		switch entry[0] {
		case 0xa1, 0xa3: // string and symbol
			size = 1
		case 0xb1, 0xb3:
			size = 4
		default:
			continue
		}
		if from, to := 1+size, 1+size+traceparentSize; len(entry) >= to && entry[from-1] == traceparentSize && (size == 1 || [3]byte(entry[1:4]) == [3]byte{}) {
			return entry[from:to]
		}
	}
	return nil
}

// traced tells whether a message that could join a run needs a Delivery of its own, since its way is to be recorded. B is what
// is behind the part that all of the run have in common.
func (r *Receiver) traced(b []byte) bool {
	if r.budgets.Trace == nil {
		return false
	}
	s := firstSection(b)
	r.chosen = r.chosen || r.turn()
	return r.chosen || s != 0 && s <= messaging.SectionApplicationProperties && traceparent(b) != nil
}

// turn tells whether it is the turn of a message to begin a trace. That comes at random, since messages may have a rhythm. Routers
// leave it to the first one.
func (r *Receiver) turn() bool {
	every := uint64(r.budgets.Trace.Every)
	if every == 0 || r.peer.Router {
		return false
	}
	if r.untraced == 0 {
		r.untraced = 1 + rand.Uint32N(uint32(2*min(every, math.MaxInt32)-1))
	}
	r.untraced--
	return r.untraced == 0
}

// follow gives d a Trail if its way is to be recorded.
func (r *Receiver) follow(d *Delivery) {
	if r.budgets.Trace == nil {
		return
	}
	begins := r.chosen || r.turn()
	if r.chosen = false; d.format != 0 {
		return
	}
	p := traceparent(d.head())
	trail := new(Trail)
	switch {
	case p != nil && p[2] == '-' && p[35] == '-' && p[52] == '-':
		var flags [1]byte
		_, err1 := hex.Decode(trail.Trace[:], p[3:35])
		_, err2 := hex.Decode(trail.Parent[:], p[36:52])
		_, err3 := hex.Decode(flags[:], p[53:55])
		if err1 != nil || err2 != nil || err3 != nil || flags[0]&1 == 0 || trail.Trace == [16]byte{} || trail.Parent == [8]byte{} {
			return // its sender does not want it recorded
		}
	case begins:
		binary.BigEndian.PutUint64(trail.Trace[:8], rand.Uint64())
		binary.BigEndian.PutUint64(trail.Trace[8:], rand.Uint64())
	default:
		return
	}
	binary.BigEndian.PutUint64(trail.Span[:], rand.Uint64())
	trail.Arrived, trail.From = d.Arrived, r.Conn().Remote().ContainerID
	trail.Address, trail.MessageID = r.addressOf(d), MessageIDIn(d.head(), d.format)
	d.trail = trail
}

// sent notes that the message begins to leave on s.
func (t *Trail) sent(s *Sender, at int64) {
	for _, o := range t.observations {
		o.sent(s, at)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Copies++; len(t.Legs) < mostLegs {
		t.Legs = append(t.Legs, Leg{To: s.Conn().Remote().ContainerID, Link: s.ep.Name(), Sent: at})
	}
}

// endTrail hands on the trail of a message that nobody has any more.
func (d *Delivery) endTrail() {
	t := d.trail
	d.trail = nil
	if t.endObservations(d.Aborted()); t.onlyTapped {
		return
	}
	t.Size, t.Settled = d.Content.Size(), clock.Now()
	d.from.budgets.Trace.Record(t)
}

// appendParent appends the annotation by which routers and receivers go on with the trace.
func (t *Trail) appendParent(out []byte, key string) []byte {
	out = append(out, 0xa3, byte(len(key)))
	out = append(out, key...)
	out = append(out, 0xa1, traceparentSize)
	out = append(out, "00-"...)
	out = hex.AppendEncode(out, t.Trace[:])
	out = append(out, '-')
	out = hex.AppendEncode(out, t.Span[:])
	return append(out, "-01"...)
}

// replaceParent returns a copy of annotations in which this router's span is the parent, and the number of keys and values.
// The router never introduces the reserved key. If a message came with it, it is updated for receivers that
// rely on it, and removed for brokers.
func (t *Trail) replaceParent(user []byte, items int, p *Peer) ([]byte, int) {
	var out []byte
	reserved := false
	for key, value := range mapEntries(user) {
		next := len(key) + len(value)
		switch key[0] {
		case 0xa1, 0xa3: // string and symbol
			key = key[2:]
		case 0xb1, 0xb3:
			key = key[5:]
		}
		switch string(key) {
		case traceparentKey:
			items, reserved = items-2, true
		case traceAnnotation:
			items -= 2
		default:
			out = append(out, user[:next]...)
		}
		user = user[next:]
	}
	out = append(out, user...)
	if reserved && !p.Broker {
		out, items = t.appendParent(out, traceparentKey), items+2
	}
	return t.appendParent(out, traceAnnotation), items + 2
}
