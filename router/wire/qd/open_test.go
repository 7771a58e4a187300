package qd

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

func properties(t *testing.T, m encoding.Map) []byte {
	b, err := encoding.AppendAny(nil, m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// What a router says of itself in open is read up to the first key that is no
// symbol, and counts only if it has the right type.
func TestOpenProperties(t *testing.T) {
	product := encoding.MapEntry{Key: amqp.Symbol("product"), Value: "qpid-dispatch-router"}
	cost := encoding.MapEntry{Key: amqp.Symbol("qd.inter-router-cost"), Value: int32(7)}
	for _, c := range []struct {
		what string
		m    encoding.Map
		late bool
		cost int
	}{
		{"nothing", encoding.Map{}, false, 1},
		{"both", encoding.Map{product, cost}, true, 7},
		{"in any order", encoding.Map{cost, {Key: amqp.Symbol("version"), Value: []any{"1.19.0"}}, product}, true, 7},
		{"another product", encoding.Map{{Key: amqp.Symbol("product"), Value: "sluice"}}, false, 1},
		{"behind a key that is not a symbol", encoding.Map{{Key: "product", Value: "x"}, product, cost}, false, 1},
		{"of other types", encoding.Map{{Key: amqp.Symbol("product"), Value: int32(1)}, {Key: amqp.Symbol("qd.inter-router-cost"), Value: uint32(7)}}, false, 1},
	} {
		b := properties(t, c.m)
		if got := isDispatch(&frames.Open{Properties: b}); got != c.late {
			t.Errorf("%s: of Qpid Dispatch %t", c.what, got)
		}
		if got := Cost(&frames.Open{Properties: b}); got != c.cost {
			t.Errorf("%s: cost %d", c.what, got)
		}
	}
	if isDispatch(&frames.Open{}) || Cost(&frames.Open{}) != 1 {
		t.Error("without properties")
	}
}

func FuzzOpenProperties(f *testing.F) {
	f.Add([]byte("\xc1\x20\x04\xa3\x07product\xa1\x01x\xa3\x03abc\x54\x03"))
	f.Add([]byte("\xd1\x00\x00\x00\x05\xff\xff\xff\xff\xa3"))
	f.Fuzz(func(t *testing.T, b []byte) {
		isDispatch(&frames.Open{Properties: b})
		Cost(&frames.Open{Properties: b})
	})
}

func isDispatch(peer *frames.Open) bool { return Dispatch(new(transport.Conn), peer) != nil }
