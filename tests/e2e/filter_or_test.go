package e2e

import (
	"fmt"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// A subscription is in the index of each field of an OR, and must still get one copy of a message that meets both halves.
func TestFilter_OrOfTwoFieldsDeliversOnce(t *testing.T) {
	inSelectorNets(t, selectorShapes, func(t *testing.T, n *filterNet, _ []*bubble.Router) {
		s := n.session(n.last)
		var logs [2]map[string]*numberLog
		for i := range logs {
			o := withSelector(fmt.Sprintf("a = %[1]d OR b IN ('v%[1]d', 'w')", i))
			durable := o
			durable.Attach = func(a *frames.Attach) {
				o.Attach(a)
				a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
			}
			logs[i] = map[string]*numberLog{
				"live": logNumbers(s, "t/a", o), "shared": logNumbers(s, fmt.Sprintf("$share/s%d/t/a", i), o), "durable": logNumbers(s, "t/a", durable),
			}
		}
		wait(1)
		out := n.sender("t/a")
		for i, p := range [][2]any{{int32(0), "v0"}, {int32(0), "v1"}, {int32(1), "v1"}, {int32(2), "v2"}, {int32(1), "w"}} {
			m := rawclient.To("t/a")
			m.ApplicationProperties = encoding.Map{{Key: "a", Value: p[0]}, {Key: "b", Value: p[1]}}
			n.check(out.Send(rawclient.Numbered(m, 10, uint64(i)), false))
		}
		wait(1)
		for kind := range logs[0] {
			logs[0][kind].want(t, kind, 0, 1, 4)
			logs[1][kind].want(t, kind, 1, 2, 4)
		}
	})
}
