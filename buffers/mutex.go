//go:build !poison

package buffers

import "sync"

// A mutex is a field of Owner. Under the build tag "poison" it checks the lock order.
type mutex[Owner any] = sync.Mutex
