package auth

import (
	"errors"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
)

// Each call waits for the three others, so synctest reports a deadlock unless all run at once.
func TestDeriveAllUsesAllProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	synctest.Test(t, func(t *testing.T) {
		var running sync.WaitGroup
		running.Add(4)
		want := []error{nil, nil, errors.New("refused"), nil}
		proofs, errs := deriveAll(4, func(i int) (string, error) {
			running.Done()
			running.Wait()
			return strconv.Itoa(i), want[i]
		})
		if !slices.Equal(proofs, []string{"0", "1", "2", "3"}) || !slices.Equal(errs, want) {
			t.Errorf("got %q and %v", proofs, errs)
		}
	})
}
