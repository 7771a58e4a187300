package e2e

import (
	"fmt"
	"testing"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
)

// Behind Qpid Dispatch, a publisher's first message waits until remote subscribers can be known.
func TestUplink_FirstMessageBehindDispatch(t *testing.T) {
	for _, subscribed := range []bool{true, false} {
		t.Run(fmt.Sprint(subscribed), bubbles(func(t *testing.T) {
			u := uplinkedWith(t, bubble.Options{Addresses: []config.Address{{Prefix: "up", Distribution: config.Topic}}})
			out := u.Connect("out")
			out.Attach(Sending("out", 0, "up.q"))
			h := u.answer(0, u.attach("a proxy for the publisher", 0), capturedAt(t, "A-to-E", 2641))
			u.p.Write(Flow(h, 0, 250))
			out.WantIdle("the subscribers are unknown")
			if !subscribed {
				time.Sleep(300 * time.Millisecond)
				out.Want("silence means that there are none", "flow handle=0 link-credit=250")
				return
			}
			u.p.Write(With(Settled(0, 0), qd.AppendTracked(nil, "M0up.q", true)).On(1))
			out.Want("there is one", "flow handle=0 link-credit=250")
			out.Write(With(Transfer(0, 0), Text("first")))
			u.p.Until("the message goes up", fmt.Sprintf("[0] transfer handle=%d", h))
			u.p.Write(Accept(0))
			out.Until("its outcome comes back", "disposition first=0 settled state=accepted")
		}))
	}
}
