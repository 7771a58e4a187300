package filter

import "sluice/amqp/transport"

// Guarded calls a parser of this package, such as Compile or Decode. A panic in it costs only the filter.
func Guarded[In, Out any](faults *transport.FaultRecorder, parse func(In) (Out, *Error), in In) (out Out, err *Error) {
	if !faults.Guard(transport.FaultScopes.Filter, func() { out, err = parse(in) }) {
		err = &Error{internal: true, reason: "the router had an internal error, which is in its log"}
	}
	return out, err
}
