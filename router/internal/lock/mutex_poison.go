//go:build poison

package lock

import "sluice/tests/lockorder"

// A Mutex is a field of Owner, and checks the lock order.
type Mutex[Owner any] = lockorder.Mutex[Owner]

// An RWMutex is a field of Owner, and checks the lock order.
type RWMutex[Owner any] = lockorder.RWMutex[Owner]
