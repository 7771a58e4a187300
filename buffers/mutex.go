//go:build !poison

package buffers

import "sync"

// A mutex is a mutex that is a field of the type Owner. Under the build tag "poison" it checks the lock order.
type mutex[Owner any] = sync.Mutex
