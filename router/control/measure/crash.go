package measure

import "time"

// A Crash is a panic or fatal error that has ended an earlier process of the router.
type Crash struct {
	Time  time.Time
	Found time.Time // by the next start
	Cause string    // the first line of the report
	File  string    // of the report, with the stack
}
