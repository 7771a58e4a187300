package auth

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// deriveAll calls derive for each index below n, on all processors, and returns the proofs and errors by index. It is for
// commands: a running router hashes through a Queue, which leaves processors for messages.
func deriveAll(n int, derive func(i int) (proof string, err error)) ([]string, []error) {
	proofs := make([]string, n)
	errs := make([]error, n)
	var taken atomic.Int64
	var wg sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) {
		wg.Go(func() {
			for i := int(taken.Add(1)) - 1; i < n; i = int(taken.Add(1)) - 1 {
				proofs[i], errs[i] = derive(i)
			}
		})
	}
	wg.Wait()
	return proofs, errs
}
