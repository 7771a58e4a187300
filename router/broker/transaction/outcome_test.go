package transaction

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		outcome messaging.DeliveryState
		fails   bool
		want    verdict // without the text
	}{
		"accepted":               {messaging.Accepted, false, verdict{taken: true}},
		"settled without one":    {messaging.DeliveryState{}, false, verdict{taken: true}},
		"released":               {messaging.Released, true, verdict{cause: LostNoReceiver, again: always}},
		"given back":             {messaging.Modified(false, false, nil), true, verdict{again: always}},
		"failed":                 {messaging.Modified(true, false, nil), true, verdict{again: ifCommitted, taken: true}},
		"expired":                {messaging.Modified(false, true, nil), true, verdict{cause: LostExpired}},
		"expired after a try":    {messaging.Modified(true, true, nil), true, verdict{cause: LostExpired, taken: true}},
		"rejected":               {messaging.Rejected(nil), true, verdict{taken: true}},
		"rejected with an error": {messaging.Rejected(amqp.Errorf(amqp.CondNotAllowed, "no")), true, verdict{taken: true}},
	} {
		got := judge(c.outcome)
		c.want.why = got.why
		if got != c.want || (got.why != "") != c.fails {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
