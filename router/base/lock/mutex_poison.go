//go:build poison

package lock

import "sluice/tests/lockorder"

// A Mutex is a mutex that is a field of the type Owner. It checks the lock order.
type Mutex[Owner any] = lockorder.Mutex[Owner]

// An RWMutex is a read-write mutex that is a field of the type Owner. It checks the lock order.
type RWMutex[Owner any] = lockorder.RWMutex[Owner]

// A StripedMutex has no stripes in this build.
type StripedMutex[Owner any] = lockorder.RWMutex[Owner]

// Stripe returns m.
func Stripe[Owner, Key any](m *StripedMutex[Owner], _ *Key) *StripedMutex[Owner] { return m }
