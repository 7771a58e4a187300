package quota

import (
	"testing"

	"sluice/buffers"
)

func TestDecodedRoutingMessagesMayExceedTheLimit(t *testing.T) {
	for name, c := range map[string]struct {
		limit, bytes int64
		want         bool
	}{
		"no limit":                   {0, 1 << 40, true},
		"above the limit":            {64 << 20, 70 << 20, true},
		"above it by over a quarter": {64 << 20, 81 << 20, false},
		"small":                      {1 << 20, alwaysRoutingBytes, true},
		"not small":                  {1 << 20, alwaysRoutingBytes + 1, false},
	} {
		var pool buffers.Pool
		pool.SetLimit(c.limit)
		if NewLedger(&pool, nil).Routing().FitsDecoded(c.bytes) != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}
