package store

import (
	"errors"
	"slices"
	"sync"

	"sluice/router/control/config"
)

// ErrClosed is the result of a load or a creation after Close.
var ErrClosed = errors.New("the router is shutting down")

// A Store is the running configuration. It is safe for concurrent use.
type Store struct {
	// Changed, if set before the first load, is called at the end of each successful transaction.
	Changed func()

	Tables
	all []AnyTable

	changing sync.Mutex // held for a whole transaction
	closed   bool

	mu   sync.RWMutex   // file and the entities change under both locks, so readers need not wait for a prepare
	file *config.Config // last loaded
}

// AnyTable is a Table of any type.
type AnyTable interface {
	Name() string
	View(by, value string) (any, bool)
	Views() []any
	CreateAny(any) (uint64, error)
	Delete(id uint64, notFound error) error

	untyped() *table
}

// Table returns the table of a section type, which must exist.
func (s *Store) Table(section string) AnyTable {
	return s.all[slices.IndexFunc(s.all, func(t AnyTable) bool { return t.Name() == section })]
}

// Sections returns the names of all types.
func (s *Store) Sections() (names []string) {
	for _, t := range s.all {
		names = append(names, t.Name())
	}
	return names
}

// A Tx is one change to the store.
type Tx struct {
	File    *config.Config // nil for a change by management
	Startup bool
	Changes []Change // in commit order
	Notes   []string // further lines from handlers, for Summary
	// NotUndone describes the changes that a failed transaction could not undo.
	NotUndone []string

	store         *Store
	plans         map[string]*plan // by section
	outcomes      map[Ref]outcome
	commit, abort []func()
	finish        []func()
}

// An outcome is the effect of a transaction on an entity that other entities may refer to.
type outcome struct {
	live    *any // points to Live of the new entity; nil if the entity is removed
	restart bool // its dependents must be prepared again
}

// A Change describes a step.
type Change struct {
	Ref
	Op      Op
	InPlace bool
	Cause   Ref // the dependency that forces the step, if any
}

// Op is the kind of a step.
type Op string

const (
	Added    Op = "added"
	Replaced Op = "replaced"
	Removed  Op = "removed"
)

// OnCommit runs f once everything is prepared.
func (tx *Tx) OnCommit(f func()) { tx.commit = append(tx.commit, f) }

// AfterCommit runs f once all tables have committed.
func (tx *Tx) AfterCommit(f func()) { tx.finish = append(tx.finish, f) }

// OnAbort runs f if the transaction fails, in reverse order of registration.
func (tx *Tx) OnAbort(f func()) { tx.abort = append(tx.abort, f) }

// Lookup returns the Live value that the entity r will have after tx, and reports whether that entity will exist.
func (tx *Tx) Lookup(r Ref) (live any, ok bool) {
	o, changed := tx.outcomes[r]
	if !changed {
		return tx.store.Table(r.Kind).untyped().live(r.Key)
	}
	if o.live == nil {
		return nil, false
	}
	return *o.live, true
}

// Resolve returns the Live value that a validated reference will lead to after tx, or the zero L if name is empty.
func Resolve[L any](tx *Tx, section, name string) (live L) {
	if name == "" {
		return live
	}
	v, _ := tx.Lookup(Ref{section, name})
	return v.(L)
}

// change runs a transaction, whose first phase is merge.
func (s *Store) change(file *config.Config, merge func(*Tx) error) (*Tx, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	tx := &Tx{File: file, Startup: file != nil && s.file == nil, store: s, plans: map[string]*plan{}, outcomes: map[Ref]outcome{}}
	err := merge(tx)
	for _, phase := range []func(*table, *Tx) error{(*table).validate, (*table).prepare} {
		for i := 0; i < len(s.all) && err == nil; i++ {
			err = phase(s.all[i].untyped(), tx)
		}
	}
	end := append(tx.commit, tx.finish...)
	if err != nil {
		end = tx.abort
		slices.Reverse(end)
	}
	for _, f := range end {
		f()
	}
	if err == nil && s.Changed != nil {
		s.Changed()
	}
	return tx, err
}

// Exclusive calls f between transactions.
func (s *Store) Exclusive(f func()) {
	s.changing.Lock()
	defer s.changing.Unlock()
	f()
}

// Load applies the configuration files to the given tables, or to all if none is given.
func (s *Store) Load(c *config.Config, tables ...AnyTable) (*Tx, error) {
	return s.change(c, func(tx *Tx) error {
		if s.closed {
			return ErrClosed
		}
		s.mergeFile(tx, tables)
		return nil
	})
}

// LoadNext is like Load for a configuration that next derives from the last loaded one, with no other load in between. If
// next returns nil, nothing is loaded.
func (s *Store) LoadNext(next func(last *config.Config) (*config.Config, error)) (*Tx, error) {
	return s.change(nil, func(tx *Tx) error {
		if s.closed {
			return ErrClosed
		}
		c, err := next(s.file)
		if err == nil && c != nil {
			tx.File = c
			s.mergeFile(tx, nil)
		}
		return err
	})
}

func (s *Store) mergeFile(tx *Tx, tables []AnyTable) {
	if tables == nil {
		tables = s.all
		tx.AfterCommit(func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.file = tx.File
		})
	}
	for _, t := range tables {
		t.untyped().mergeFile(tx)
	}
}

// File returns the configuration that was last loaded.
func (s *Store) File() *config.Config {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.file
}

// AccessRules returns the running entities that decide who gets which rights, including the entities that management has created.
// It must not be called before the first load.
func (s *Store) AccessRules() *config.Config {
	file := s.File()
	return &config.Config{
		Policy: file.Policy, PolicyOmitted: file.PolicyOmitted, Listeners: s.Listeners.Values(), Vhosts: s.Vhosts.Values(),
		Providers: s.Providers.Values(), AuthServices: s.AuthServices.Values(), SSLProfiles: s.SSLProfiles.Values(),
		LinkRoutes: s.LinkRoutes.Values(),
	}
}

// Configs returns the configuration that was last loaded, and the one that runs.
func (s *Store) Configs() (file, running *config.Config) {
	s.mu.RLock()
	file, now := s.file, *s.file
	s.mu.RUnlock()
	for _, t := range s.all {
		t.untyped().kind.export(&now)
	}
	return file, &now
}

// Close waits for the current transaction and then permits only deletions.
func (s *Store) Close() {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.closed = true
}
