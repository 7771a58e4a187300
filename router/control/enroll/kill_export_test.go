package enroll

import (
	"errors"
	"sync/atomic"
)

var ErrKilled = errors.New("killed")

// KillAt makes d refuse its nth change, counted from 0, and all later ones. The result ends that, and reports whether it happened.
func KillAt(d Dir, n int64) (revive func() bool) {
	var writes atomic.Int64
	hook := func(written Dir, _ string) error {
		if written == d && writes.Add(1) > n {
			return ErrKilled
		}
		return nil
	}
	beforeWrite.Store(&hook)
	return func() bool {
		beforeWrite.Store(nil)
		return writes.Load() > n
	}
}
