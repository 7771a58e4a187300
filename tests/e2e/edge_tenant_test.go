package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// The edge router of a tenant hears of receivers under the names that its senders use.
func TestEdge_SenderOfATenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{})
		tenant := edgeListeners(func(l *config.Listener) { l.MultiTenant, l.PolicyVhost = true, "acme" })
		a := m.Add(bubble.Options{Configure: tenant}, "A")
		m.AddEdge(bubble.Options{}, "U").Join(a)
		m.Settle()
		n := &filterNet{Mesh: m, t: t}
		atA, atU := n.session(a), n.session(m.Router("U"))
		for _, name := range []string{"q", "acme/q"} {
			out := atU.MustSender(name, rawclient.SenderOptions{Name: name})
			if wait(1); out.Credit() != 0 {
				t.Errorf("a sender to %s has credit without a receiver in its tenant", name)
			}
			in := logNumbers(atA, "acme/"+name, rawclient.ReceiverOptions{Name: name, Credit: 10})
			if wait(1); out.Credit() == 0 {
				t.Fatalf("a sender to %s has no credit", name)
			}
			n.check(out.Send(keyed(7, 10), false))
			wait(1)
			in.want(t, "the receiver of acme/"+name, 7)
		}
	})
}
