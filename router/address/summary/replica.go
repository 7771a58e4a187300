package summary

import (
	"bytes"
	"cmp"

	"sluice/amqp/encoding"
)

// MaxBytes bounds the filters of a summary that is sent to a Replica.
const MaxBytes = 1 << 20

// maxReplicaBytes leaves room for the encoding of the parts, each of which counts replicaOverhead more.
const (
	maxReplicaBytes = 8 * MaxBytes
	replicaOverhead = 64
)

// A Replica is the summary of a peer, kept up to date by its updates. The zero Replica has none.
type Replica struct {
	pool     Pool
	parts    map[ID]*replicaPart
	bytes    int
	complete bool
	broken   bool // an update was malformed or over the limit, so later ones have no base
}

type replicaPart struct {
	encoded  []byte // until it is compiled
	compiled *Compiled
	bytes    int
}

// Apply applies an update that Scan.FinishEncoded has produced. Parts that would exceed maxCompiled are tried again with
// the next update.
func (r *Replica) Apply(update []byte, maxCompiled int) {
	u, ok := decodeUpdate(update)
	if !ok || r.broken {
		*r = Replica{broken: true}
		return
	}
	var replaced []*replicaPart
	for _, c := range u.Changes {
		if old := r.change(c); old != nil {
			replaced = append(replaced, old)
		}
	}
	r.complete = u.Complete
	r.compile(replaced, maxCompiled)
}

func decodeUpdate(b []byte) (u Update, ok bool) {
	d := encoding.NewDecoder(b)
	count, body, err := d.List()
	if err != nil || count%2 != 1 {
		return u, false
	}
	u.Complete, err = body.Bool()
	for i := 1; i < count && err == nil; i += 2 {
		id, idErr := body.Ulong()
		part, partErr := body.Binary()
		u.Changes, err = append(u.Changes, Change{ID(id), part}), cmp.Or(idErr, partErr)
	}
	return u, err == nil
}

func (r *Replica) change(c Change) (old *replicaPart) {
	if old = r.parts[c.ID]; old != nil {
		delete(r.parts, c.ID)
		r.bytes -= old.bytes
	}
	if len(c.Part) > 0 {
		if r.parts == nil {
			r.parts = map[ID]*replicaPart{}
		}
		p := &replicaPart{encoded: bytes.Clone(c.Part), bytes: len(c.Part) + replicaOverhead}
		r.parts[c.ID] = p
		r.bytes += p.bytes
	}
	return old
}

// compile releases the replaced parts last, because the new ones have most of their filters.
func (r *Replica) compile(replaced []*replicaPart, maxCompiled int) {
	if r.bytes > maxReplicaBytes {
		*r = Replica{broken: true}
		return
	}
	for _, p := range r.parts {
		if p.compiled != nil {
			continue
		}
		p.compiled, _ = r.pool.Compile(p.encoded, maxCompiled)
		if p.compiled == nil {
			break
		}
		p.encoded = nil
	}
	for _, p := range replaced {
		r.pool.Release(p.compiled)
	}
}

// Bytes estimates the memory of the replica.
func (r *Replica) Bytes() int { return r.bytes + r.pool.Bytes() }

// Parts returns the parts that are compiled. If complete is true, the peer wants only the messages that they match.
func (r *Replica) Parts() (parts []*Compiled, complete bool) {
	for _, p := range r.parts {
		if p.compiled != nil {
			parts = append(parts, p.compiled)
		}
	}
	return parts, r.complete && len(parts) > 0 && len(parts) == len(r.parts)
}
