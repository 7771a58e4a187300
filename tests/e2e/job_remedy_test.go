package e2e

import (
	"fmt"
	"strings"
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
)

func TestJobTooLarge_NamesTheRemedy(t *testing.T) {
	bubble.StreamAll(t)
	bubbles(func(t *testing.T) {
		o := withAddressQ(t, 32<<20, "workQueue: yes")
		o.LogLevels = logging.AtLeast(logging.Warning)
		r := bubble.New(t, o)
		in, out := r.Receiver("in", "q", 1), r.Sender("out", "q")
		uploadTo(in, out, peer.Transfer(0, 0), peer.Message(make([]byte, 3_000_000)))
		out.Write(peer.Next(0))
		in.WantAnything()
		in.Write(peer.Settle(0, messaging.Released))
		out.Until("the job is given up", "disposition ~state=rejected")
		wantProblems(t, "afterwards", r, "given-up-jobs q")
		for _, advice := range []string{r.Inside().Problems()[0].Advice, fmt.Sprint(r.Inside().Logs.Recent(10))} {
			if !strings.Contains(advice, "wholeBytes") || !strings.Contains(advice, "memoryLimit") || strings.Contains(advice, "retrySeconds") {
				t.Errorf("the advice is %q", advice)
			}
		}
	})(t)
}
