package qd

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/router/wire"
)

func TestPadProperties(t *testing.T) {
	for _, c := range []struct {
		name   string
		values []any
		at     int // the index of the padding, or -1
	}{
		{"listed values", []any{"a", amqp.Symbol("b"), int32(1), int64(-1)}, -1},
		{"two omitted values", []any{uint64(1), true}, -1},
		{"a ulong before a string", []any{"a", uint64(1), "b"}, 2},
		{"zero", []any{int32(0)}, 1},
		{"a long that is truncated to zero", []any{int64(1 << 32)}, 1},
		{"three omitted values", []any{uint32(1), uint64(1), "a", []any{"b"}, "c"}, 4},
	} {
		var m encoding.Map
		for _, v := range c.values {
			m = append(m, encoding.MapEntry{Key: amqp.Symbol("key"), Value: v})
		}
		at := slices.IndexFunc(PadProperties(m), func(e encoding.MapEntry) bool { return e.Key == wire.PropPadding })
		if at != c.at {
			t.Errorf("%s: the padding is at %d, want %d", c.name, at, c.at)
		}
	}
}
