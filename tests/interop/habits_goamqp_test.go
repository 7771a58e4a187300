package interop

import (
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

func goSendAndClose(t *testing.T, addr string) { goSendSettled(t, addr, batch, 0) }

func goSteadyPresettled(t *testing.T, addr string) {
	goSendSettled(t, addr, steadyCount, 2*time.Millisecond)
}

func goSendSettled(t *testing.T, addr string, n int, interval time.Duration) {
	c := dialGo(t, "amqp://"+addr, nil)
	out := c.sender("q", &goamqp.SenderOptions{SettlementMode: goamqp.SenderSettleModeSettled.Ptr()})
	for range n {
		must(t, out.Send(ctx(t), text("event"), nil))
		time.Sleep(interval)
	}
	must(t, out.Close(ctx(t)))
	must(t, c.conn.Close())
}

// go-amqp does not expose its credit, so the burst is sent while no flow can arrive.
func goBurstAfterLarge(t *testing.T, addr string) {
	network := harness.StartProxy(t, addr)
	c := dialGo(t, "amqp://"+network.Addr(), nil)
	out := c.sender("q", nil)
	c.wantAccepted(c.send(out, goamqp.NewMessage(make([]byte, 1_000_000))))
	network.Freeze()
	var outcomes []<-chan goamqp.DeliveryState
	for range batch {
		outcomes = append(outcomes, c.send(out, text("event")))
	}
	network.Heal()
	for _, outcome := range outcomes {
		c.wantAccepted(outcome)
	}
}

// go-amqp drains with a link-credit of 0, which cancels the credit. A poll must
// therefore wait for its message before it drains.
func goPoll(t *testing.T, addr string) {
	c := dialGo(t, "amqp://"+addr, nil)
	in := c.receiver("q", &goamqp.ReceiverOptions{Credit: -1})
	for range batch {
		must(t, in.IssueCredit(1))
		c.accept(in)
		must(t, in.DrainCredit(ctx(t), nil))
	}
}

func goEarlyRejection(t *testing.T, addr string) {
	c := dialGo(t, "amqp://"+addr, nil)
	out := c.sender("q", nil)
	receipt, err := out.SendWithReceipt(ctx(t), goamqp.NewMessage(make([]byte, 8<<20)), nil)
	must(t, err)
	state, err := receipt.Wait(ctx(t))
	must(t, err)
	if r, ok := state.(*goamqp.StateRejected); !ok || r.Error == nil || r.Error.Condition != goamqp.ErrCondMessageSizeExceeded {
		t.Errorf("outcome %T %+v, want a rejection for its size", state, state)
	}
	c.wantAccepted(c.send(out, text("small")))
}

func goReceiveUnsettled(t *testing.T, addr string) {
	c := dialGo(t, "amqp://"+addr, nil)
	in := c.receiver("q", &goamqp.ReceiverOptions{Credit: 5, RequestedSenderSettleMode: goamqp.SenderSettleModeUnsettled.Ptr()})
	for range batch {
		c.accept(in)
	}
}
