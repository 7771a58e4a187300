package links

import (
	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// The signals of package totalorder travel in flow frames of the stream's link, between peers with Turns.

const (
	keyTurn  = "\xa3\x0dx-opt-qd.turn" // ulong: the id of an ordered stream
	propTurn = "sluice.turn"           // flow property: a totalorder.Signal
)

// signals is what a link has to say about its latest ordered stream.
type signals struct {
	heard uint64            // the id in the last signal of the next router
	due   totalorder.Signal // for the next flow
}

// encode adds the signal that is due to the properties of f. S may be nil.
func (s *signals) encode(f *frames.Flow) {
	if s == nil || s.due.Verb == 0 {
		return
	}
	d := encoding.NewDecoder(f.Properties)
	items, others, _ := d.Map() // none if there is no map
	b, properties := encoding.BeginMap(nil)
	b = s.due.Append(encoding.AppendSymbol(append(b, others.Rest()...), propTurn))
	f.Properties, s.due = encoding.EndMap(b, properties, items+2), totalorder.Signal{}
}

func decodeSignal(f *frames.Flow) (totalorder.Signal, bool) {
	value, found := encoding.Lookup(f.Properties, propTurn)
	if !found {
		return totalorder.Signal{}, false
	}
	return totalorder.Decode(&value)
}

// signal sends g to the previous router.
func (r *Receiver) signal(g totalorder.Signal) {
	if r.gone {
		return
	}
	if r.signals == nil {
		r.signals = new(signals)
	}
	r.signals.due = g
	r.ep.WantFlow()
}

// hearSignal takes the signal in a flow of the previous router.
func (r *Receiver) hearSignal(f *frames.Flow) {
	o := r.current.ordered
	g, ok := decodeSignal(f)
	switch {
	case !ok || o == nil || o.Root() || g.ID != o.ID():
	case g.Verb == totalorder.Recall:
		o.recall(nil)
	case g.Unordered && !o.forked: // nothing waits for it, so it may go back to be given to another worker
		o.end()
	default:
		o.FromPrevious(g, clock.Now())
		r.current.ordered.review()
	}
}

// signal sends g to the next router, unless that has gone on to another stream. It may be called under
// any lock.
func (s *Sender) signal(g totalorder.Signal, by *transport.Conn) {
	s.conn.PostFunc(by, func() {
		if s.gone || s.signals == nil || s.signals.heard != g.ID {
			return
		}
		if g.Verb != totalorder.Recall || s.signals.due.Verb == 0 { // GO must not be lost, and a recall is repeated
			s.signals.due = g
			s.ep.WantFlow()
		}
	})
}

// hearSignal takes the signal in a flow of the next router. A stream that has ended here keeps no state,
// and leaves the order to the next routers.
func (s *Sender) hearSignal(f *frames.Flow) {
	g, ok := decodeSignal(f)
	if !ok || !g.Upward() {
		return
	}
	if s.signals == nil {
		s.signals = new(signals)
	}
	s.signals.heard = g.ID
	c := s.current
	if c == nil || c.d.part == nil || c.d.part.ID() != g.ID {
		s.signal(g.Dismiss(), s.conn)
		return
	}
	o := c.d.part
	o.r.Conn().PostFunc(s.conn, func() {
		o.regainPlace(c, g)
		o.FromNext(nextRouter{c, s}, g, clock.Now())
		o.r.current.ordered.review()
	})
}
