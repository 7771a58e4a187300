//go:build poison

package links

import "sluice/tests/lockorder"

// A mutex is a field of Owner, and checks the lock order.
type mutex[Owner any] = lockorder.Mutex[Owner]
