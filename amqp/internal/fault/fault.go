package fault

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
)

// A Recorder counts and logs the internal errors that one router has contained. With a nil Recorder, every error panics.
type Recorder struct {
	// Log may be called under any lock.
	Log func(cause string, stack []byte)
	// Strict turns every error into a panic, so that no test overlooks one.
	Strict atomic.Bool

	count atomic.Uint64
}

// Count returns the number of errors so far.
func (r *Recorder) Count() uint64 {
	if r == nil {
		return 0
	}
	return r.count.Load()
}

// Report records an error that the caller has detected before changing anything.
func (r *Recorder) Report(cause string) {
	if r == nil || r.Strict.Load() {
		panic("BUG: " + cause)
	}
	r.count.Add(1)
	r.Log(cause, debug.Stack())
}

// Guard calls f, and reports whether f has returned normally. A panic is recovered and recorded if it has passed only
// through f itself, the packages of the scope, and libraries. Any other panic ends the process.
func (r *Recorder) Guard(scope Scope, f func()) (returned bool) {
	if r != nil {
		defer func() {
			cause := recover()
			switch {
			case cause == nil:
			case r.Strict.Load() || !scope.confinesPanic():
				crash(cause)
			default:
				r.Report(fmt.Sprint("panic: ", cause))
			}
		}()
	}
	f()
	return true
}

// Escalate, when deferred, keeps a library further up the stack from recovering from a panic.
func Escalate() {
	if cause := recover(); cause != nil {
		crash(cause)
	}
}

// crash ends the process by panicking in a new goroutine, where no caller can recover.
func crash(cause any) {
	text := fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
	go func() { panic(text) }()
	select {}
}

const (
	module    = "sluice/"
	guardName = module + "amqp/internal/fault.(*Recorder).Guard"
	maxFrames = 1024
)

// confinesPanic reports whether the current panic has stayed within the scope. It inspects the stack of the panicking
// goroutine, from the panic up to the innermost Guard.
func (s Scope) confinesPanic() bool {
	pcs := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(0, pcs)])
	panicking := false
	outside := false
	for more := true; more; {
		var f runtime.Frame
		switch f, more = frames.Next(); {
		case !panicking:
			panicking = f.Function == "runtime.gopanic"
		case f.Function == guardName:
			return true // the last frame was the guarded function
		case outside:
			return false
		default:
			name, ours := strings.CutPrefix(f.Function, module)
			outside = ours && !s.has(name)
		}
	}
	return false
}
