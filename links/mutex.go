//go:build !poison

package links

import "sync"

// A mutex is a lock that is a field of the type Owner. In builds with the tag "poison", it checks the lock order.
type mutex[Owner any] = sync.Mutex
