package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/transport"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

func TestInternalError_CostsOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Inside().Shared.Faults.Strict.Store(false)
		victim, bystander := r.Receiver("victim", "a", 1), r.Sender("bystander", "a")
		synctest.Wait()
		conn := r.Outgoing(0).Conn()
		conn.Do(func(c *transport.Conn) {
			c.InternalError("first")
			c.InternalError("second")
		})
		victim.Want("the connection is closed", "close ~condition=amqp:internal-error")
		next := r.Receiver("next", "a", 1)
		bystander.Stream(peer.Settled(0, 0), peer.Text("x"), 100)
		next.Want("the others go on", "transfer")
		if n := r.Inside().Snapshot().InternalErrors; n != 2 {
			t.Errorf("%d errors", n)
		}
	})
}

func TestProblems_CrashEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, report := bubble.New(t, bubble.Options{}), filepath.Join(t.TempDir(), "report")
		synctest.Wait()
		crash := &measure.Crash{Time: time.Now().Add(-48 * time.Hour), Found: time.Now().Add(time.Second - 24*time.Hour), Cause: "panic: boom", File: report}
		r.Inside().LastCrash = crash
		wantProblems(t, "the report is deleted", r)
		if err := os.WriteFile(report, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		wantProblems(t, "the report is there", r, "crash router")
		time.Sleep(time.Second)
		wantProblems(t, "a day later", r)
	})
}
