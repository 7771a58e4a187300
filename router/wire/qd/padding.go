package qd

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/router/wire"
)

// PadProperties returns the properties of an open in a form that Qpid Dispatch can list. The result may share m's memory.
//
// The management agent of Qpid Dispatch copies every key of a peer's properties, but only the values that are strings, symbols,
// or ints and longs other than 0. If it omits an odd number of values, the map is malformed, and a strict client cannot decode
// the reply to a query of connections. In that case, this function adds one more such property.
func PadProperties(m encoding.Map) encoding.Map {
	omitted, end := 0, 0
	for i, e := range m {
		if !isListed(e.Value) {
			omitted++
			end = i + 1
		}
	}
	if omitted%2 == 0 {
		return m
	}
	// Behind the last omitted value, the padding keeps the later keys paired with their values.
	return slices.Insert(slices.Clip(m), end, encoding.MapEntry{Key: wire.PropPadding, Value: true})
}

// isListed reports whether the management agent of Qpid Dispatch copies the value of a property.
func isListed(value any) bool {
	switch v := value.(type) {
	case string, amqp.Symbol:
		return true
	case int32:
		return v != 0
	case int64:
		return int32(v) != 0 // the agent truncates it
	}
	return false
}
