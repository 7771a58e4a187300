// Package lockorder has mutexes that check the lock order of links/doc.go as they are taken.
// The data plane uses them under the build tag "poison", and those of package sync otherwise.
//
// Lock and RLock panic, before they block, unless the order puts every lock that the goroutine holds
// above the new one. TryLock cannot deadlock and may go against the order. A lock must be released by
// the goroutine that took it, before that ends.
//
// The checks are invisible to the race detector, so they hide no data race.
//
// order.txt is generated from links/doc.go:
//
//	go test ./tests/arch -run Locks -update
package lockorder
