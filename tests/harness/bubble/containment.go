package bubble

import (
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
)

// Provoke runs steps until one of them causes an internal error in the router, then disconnects victim, and reports whether
// there was such an error. If so, it checks that the router has closed the victim's connection, that other connections still
// work, and that the error does not keep recurring. The checks at the end of the test find any resources that the error has
// leaked.
func (r *Router) Provoke(victim *amqptest.Peer, steps ...func()) bool {
	t, faults := r.mesh.T, r.Inside().Shared.Faults
	t.Helper()
	faults.Strict.Store(false)
	in, out := r.Receiver("bystander-in", "bystander", 1), r.Sender("bystander-out", "bystander")
	for i := 0; i < len(steps) && faults.Count() == 0; i++ {
		steps[i]()
		synctest.Wait()
	}
	if faults.Count() > 0 {
		victim.Until("the error costs its connection", "close ~condition=amqp:internal-error")
	}
	_ = victim.End.Close()
	if time.Sleep(time.Minute); faults.Count() == 0 {
		return false
	}
	before := faults.Count()
	if time.Sleep(time.Minute); faults.Count() != before {
		t.Errorf("%d more errors in a minute", faults.Count()-before)
	}
	out.Stream(amqptest.Settled(0, 0), amqptest.Text("x"), 100)
	in.Want("other connections go on", "transfer")
	return true
}
