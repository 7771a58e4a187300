package shutdown

import (
	"testing"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/live"
)

func TestWhatAShutdownWaitsFor(t *testing.T) {
	routed := &activity{Connection: new(live.Connection), routed: make([]transport.Link, 1)}
	presettled := &links.Status{}
	presettled.Counters.Presettled = 1
	for name, holds := range map[string]bool{
		"an idle connection":                   new(activity).idle(),
		"sent":                                 !(&activity{sent: 1}).idle(),
		"got":                                  !(&activity{got: 1}).idle(),
		"sending":                              !(&activity{sending: true}).idle(),
		"no senders":                           !new(expected).reaches(routed),
		"routed senders and a routed receiver": (&expected{onRoutes: true}).reaches(routed),
		"routed senders and a plain receiver":  !(&expected{onRoutes: true}).reaches(&activity{Connection: routed.Connection}),
		"silence of a sender":                  patience(&links.Status{}) == 200*time.Millisecond,
		"silence of a pre-settled sender":      patience(presettled) == 600*time.Millisecond,
	} {
		if !holds {
			t.Error(name)
		}
	}
}
