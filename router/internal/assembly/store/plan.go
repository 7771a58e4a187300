package store

import (
	"cmp"
	"fmt"
	"slices"
)

// A Step adds, replaces or removes one entity.
type Step[T any] struct {
	Old, New *Entity[T] // either may be nil
	cause    Ref
}

func (s Step[T]) op() Op {
	switch {
	case s.Old == nil:
		return Added
	case s.New == nil:
		return Removed
	}
	return Replaced
}

// A plan is one table's part of a transaction.
type plan[T any] struct {
	steps   []Step[T]
	leaving map[*Entity[T]]bool

	// Set by a load.
	origins map[*Entity[T]]digest // those that change
	deleted map[string][]digest
}

func (t *Table[T]) plan(tx *Tx) *plan[T] {
	if tx.plans[t.Section] == nil {
		tx.plans[t.Section] = &plan[T]{leaving: map[*Entity[T]]bool{}, deleted: t.deleted}
	}
	return tx.plans[t.Section].(*plan[T])
}

// add adds a step, unless there is one for its old entity.
func (p *plan[T]) add(s Step[T]) {
	if s.Old == nil || !p.leaving[s.Old] {
		p.steps, p.leaving[s.Old] = append(p.steps, s), true
	}
}

// Result returns the entities that the table will have after tx.
func (t *Table[T]) Result(tx *Tx) []*Entity[T] {
	p := t.plan(tx)
	list := slices.DeleteFunc(t.All(), func(e *Entity[T]) bool { return p.leaving[e] })
	for _, s := range p.steps {
		if s.New != nil {
			list = append(list, s.New)
		}
	}
	return list
}

// mergeFile plans the steps for the sections that differ from the last load.
func (t *Table[T]) mergeFile(tx *Tx) {
	p, file := t.plan(tx), t.From(tx.File)
	p.origins, p.deleted = map[*Entity[T]]digest{}, map[string][]digest{}
	sums, unclaimed := make([]digest, len(file)), make(map[digest]int, len(file))
	for i := range file {
		sums[i] = digestOf(&file[i])
		unclaimed[sums[i]]++
	}
	claim := func(d digest) bool {
		unclaimed[d]--
		return unclaimed[d] >= 0
	}
	// An unchanged section stays as management has left it.
	rest := slices.DeleteFunc(t.All(), func(e *Entity[T]) bool { return claim(e.origin) })
	for key, list := range t.deleted {
		for _, d := range list {
			if claim(d) {
				p.deleted[key] = append(p.deleted[key], d)
			}
		}
	}
	// Any other section adopts an equal entity, or else replaces the one with its key.
	byKey := map[string][]*Entity[T]{}
	for _, e := range rest {
		if p.origins[e] = e.sum; !claim(e.sum) {
			if p.origins[e] = (digest{}); e.origin.valid() || !t.SharedKeys || t.nameOf(&e.Value) != "" {
				byKey[e.Key] = append(byKey[e.Key], e)
			}
		}
	}
	for i, d := range sums {
		if claim(d) {
			s := Step[T]{New: &Entity[T]{Key: t.Key(&file[i]), Value: file[i], sum: d, origin: d}}
			if list := byKey[s.New.Key]; len(list) > 0 {
				s.Old, byKey[s.New.Key] = list[0], list[1:]
			}
			p.add(s)
		}
	}
	// It also displaces whatever has its name or another unique attribute.
	for _, s := range p.steps {
		for _, k := range t.uniqueKeys(&s.New.Value) {
			for _, e := range t.index[k] {
				p.add(Step[T]{Old: e})
			}
		}
	}
	for _, e := range rest {
		if e.origin.valid() && !p.origins[e].valid() {
			p.add(Step[T]{Old: e})
		}
	}
	if t.Refresh == nil {
		return
	}
	for _, e := range t.All() {
		if v := e.Value; t.Refresh(tx.File, &v) {
			p.add(Step[T]{Old: e, New: &Entity[T]{Key: e.Key, Value: v, sum: e.sum}})
		}
	}
}

// validate adds steps for the dependents of earlier tables' changes, and checks all new references.
func (t *Table[T]) validate(tx *Tx) error {
	for _, c := range tx.Changes {
		if t.Refs == nil {
			break
		}
		for _, e := range t.index[c.Ref] {
			switch p, o := t.plan(tx), tx.outcomes[c.Ref]; {
			case p.leaving[e]:
			case o.restart:
				p.add(Step[T]{e, &Entity[T]{Key: e.Key, Value: e.Value, sum: e.sum}, c.Ref})
			case o.live == nil && t.Cascade:
				p.add(Step[T]{e, nil, c.Ref})
			case o.live == nil:
				return &RefError{Ref{t.Section, e.Key}, c.Ref, true}
			}
		}
	}
	if tx.plans[t.Section] == nil {
		return nil
	}
	for _, s := range t.plan(tx).steps {
		self := Ref{t.Section, cmp.Or(s.New, s.Old).Key}
		tx.Changes = append(tx.Changes, Change{self, s.op(), t.InPlace, s.cause})
		if s.New == nil {
			tx.outcomes[self] = outcome{}
			continue
		}
		tx.outcomes[self] = outcome{&s.New.Live, !t.InPlace}
		for _, r := range t.refs(&s.New.Value) {
			if _, ok := tx.Lookup(r); !ok && !t.Lenient {
				return t.Failed(tx, s, &RefError{self, r, false})
			}
		}
	}
	return nil
}

// A RefError refuses a change that would leave a dangling reference.
type RefError struct {
	From, To Ref
	Removal  bool // the change removes To
}

func (e *RefError) Error() string {
	if e.Removal {
		return fmt.Sprintf("the %s %q cannot be removed, because the %s %q uses it", e.To.Kind, e.To.Key, e.From.Kind, e.From.Key)
	}
	return fmt.Sprintf("there is no %s named %q; add it first, or restart the router if management has deleted it", e.To.Kind, e.To.Key)
}

// Failed names the step in the error of a reload, which has many.
func (t *Table[T]) Failed(tx *Tx, s Step[T], err error) error {
	if tx.File == nil || tx.Startup {
		return err
	}
	return fmt.Errorf("%s %q cannot be %s: %w", t.Section, s.New.Key, s.op(), err)
}

func (t *Table[T]) prepare(tx *Tx) (err error) {
	if tx.plans[t.Section] == nil {
		return nil
	}
	p, h := t.plan(tx), &t.handler
	for _, s := range p.steps {
		if s.New != nil && h.Prepare != nil {
			if s.New.Live, err = h.Prepare(tx, s); err != nil {
				return t.Failed(tx, s, err)
			}
		}
	}
	if h.Batch != nil {
		err = h.Batch(tx, p.steps)
	}
	tx.OnCommit(func() { t.commit(p) })
	return err
}

func (t *Table[T]) commit(p *plan[T]) {
	t.publish(p)
	for _, s := range p.steps {
		if s.Old != nil && t.handler.Stop != nil {
			t.handler.Stop(s.Old)
		}
	}
	for _, s := range p.steps {
		if s.New != nil && t.handler.Start != nil {
			t.handler.Start(s.New)
		}
	}
}

// Forget removes an entity that an abort cannot restore. The next load adds its section again.
func (t *Table[T]) Forget(live any) {
	for _, e := range t.All() {
		if e.Live == live {
			t.commit(&plan[T]{[]Step[T]{{Old: e}}, map[*Entity[T]]bool{e: true}, map[*Entity[T]]digest{e: {}}, t.deleted})
		}
	}
}

// publish makes the result of a plan visible.
func (t *Table[T]) publish(p *plan[T]) {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	t.deleted = p.deleted
	for e, d := range p.origins {
		e.origin = d
	}
	stale := map[Ref]bool{}
	for _, s := range p.steps {
		if e := s.Old; e != nil {
			delete(t.byID, e.ID)
			for _, k := range t.indexKeys(e) {
				stale[k] = true
			}
			if e.origin.valid() && s.New == nil {
				t.deleted[e.Key] = append(t.deleted[e.Key], e.origin)
			}
		}
		e := s.New
		if e == nil {
			continue
		}
		if s.Old != nil {
			e.ID, e.origin = s.Old.ID, cmp.Or(e.origin, s.Old.origin)
		} else if list := t.deleted[e.Key]; len(list) > 0 && !e.origin.valid() {
			e.origin, t.deleted[e.Key] = list[0], list[1:] // management recreates what it has deleted
		}
		if s.Old == nil || t.Renumber {
			e.ID = t.NextID()
		}
		t.byID[e.ID] = e
		for _, k := range t.indexKeys(e) {
			t.index[k] = append(t.index[k], e)
		}
	}
	for k := range stale {
		if t.index[k] = slices.DeleteFunc(t.index[k], func(e *Entity[T]) bool { return p.leaving[e] }); len(t.index[k]) == 0 {
			delete(t.index, k)
		}
	}
}
