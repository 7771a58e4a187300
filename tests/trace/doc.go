// Package trace compares what GET-TRACE predicts with what real messages do, on routers in fake time.
package trace
