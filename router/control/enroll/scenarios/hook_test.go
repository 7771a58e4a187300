// Package scenarios tests enrolment and the CA with whole routers, in fake time. In enroll's own directory,
// these tests would make Go compile the router a second time.
package scenarios

import (
	"errors"
	"sync/atomic"

	"sluice/router/control/enroll"
	"sluice/router/control/enroll/internal/testhook"
)

// killAt makes d refuse its nth change, counted from 0, and all later ones. The result ends that, and reports whether it happened.
func killAt(d enroll.Dir, n int64) (revive func() bool) {
	var writes atomic.Int64
	hook := func(dir string) error {
		if dir == string(d) && writes.Add(1) > n {
			return errors.New("killed")
		}
		return nil
	}
	testhook.BeforeWrite.Store(&hook)
	return func() bool {
		testhook.BeforeWrite.Store(nil)
		return writes.Load() > n
	}
}
