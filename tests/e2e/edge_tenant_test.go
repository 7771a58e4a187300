package e2e

import (
	"strings"
	"testing"
	"testing/synctest"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// The edge router of a tenant writes its sections without the tenant's prefix, and lacks those of other tenants.
func TestEdge_TenantDriftsOnlyWithinItsTenant(t *testing.T) {
	sections := func(prefix string) string {
		return strings.ReplaceAll("address {\nprefix: @news\ndistribution: topic\n}\naddress {\nprefix: @jobs\nworkQueue: yes\n}\n"+
			"address {\npattern: @$share/audit/news/#\n}\nlinkRoute {\nprefix: @orders\ndirection: in\n}\n", "@", prefix)
	}
	with := func(t *testing.T, text string) func(*config.Config) {
		return func(c *config.Config) {
			file := loadConfig(t, text+"listener {\nhost: localhost\n}\n")
			c.Addresses, c.LinkRoutes = file.Addresses, file.LinkRoutes
		}
	}
	for name, c := range map[string]struct {
		edge string
		want []string
	}{
		"correct":            {sections("") + "address {\npattern: $share/$upstream/news/#\n}\n", nil},
		"a queue as a topic": {strings.Replace(sections(""), "address {\nprefix: jobs\nworkQueue: yes", "address {\nprefix: jobs\ndistribution: topic", 1), []string{"address-drift jobs/#"}},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{})
			a := m.Add(bubble.Options{Configure: func(c *config.Config) {
				edgeListeners(func(l *config.Listener) { l.MultiTenant, l.PolicyVhost = true, "acme" })(c)
				with(t, sections("acme/")+sections("beta/")+"address {\npattern: $share/all/acme/news/#\n}\n")(c)
			}}, "A")
			m.AddEdge(bubble.Options{Configure: with(t, "router {\nmode: edge\nid: U\n}\n"+c.edge)}, "U").Join(a)
			wait(7)
			wantProblems(t, name, a, c.want...)
			for _, p := range a.Inside().Problems() {
				if !strings.Contains(p.Advice, `without the prefix "acme/"`) {
					t.Errorf("the advice is %q", p.Advice)
				}
			}
		}))
	}
}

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
