package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

// interior returns an interior router without others.
func interior(t testing.TB, o bubble.Options) *bubble.Router {
	return bubble.NewMesh(t, o, "router").Router("router")
}

// usersFile is for a listener: it knows a user u with the password p.
func usersFile(t testing.TB) string {
	f := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(f, []byte("u:{plain}p\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return f
}

// greetConnector lets a connector in as anonymous.
func greetConnector(p *Peer) {
	p.WantHeader("a connector begins with SASL", frames.ProtoSASL)
	p.Write(Header(frames.ProtoSASL), SASL(&frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"ANONYMOUS"}}))
	p.Want("", "sasl-init mechanism=ANONYMOUS")
	p.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK}))
}

// wait lets fake time pass.
func wait(seconds int) {
	time.Sleep(time.Duration(seconds) * time.Second)
	synctest.Wait()
}

// wantFrames reads all frames and checks how many of them match.
func wantFrames(p *Peer, pattern string, want int) {
	p.T.Helper()
	if got := len(p.All(pattern)); got != want {
		p.T.Fatalf("%d frames match %q, want %d\n%s", got, pattern, want, p.Trace())
	}
}

// giveUpCredit has a sender wait for a drain request on handle 0, and answer it.
func giveUpCredit(p *Peer) {
	p.T.Helper()
	var f frames.Flow
	p.Until("a drain is requested", "flow handle=0 drain").Decode(&f)
	p.Write(Drain(Flow(0, uint32(f.DeliveryCount)+f.LinkCredit, 0)))
}
