package trace

import (
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestPathsOfAnEdgeRouterToTopicsAndExchanges(t *testing.T) {
	comparePaths(t, func(t *testing.T, l *pathLog) {
		o := bubble.Options{Addresses: append([]config.Address{{Prefix: "spare", Fallback: true}, {Prefix: "near", Distribution: config.Closest}}, rules.Addresses...)}
		interior := o
		interior.Addresses = append([]config.Address{{Prefix: "closed", Distribution: config.Unavailable}}, o.Addresses...)
		interior.Exchanges = []config.Exchange{{Name: "x", Address: "x", MatchMethod: "amqp"}}
		interior.Bindings = []config.Binding{{Exchange: "x", Key: "used", NextHop: "spare/x"}, {Exchange: "x", Key: "unused", NextHop: "spare/y"}}
		m := bubble.NewMesh(t, interior, "A")
		a, e := m.Router("A"), m.AddEdge(o, "E")
		e.Join(a)
		receive(t, a, "pattern", "news/#", "", 1)
		receive(t, a, "subscriber", "jms", "", 1, "topic")
		receive(t, e, "worker", "jms", "", 1)
		receive(t, e, "local", "work", "", 1)
		receive(t, a, "remote", "work", "", 1)
		receive(t, a, "fallback", "spare/x", "", 1, "qd.fallback")
		m.Settle()
		time.Sleep(time.Second)
		l.add("Only a pattern at the interior router matches.", e, "news/a")
		l.add("An anonymous message reaches that pattern too.", e, "news/a", "anonymous", true)
		l.add("With a JMS subscription, an anonymous message goes up.", e, "jms", "anonymous", true)
		l.add("Without one, it stays at the edge router.", e, "work", "anonymous", true)
		l.add("The interior router refuses the address.", e, "closed/x")
		l.add("It refuses an anonymous message too.", e, "closed/x", "anonymous", true)
		l.add("A binding leads to a fallback receiver.", a, "x", "message", withSubject("used"))
		l.add("A binding leads to an address whose fallback has no receiver.", a, "x", "message", withSubject("unused"))
	})
}
