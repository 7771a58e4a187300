package lockorder

import (
	"reflect"
	"sync"
)

// A Mutex is a sync.Mutex that is a field of Owner. The type parameter identifies the lock's position in the order, so a
// Mutex is no larger than a sync.Mutex and needs no initialization.
type Mutex[Owner any] struct{ mu sync.Mutex }

func (*Mutex[Owner]) class() *class {
	return classOf(reflect.TypeFor[Owner](), reflect.TypeFor[Mutex[Owner]]())
}

// Lock checks the order and locks m.
func (m *Mutex[Owner]) Lock() {
	acquire((*Mutex[Owner])(nil))
	m.mu.Lock()
}

// TryLock locks m if it is free, in any order.
func (m *Mutex[Owner]) TryLock() bool {
	if !m.mu.TryLock() {
		return false
	}
	record((*Mutex[Owner])(nil))
	return true
}

// Unlock unlocks m.
func (m *Mutex[Owner]) Unlock() {
	release((*Mutex[Owner])(nil))
	m.mu.Unlock()
}

// An RWMutex is a sync.RWMutex that is a field of Owner. Readers follow the same order as writers,
// because a waiting writer blocks them.
type RWMutex[Owner any] struct{ mu sync.RWMutex }

func (*RWMutex[Owner]) class() *class {
	return classOf(reflect.TypeFor[Owner](), reflect.TypeFor[RWMutex[Owner]]())
}

// Lock checks the order and locks m for writing.
func (m *RWMutex[Owner]) Lock() {
	acquire((*RWMutex[Owner])(nil))
	m.mu.Lock()
}

// Unlock undoes Lock.
func (m *RWMutex[Owner]) Unlock() {
	release((*RWMutex[Owner])(nil))
	m.mu.Unlock()
}

// RLock checks the order and locks m for reading.
func (m *RWMutex[Owner]) RLock() {
	acquire((*RWMutex[Owner])(nil))
	m.mu.RLock()
}

// RUnlock undoes RLock.
func (m *RWMutex[Owner]) RUnlock() {
	release((*RWMutex[Owner])(nil))
	m.mu.RUnlock()
}
