package credit

import (
	"testing"

	"sluice/amqp/encoding"
)

func TestDecodeLetter_Malformed(t *testing.T) {
	one := uint64(1)
	for _, value := range []any{"no list", []any{one, one}, []any{one, one, "1"}, []any{one, one, one, "no record"}} {
		b, err := encoding.AppendAny(nil, value)
		if err != nil {
			t.Fatal(err)
		}
		if l, err := DecodeLetter(b); err == nil {
			t.Errorf("%v: got %+v", value, l)
		}
	}
}
