package e2e

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	rawclient "sluice/tests/raw"
)

func TestFilter_SQLFunctions(t *testing.T) {
	inFilterNets(t, func(t *testing.T, n *filterNet) {
		in := logNumbers(n.session(n.last), "news", withFilter(sqlFilterCode, "EXISTS(b) AND UPPER(LEFT(a, 1)) + b = 'Éx'"))
		out := n.sender("news")
		for i, a := range []string{"était", "x", "É"} {
			m := rawclient.To("news")
			m.ApplicationProperties = encoding.Map{{Key: "a", Value: a}, {Key: "b", Value: "x"}}
			n.check(out.Send(rawclient.Numbered(m, 10, uint64(i)), false))
		}
		n.Soon()
		in.want(t, "the receiver", 0, 2)
	})
}

func TestFilter_CapabilitiesAreOfferedWhereFiltersApply(t *testing.T) {
	inFilterNets(t, func(t *testing.T, n *filterNet) {
		s := n.session(n.last)
		for address, want := range map[string][]amqp.Symbol{"news": {"AMQP_FILTEX_SQL_V1_0", "AMQP_FILTEX_PROP_V1_0"}, "queue": nil} {
			if got := s.MustReceiver(address, rawclient.ReceiverOptions{}).Attached().OfferedCapabilities; !slices.Equal(got, want) {
				t.Errorf("%s offers %v", address, got)
			}
		}
	})
}
