//go:build poison

package links

import "sluice/tests/lockorder"

// A mutex is a lock that is a field of the type Owner. In this build it checks the lock order that doc.go lists.
type mutex[Owner any] = lockorder.Mutex[Owner]
