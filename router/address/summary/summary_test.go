package summary

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"sluice/amqp/encoding"
	"sluice/router/address/filter"
)

func keyOf(t testing.TB, i, length int) string {
	f, err := filter.ParseSelector(fmt.Sprintf("k = '%0*d'", length, i))
	if err != nil {
		t.Fatal(err)
	}
	return f.Key()
}

// A pair is a layout with one peer.
type pair struct {
	layout  Layout
	parts   map[string]*Part
	tracker Tracker
	replica Replica
}

func (p *pair) toggle(key string) {
	if part := p.parts[key]; part != nil {
		p.layout.Remove(part, key)
		delete(p.parts, key)
	} else {
		p.parts[key] = p.layout.Add(key)
	}
}

// update sends the next update, and returns its length.
func (p *pair) update(everything bool, budget, maxBytes, maxCompiled int) (bytes int, more bool) {
	scan := p.tracker.Scan(budget)
	if everything {
		scan.Everything()
	}
	scan.Include(&p.layout, nil)
	update, more := scan.FinishEncoded(maxBytes)
	if update != nil {
		p.replica.Apply(update, maxCompiled)
	}
	return len(update), more
}

// filtersBy returns the keys by which the peer filters; nil if it sends everything.
func (p *pair) filtersBy() (keys map[string]bool) {
	parts, complete := p.replica.Parts()
	if !complete {
		return nil
	}
	keys = map[string]bool{}
	for _, part := range parts {
		for f := range part.Filters {
			keys[f.Key()] = true
		}
	}
	return keys
}

// After every update, the peer sends everything or has every filter. Once all have arrived, it has no other.
func TestPeerNeverLacksAFilter(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	p := pair{parts: map[string]*Part{}}
	for range 1000 {
		for range 1 + rng.IntN(2)*rng.IntN(40) {
			i := rng.IntN(200)
			p.toggle(keyOf(t, i, []int{5, 40, 300, 1500}[i%4]))
		}
		everything, budget, maxBytes := rng.IntN(5) == 0, []int{MaxBytes, MaxBytes, 45_000}[rng.IntN(3)], 2000+rng.IntN(4000)
		abandoned := rng.IntN(3) == 0
		for bytes, more := 0, true; more; more = more && !abandoned {
			if bytes, more = p.update(everything, budget, maxBytes, math.MaxInt); bytes > maxBytes {
				t.Fatalf("an update has %d bytes, over %d", bytes, maxBytes)
			}
			keys := p.filtersBy()
			for key := range p.parts {
				if keys != nil && (everything || !keys[key]) {
					t.Fatalf("the peer filters without %q; everything is wanted: %v", key, everything)
				}
			}
		}
		if got, sendable := len(p.filtersBy()), !everything && p.layout.bytes <= budget; !abandoned && sendable && got != len(p.parts) {
			t.Fatalf("the peer has %d filters of %d", got, len(p.parts))
		}
	}
	for key := range maps.Clone(p.parts) {
		p.toggle(key)
	}
	if p.update(false, MaxBytes, math.MaxInt, math.MaxInt); p.tracker.Bytes()+p.replica.bytes+p.replica.pool.Bytes() != 0 {
		t.Errorf("left over: %+v, %+v", p.tracker, p.replica)
	}
}

func TestChangeCostsOnePart(t *testing.T) {
	p := pair{parts: map[string]*Part{}}
	for i := range 2000 {
		p.toggle(keyOf(t, i, 8))
	}
	p.update(false, MaxBytes, math.MaxInt, math.MaxInt)
	parts := p.layout.countParts()
	for i := range 400 {
		p.toggle(keyOf(t, []int{5 * i, 2000 + i}[i%2], 8))
		if bytes, _ := p.update(i%7 == 3, MaxBytes, math.MaxInt, math.MaxInt); bytes > 2*(partBytes+2*changeOverhead)+updateOverhead {
			t.Fatalf("change %d costs %d bytes", i, bytes)
		}
	}
	if p.layout.countParts() > parts || len(p.filtersBy()) != 2000 {
		t.Errorf("%d parts have become %d, with %d filters", parts, p.layout.countParts(), len(p.filtersBy()))
	}
}

func TestReplicaLimits(t *testing.T) {
	p := pair{parts: map[string]*Part{}}
	p.toggle(keyOf(t, 1, 900))
	if p.update(false, MaxBytes, 2000, 0); p.filtersBy() != nil {
		t.Error("a part was compiled without room")
	}
	p.toggle(keyOf(t, 2, 900))
	if p.update(false, MaxBytes, 2000, math.MaxInt); len(p.filtersBy()) != 2 {
		t.Error("the part was not tried again")
	}
	long := keyOf(t, 3, 3000)
	p.toggle(long)
	if _, more := p.update(false, MaxBytes, 2000, math.MaxInt); more || p.filtersBy() != nil {
		t.Errorf("with a part that no update holds: more is %v, and the peer has %d filters", more, len(p.filtersBy()))
	}
	p.toggle(long)
	p.replica.Apply([]byte{0x45}, math.MaxInt)
	if p.update(false, MaxBytes, 2000, math.MaxInt); p.filtersBy() != nil {
		t.Error("the peer filters although it has missed an update")
	}

	var flooded Replica
	for range 2 * maxReplicaBytes / MaxBytes {
		var l Layout
		l.Add(strings.Repeat("x", MaxBytes))
		scan := new(Tracker).Scan(MaxBytes)
		scan.Include(&l, nil)
		update, _ := scan.FinishEncoded(math.MaxInt)
		if flooded.Apply(update, 0); flooded.bytes > maxReplicaBytes {
			t.Fatalf("the replica holds %d bytes", flooded.bytes)
		}
	}
}

// Whatever a peer sends, nothing of it outlasts the removal of its parts.
func FuzzReplica(f *testing.F) {
	var l Layout
	l.Add(keyOf(f, 1, 1))
	scan := new(Tracker).Scan(MaxBytes)
	scan.Include(&l, nil)
	update, _ := scan.FinishEncoded(math.MaxInt)
	f.Add(update, update)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var r Replica
		r.Apply(first, 1<<20)
		r.Apply(second, 1<<20)
		removal, mark := encoding.BeginList(nil)
		removal = encoding.AppendBool(removal, true)
		for id := range r.parts {
			removal = encoding.AppendBinary(encoding.AppendUlong(removal, uint64(id)), nil)
		}
		r.Apply(encoding.EndList(removal, mark, 1+2*len(r.parts)), 1<<20)
		if parts, complete := r.Parts(); complete || len(parts)+r.bytes+r.pool.Bytes() != 0 {
			t.Errorf("left over: %+v", r)
		}
	})
}

// A peer that filtered by the compiled parts alone would withhold the messages of the others.
func TestReplicaWithRoomForSomeParts(t *testing.T) {
	p := pair{parts: map[string]*Part{}}
	p.toggle(keyOf(t, 1, 3000))
	p.update(false, MaxBytes, MaxBytes, math.MaxInt)
	for i := 2; i < 200; i++ {
		p.toggle(keyOf(t, i, 3000))
	}
	p.update(false, MaxBytes, MaxBytes, p.replica.pool.Bytes()*150)
	parts, complete := p.replica.Parts()
	if len(parts) == 0 || len(parts) == len(p.replica.parts) {
		t.Fatalf("%d of %d parts are compiled, want some", len(parts), len(p.replica.parts))
	}
	if complete {
		t.Error("the summary counts as complete")
	}
}
