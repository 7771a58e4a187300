//go:build !poison

package lock

import "sync"

// A Mutex is a field of Owner. Under the build tag "poison" it checks the lock order.
type Mutex[Owner any] = sync.Mutex

// An RWMutex is a field of Owner. Under the build tag "poison" it checks the lock order.
type RWMutex[Owner any] = sync.RWMutex
