// Package trace compares the predictions of GET-TRACE with the paths of real messages, on routers in fake time.
package trace
