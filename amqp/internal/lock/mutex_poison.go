//go:build poison

package lock

import "sluice/tests/lockorder"

// A Mutex is a mutex that is a field of the type Owner. It checks the lock order.
type Mutex[Owner any] = lockorder.Mutex[Owner]
