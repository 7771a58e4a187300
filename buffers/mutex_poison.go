//go:build poison

package buffers

import "sluice/tests/lockorder"

// A mutex is a mutex that is a field of the type Owner. It checks the lock order.
type mutex[Owner any] = lockorder.Mutex[Owner]
