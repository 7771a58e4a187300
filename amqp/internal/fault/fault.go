package fault

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
)

// A Recorder counts and logs the contained errors of one router. A nil Recorder contains nothing: it panics.
type Recorder struct {
	// Log is called under any lock.
	Log func(cause string, stack []byte)
	// Strict makes each error a panic after all, so that no test overlooks one.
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

// Guard calls f, and reports whether it has returned. A panic is recorded if it has passed only through f itself,
// the packages of the scope, and libraries. Any other panic ends the process.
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

// crash ends the process from a goroutine in which nobody can recover.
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

// confinesPanic inspects the stack of a goroutine that is panicking, from the panic up to the innermost Guard.
func (s Scope) confinesPanic() bool {
	pcs := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(0, pcs)])
	panicking, outside := false, false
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
