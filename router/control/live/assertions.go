package live

import "sluice/router/control/management/trace"

// Package management finds this method by type assertion (tracer).
var _ interface {
	Trace(q *trace.Query, at *trace.Arrival, s *trace.Step, room int)
} = (*State)(nil)
