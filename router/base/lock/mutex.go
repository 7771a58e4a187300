//go:build !poison

package lock

import "sync"

// A Mutex is a mutex that is a field of the type Owner. Under the build tag "poison" it checks the lock order.
type Mutex[Owner any] = sync.Mutex

// An RWMutex is a read-write mutex that is a field of the type Owner. Under the build tag "poison" it checks the lock
// order.
type RWMutex[Owner any] = sync.RWMutex
