//go:build !poison

package lock

import (
	"hash/maphash"
	"runtime"
	"sync"
)

// A StripedMutex is an RWMutex for a type Owner that exists once per router. Under the build tag "poison" it checks the
// lock order.
//
// It has stripes, so that readers on the message path do not contend for one cache line. A writer locks them all.
type StripedMutex[Owner any] struct {
	stripes [maxStripes]struct {
		sync.RWMutex
		_ [40]byte
	}
}

const maxStripes = 32

var (
	stripes = uint64(min(runtime.GOMAXPROCS(0), maxStripes))
	seed    = maphash.MakeSeed()
)

// Lock locks m for writing.
func (m *StripedMutex[Owner]) Lock() {
	for i := range stripes {
		m.stripes[i].Lock()
	}
}

// Unlock undoes Lock.
func (m *StripedMutex[Owner]) Unlock() {
	for i := range stripes {
		m.stripes[i].Unlock()
	}
}

// RLock locks m for reading.
func (m *StripedMutex[Owner]) RLock() { m.stripes[0].RLock() }

// RUnlock undoes RLock.
func (m *StripedMutex[Owner]) RUnlock() { m.stripes[0].RUnlock() }

// Stripe returns the stripe of m that a reader on the message path locks instead of m. The pointer key selects the stripe,
// so different readers tend to get different stripes.
func Stripe[Owner, Key any](m *StripedMutex[Owner], key *Key) *sync.RWMutex {
	return &m.stripes[maphash.Comparable(seed, key)%stripes].RWMutex
}
