package links

import (
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// A Probe looks for a cycle of streams that wait for each other (deadlock.go). The zero value only
// tells a stream that it is in the way.
type Probe struct {
	probeKey
	choices    uint32 // see AnyOf; 0 until it has had a choice
	lacksLinks bool   // it has passed a pending link
	to         string // the address at the next router
}

type probeKey struct {
	id    uint64 // of a blocked stream at one router
	round uint32
}

// AnyOf returns where p goes from something that needs only one of several choices, which keep their
// order. The first time, it takes another one in each round. Its stream is aborted only after as many
// consecutive rounds have come back, so never if one choice is merely slow. Later it takes all, or it
// could miss the way back among other deadlocked streams.
func AnyOf[T any](p Probe, choices []T) (Probe, []T) {
	if n := uint32(len(choices)); n > 1 && p.choices == 0 {
		p.choices = n
		return p, choices[p.round%n:][:1]
	}
	return p, choices
}

// propProbes is a flow property: a list with probeFields items for each probe.
const (
	propProbes  = "sluice.probes"
	probeFields = 5
	probeBytes  = 32 // at most, without the address
)

// A probeQueue has the probes for a link's next flow. It is guarded by the lock of the connection.
type probeQueue struct{ list *[]Probe } // nil while empty; a pointer keeps links small

func (q *probeQueue) add(p Probe, ep *transport.Endpoint) {
	if q.list == nil {
		q.list = new([]Probe)
	}
	if len(*q.list) < maxQueuedProbes {
		*q.list = append(*q.list, p)
		ep.WantFlow()
	}
}

// maxQueuedProbes bounds the queue of a connection that does not write. A lost probe only delays an abort.
const maxQueuedProbes = 1024

// encode adds as many probes to the properties of f as fit into a frame, and empties the queue.
func (q *probeQueue) encode(f *frames.Flow, c *transport.Conn) {
	d := encoding.NewDecoder(f.Properties)
	items, others, _ := d.Map() // none if there is no map
	b, properties := encoding.BeginMap(nil)
	b, list := encoding.BeginList(encoding.AppendSymbol(append(b, others.Rest()...), propProbes))
	n, room := 0, int(min(c.Remote().MaxFrameSize, 1<<20))-flowOverhead
	for _, p := range *q.list {
		if len(b)+probeBytes+len(p.to) <= room {
			b = p.append(b)
			n += probeFields
		}
	}
	f.Properties, q.list = encoding.EndMap(encoding.EndList(b, list, n), properties, items+2), nil
}

func (p *Probe) append(b []byte) []byte {
	b = encoding.AppendUint(encoding.AppendUint(encoding.AppendUlong(b, p.id), p.round), p.choices)
	return encoding.AppendString(encoding.AppendBool(b, p.lacksLinks), p.to)
}

// decodeProbes calls take for each probe in f. It gives up at a malformed one.
func decodeProbes(f *frames.Flow, take func(Probe)) {
	value, found := flowProperty(f, propProbes)
	if !found {
		return
	}
	n, list, err := value.List()
	for ; err == nil && n >= probeFields; n -= probeFields {
		var p Probe
		var to []byte
		var errs [probeFields]error
		p.id, errs[0] = list.Ulong()
		p.round, errs[1] = list.Uint()
		p.choices, errs[2] = list.Uint()
		p.lacksLinks, errs[3] = list.Bool()
		to, errs[4] = list.String()
		if errs != [probeFields]error{} {
			return
		}
		p.to = string(to)
		take(p)
	}
}

// probedFromDownstream passes a probe of the next router to the stream that this link carries.
func (s *Sender) probedFromDownstream(p Probe) {
	if u, awaits := s.Awaited(); awaits {
		u.probe(p, s.conn)
	}
}

// A call is a post that runs a function.
type call func()

// HandlePost implements transport.PostHandler.
func (f call) HandlePost(*transport.Post) { f() }

// postCall has f called under the lock of c.
func postCall(c, by *transport.Conn, f call) {
	c.Post(transport.Post{To: f})
	kick(by, c)
}
