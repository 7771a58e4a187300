package router

import (
	"testing"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

// newFaultRecorder returns the recorder of a router's internal errors. In tests and debug builds they panic.
func newFaultRecorder(logs *logging.Logs) *transport.FaultRecorder {
	log := logs.Logger(logging.Router).Sample(logs.Throttle(logging.Router, "internal error"))
	r := &transport.FaultRecorder{Log: func(cause string, stack []byte) {
		log.Error().Str("cause", cause).Bytes("stack", stack).Msg("internal error, which costs one connection, link or request; please report it")
	}}
	r.Strict.Store(buffers.Poisoned || testing.Testing())
	return r
}

// escalating wraps a measurement for Prometheus, whose registry would recover from a panic and leave locks held.
func escalating(snapshot func() measure.Snapshot) func() measure.Snapshot {
	return func() measure.Snapshot {
		defer transport.EscalatePanic()
		return snapshot()
	}
}
