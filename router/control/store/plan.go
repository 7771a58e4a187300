package store

import (
	"cmp"
	"fmt"
	"slices"
)

// A step adds, replaces or removes one entity.
type step struct {
	Old, New *entity // either may be nil
	cause    Ref
}

func (s step) op() Op {
	switch {
	case s.Old == nil:
		return Added
	case s.New == nil:
		return Removed
	}
	return Replaced
}

// A plan is one table's part of a transaction.
type plan struct {
	steps   []step
	leaving map[*entity]bool

	// Set by a load.
	origins map[*entity]digest // the new origins of existing entities
	deleted map[string][]digest
}

func (t *table) plan(tx *Tx) *plan {
	if tx.plans[t.section] == nil {
		tx.plans[t.section] = &plan{leaving: map[*entity]bool{}, deleted: t.deleted}
	}
	return tx.plans[t.section]
}

// add adds a step, unless there is one for its old entity.
func (p *plan) add(s step) {
	if s.Old == nil || !p.leaving[s.Old] {
		p.steps = append(p.steps, s)
		p.leaving[s.Old] = true
	}
}

func (t *table) result(tx *Tx) []*entity {
	p := t.plan(tx)
	list := slices.DeleteFunc(t.all(), func(e *entity) bool { return p.leaving[e] })
	for _, s := range p.steps {
		if s.New != nil {
			list = append(list, s.New)
		}
	}
	return list
}

// mergeFile plans the steps for the sections that differ from the last load.
func (t *table) mergeFile(tx *Tx) {
	p := t.plan(tx)
	file := t.kind.values(tx.File)
	p.origins = map[*entity]digest{}
	p.deleted = map[string][]digest{}
	sums := make([]digest, len(file))
	unclaimed := make(map[digest]int, len(file))
	for i := range file {
		sums[i] = digestOf(file[i])
		unclaimed[sums[i]]++
	}
	claim := func(d digest) bool {
		unclaimed[d]--
		return unclaimed[d] >= 0
	}
	// An unchanged section stays as management has left it.
	rest := slices.DeleteFunc(t.all(), func(e *entity) bool { return claim(e.origin) })
	for key, list := range t.deleted {
		for _, d := range list {
			if claim(d) {
				p.deleted[key] = append(p.deleted[key], d)
			}
		}
	}
	// Any other section adopts an equal entity, or else replaces the one with its key.
	byKey := map[string][]*entity{}
	for _, e := range rest {
		p.origins[e] = e.sum
		if !claim(e.sum) {
			p.origins[e] = (digest{})
			if e.origin.valid() || !t.kind.options().SharedKeys || t.nameOf(e.value) != "" {
				byKey[e.Key] = append(byKey[e.Key], e)
			}
		}
	}
	for i, d := range sums {
		if claim(d) {
			s := step{New: t.kind.newEntity(t.kind.key(file[i]), file[i], d)}
			s.New.origin = d
			if list := byKey[s.New.Key]; len(list) > 0 {
				s.Old = list[0]
				byKey[s.New.Key] = list[1:]
			}
			p.add(s)
		}
	}
	// A new section also displaces any entity that has the same name or another of its unique attributes.
	for _, s := range p.steps {
		for _, k := range t.uniqueKeys(s.New.value) {
			for _, e := range t.index[k] {
				p.add(step{Old: e})
			}
		}
	}
	for _, e := range rest {
		if e.origin.valid() && !p.origins[e].valid() {
			p.add(step{Old: e})
		}
	}
	for _, e := range t.all() {
		if next := t.kind.refresh(tx.File, e); next != nil {
			p.add(step{Old: e, New: next})
		}
	}
}

// validate adds steps for the dependents of earlier tables' changes, and checks all new entities and their references.
func (t *table) validate(tx *Tx) error {
	for _, c := range tx.Changes {
		if !t.kind.options().HasRefs {
			break
		}
		for _, e := range t.index[c.Ref] {
			switch p, o := t.plan(tx), tx.outcomes[c.Ref]; {
			case p.leaving[e]:
			case o.restart:
				p.add(step{e, t.kind.newEntity(e.Key, e.value, e.sum), c.Ref})
			case o.live == nil && t.kind.options().Cascade:
				p.add(step{e, nil, c.Ref})
			case o.live == nil:
				return &RefError{Ref{t.section, e.Key}, c.Ref, true}
			}
		}
	}
	if tx.plans[t.section] == nil {
		return nil
	}
	for _, s := range t.plan(tx).steps {
		self := Ref{t.section, cmp.Or(s.New, s.Old).Key}
		tx.Changes = append(tx.Changes, Change{self, s.op(), t.kind.options().InPlace, s.cause})
		if s.New == nil {
			tx.outcomes[self] = outcome{}
			continue
		}
		tx.outcomes[self] = outcome{&s.New.Live, !t.kind.options().InPlace}
		for _, r := range t.kind.refs(s.New.value) {
			if _, ok := tx.Lookup(r); !ok {
				return t.failed(tx, s, &RefError{self, r, false})
			}
		}
		if err := t.kind.validate(tx, s.New.value); err != nil {
			return t.invalid(s.New, err)
		}
	}
	return nil
}

// invalid adds an entity to the error with which Type.Validate has refused it.
func (t *table) invalid(e *entity, err error) error {
	if e.Key == "" {
		return fmt.Errorf("%s: %w", t.section, err)
	}
	return fmt.Errorf("%s %q: %w", t.section, e.Key, err)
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

func (t *table) failed(tx *Tx, s step, err error) error {
	if tx.File == nil || tx.Startup {
		return err
	}
	return fmt.Errorf("%s %q cannot be %s: %w", t.section, s.New.Key, s.op(), err)
}

func (t *table) prepare(tx *Tx) (err error) {
	if tx.plans[t.section] == nil {
		return nil
	}
	p := t.plan(tx)
	for _, s := range p.steps {
		if err = t.kind.prepare(tx, s); err != nil {
			return t.failed(tx, s, err)
		}
	}
	err = t.kind.batch(tx, p.steps)
	tx.OnCommit(func() { t.commit(p) })
	return err
}

func (t *table) commit(p *plan) {
	t.publish(p)
	for _, s := range p.steps {
		t.kind.stop(s.Old)
	}
	for _, s := range p.steps {
		t.kind.start(s.New)
	}
}

func (t *table) forget(live any) {
	for _, e := range t.all() {
		if e.Live == live {
			t.commit(&plan{[]step{{Old: e}}, map[*entity]bool{e: true}, map[*entity]digest{e: {}}, t.deleted})
		}
	}
}

// publish makes the result of a plan visible.
func (t *table) publish(p *plan) {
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
			e.origin, t.deleted[e.Key] = list[0], list[1:] // management recreates a section that it has deleted
		}
		if s.Old == nil || t.kind.options().Renumber {
			e.ID = t.lastID.Add(1)
		}
		t.byID[e.ID] = e
		for _, k := range t.indexKeys(e) {
			t.index[k] = append(t.index[k], e)
		}
	}
	for k := range stale {
		t.index[k] = slices.DeleteFunc(t.index[k], func(e *entity) bool { return p.leaving[e] })
		if len(t.index[k]) == 0 {
			delete(t.index, k)
		}
	}
}
