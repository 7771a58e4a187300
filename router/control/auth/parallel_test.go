package auth

import (
	"errors"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// Each call waits for the three others, so synctest reports a deadlock unless all run at once.
// The four calls return only if they run at the same time.
func TestDeriveAllUsesAllProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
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
}
