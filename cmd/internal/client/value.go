package client

import (
	"encoding/hex"
	"fmt"
	"math"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// CompoundBody returns the body of an encoded message in a form that encoding/json can write, if that body is a map, a list,
// an array, a described value or sequences. It returns nil for other bodies, and for a message that cannot be decoded.
func CompoundBody(payload []byte) any {
	m, err := messaging.DecodeMessage(payload)
	if err != nil {
		return nil
	}
	var sequences []any
	for _, sequence := range m.Sequences {
		sequences = append(sequences, sequence)
		m.Body = sequences
	}
	switch m.Body.(type) {
	case encoding.Map, []any, encoding.Array, []amqp.Symbol, encoding.Described:
		return jsonValue(simplify(m.Body))
	}
	return nil
}

// jsonValue converts a result of simplify. Map keys, and values of types that JSON lacks, become text.
func jsonValue(v any) any {
	switch v := v.(type) {
	case encoding.Map:
		object := make(map[string]any, len(v))
		for _, e := range v {
			object[fmt.Sprint(jsonValue(e.Key))] = jsonValue(e.Value)
		}
		return object
	case []any:
		list := make([]any, len(v))
		for i, e := range v {
			list[i] = jsonValue(e)
		}
		return list
	case []byte:
		return hex.EncodeToString(v)
	case encoding.UUID:
		return goamqp.UUID(v).String()
	case encoding.Timestamp:
		return time.UnixMilli(int64(v)).UTC().Format(time.RFC3339Nano)
	case float32:
		return finiteOrText(v)
	case float64:
		return finiteOrText(v)
	}
	return v
}

func finiteOrText[F float32 | float64](f F) any {
	if math.IsNaN(float64(f)) || math.IsInf(float64(f), 0) {
		return fmt.Sprint(f)
	}
	return f
}
