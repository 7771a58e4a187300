// Package fault contains internal errors where that is safe, and ends the process where it is not.
//
// A goroutine often does the work of other connections, and most locks are released without defer. Recovering
// from an arbitrary panic would leave them locked, and turn a restart into a hang. So an error is contained only if
// it is detected before anything has changed ([Recorder.Report]), or if the whole stack of the panic lies in code that
// changes nothing shared ([Recorder.Guard]).
package fault
