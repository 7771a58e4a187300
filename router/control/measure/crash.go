package measure

import "time"

// A Crash is a panic or fatal error that has ended an earlier process of the router.
type Crash struct {
	Time  time.Time
	Found time.Time // when the next process found the report
	Cause string    // the first line of the report
	File  string    // the path of the report, which includes the stack
}
