package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// Totals count each message of a client once at each router of its way, and what the
// routers tell each other about credit not at all. A pre-settled message counts as such at every
// router, although it crosses between them unsettled.
func TestTotals(t *testing.T) {
	for _, settled := range []bool{false, true} {
		t.Run(fmt.Sprintf("settled=%v", settled), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const n = 300
				m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
				in := m.Router("C").Receiver("in", "q", 1)
				m.Soon()
				out := m.Router("A").Sender("out", "q")
				transfer, outcomes := amqptest.Transfer, "accepted=300 presettled=0"
				if settled {
					transfer, outcomes = amqptest.Settled, "accepted=0 presettled=300"
				}
				for sent, got := uint32(0), uint32(0); got < n; {
					for range min(m.Router("A").Credit(0), n-sent) {
						out.Write(amqptest.With(transfer(0, sent), amqptest.Text("m")))
						sent++
					}
					synctest.Wait()
					for ; got < sent; got++ {
						in.Until("", fmt.Sprint("transfer delivery-id=", got))
						in.Write(amqptest.Disposition(amqp.RoleReceiver, got, got, true, messaging.Accepted))
						in.Write(amqptest.Flow(0, got+1, 1))
						synctest.Wait()
					}
				}
				out.WantAnything()
				if m.Router("B").Inside().Overview().Mesh.CreditPassed == 0 {
					t.Error("no router has told another of credit: nothing is shown")
				}
				for id, want := range map[string]string{
					"A": "in=300 out=0 transit=300 received=300 passed=300 " + outcomes,
					"B": "in=0 out=0 transit=300 received=300 passed=300 " + outcomes,
					"C": "in=0 out=300 transit=0 received=300 passed=300 " + outcomes,
				} {
					s := m.Router(id).Inside().Overview()
					got := fmt.Sprintf("in=%d out=%d transit=%d received=%d passed=%d accepted=%d presettled=%d",
						s.Totals.Ingress, s.Totals.Egress, s.Totals.Transit, s.Ingress, s.Egress, s.Accepted, s.Presettled)
					if got != want {
						t.Errorf("%s:\n got %s\nwant %s", id, got, want)
					}
				}
			})
		})
	}
}
