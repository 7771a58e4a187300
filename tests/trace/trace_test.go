package trace

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp/encoding"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

var rules = bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast}, {Prefix: "news", Distribution: config.Topic}}}

func (r result) want(t *testing.T, result, summary string, complete bool) {
	t.Helper()
	if r.Result != result || !strings.Contains(r.Summary, summary) || r.Complete != complete {
		t.Errorf("want %s, %q and complete=%t, got %s", result, summary, complete, r.JSON)
	}
}

func to(address string) map[string]any { return map[string]any{"address": address} }

func TestReasons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, rules, "A", "B", "C").Line()
		for _, source := range []string{"work", "all/x", "stuck"} {
			receive(t, m.Router("C"), "idle", source, "", 0)
		}
		receive(t, m.Router("B"), "ready", "work", "", 1)
		receive(t, m.Router("B"), "ready", "all/x", "", 1)
		receive(t, m.Router("C"), "picky", "all/y", "n = 1", 1)
		m.Soon()
		c := newCourier(t, m.Router("A"))
		c.trace(to("work")).want(t, "delivered", "2 receivers", true)
		c.trace(to("stuck")).want(t, "waits", "receiver idle at router C: it has no credit", true)
		c.trace(to("all/x")).want(t, "waits", "receiver idle at router C: it has no credit", true)
		c.trace(to("all/y")).want(t, "discarded", "no selector matches", true)
		c.trace(to("news/x")).want(t, "discarded", "no subscription matches", true)
		c.trace(to("nobody")).want(t, "waits", "there is no receiver", true)
		c.trace(map[string]any{"address": "nobody", "anonymous": true}).want(t, "released", "there is no receiver", true)
		c.trace(to("$cbs")).want(t, "refused", "takes no tokens", true)
		dial(t, m.Router("A"), "blocked").MustSession().MustSender("nobody", raw.SenderOptions{})
		for _, want := range []string{`"waitReasons":["no-receiver"]`, "senders wait: no-receiver"} {
			if got := c.trace(to("nobody")).JSON; !strings.Contains(got, want) {
				t.Errorf("want %s in %s", want, got)
			}
		}
	})
}

func TestWithoutReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := bubble.Options{Addresses: []config.Address{{Prefix: "rpc", WithoutReceiver: "release"}, {Prefix: "tasks", WorkQueue: true}}}
		m := bubble.NewMesh(t, o, "A")
		m.AddEdge(o, "E").Join(m.Router("A"))
		m.Settle()
		for _, id := range []string{"A", "E"} {
			newCourier(t, m.Router(id)).trace(to("rpc")).want(t, "released", "there is no receiver", true)
			newCourier(t, m.Router(id)).trace(map[string]any{"address": "tasks", "anonymous": true}).want(t, "waits", "work queue", true)
		}
	})
}

func TestTraceLeavesNoState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, rules, "A", "B", "C").Line()
		x := receive(t, m.Router("C"), "far", "all/x", "", 1)
		m.Soon()
		c := newCourier(t, m.Router("A"))
		c.trace(to("all/x")).want(t, "delivered", "1 receiver", true)
		c.trace(map[string]any{"address": "all/x", "anonymous": true}).want(t, "delivered", "1 receiver", true)
		c.trace(to("nobody"))
		for _, id := range []string{"A", "B"} {
			if n := m.Router(id).Inside().Shared.Table.DormantLen(); n != 1 {
				t.Errorf("router %s has %d dormant addresses, want 1", id, n)
			}
		}
		made, _ := m.Router("A").Inside().Shared.Table.Peek(address.Parse("nobody", address.Identity{}))
		if x.Messages() != 0 || made != nil {
			t.Error("the trace has delivered a message, or made an address")
		}
	})
}

// What a router does not tell is unknown, and never "no receiver".
func TestRoutersThatDoNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, rules, "A", "B", "C").Line()
		m.AddEdge(rules, "E").Join(m.Router("B"))
		receive(t, m.Router("C"), "far", "work", "", 1)
		receive(t, m.Router("B"), "hidden", "news/x", "", 1)
		m.Settle()
		c, e := newCourier(t, m.Router("A")), newCourier(t, m.Router("E"))
		c.failures = map[string]int32{"B": 0}
		c.trace(to("work")).want(t, "unknown", "router B: it could not be asked", false)
		c.failures["B"] = 501
		e.failures = c.failures
		c.trace(to("news/x")).want(t, "unknown", "cannot list them", false)
		e.trace(to("work")).want(t, "unknown", "does not support trace", false)
		if r := c.trace(to("work")); !slices.Equal(r.Path.reached(), []string{"far"}) || r.Complete {
			t.Errorf("behind an older router: %s", r.JSON)
		}
	})
}

func TestLoopOfExchanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, rules)
		for id, next := range map[string]string{"A": "B", "B": "A"} {
			m.Add(bubble.Options{
				Exchanges: []config.Exchange{{Name: "x", Address: id, MatchMethod: "amqp"}}, Bindings: []config.Binding{{Exchange: "x", Key: "#", NextHop: next}},
			}, id)
		}
		m.Line()
		if r := newCourier(t, m.Router("A")).trace(to("A")); !strings.Contains(r.JSON, "loop") || r.Result == "delivered" {
			t.Errorf("got %s", r.JSON)
		}
	})
}

// The reply is bounded, and still has the one receiver that holds up the others.
func TestHugeTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, rules, "A", "B").Line()
		for c := range 3 {
			s := dial(t, m.Router("B"), strings.Repeat("c", 200)).MustSession()
			for i := range 500 {
				s.MustReceiver("news/x", raw.ReceiverOptions{Name: fmt.Sprint(c, "/", i), Credit: 1})
			}
		}
		receive(t, m.Router("B"), "idle", "news/x", "", 0)
		m.Soon()
		for _, limit := range []int32{1, 1000} {
			r := newCourier(t, m.Router("A")).trace(map[string]any{"address": "news/x", "limit": limit})
			if r.want(t, "waits", "receiver idle", true); r.Receivers != 1501 || len(r.JSON) > 150<<10 {
				t.Errorf("limit %d: %d receivers in %d bytes", limit, r.Receivers, len(r.JSON))
			}
		}
	})
}

func TestBadRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCourier(t, bubble.New(t, rules))
		for _, body := range []map[string]any{
			{}, to(strings.Repeat("x", 3000)), {"address": "a", "limit": int32(0)}, {"address": "a", "message": []byte{1}}, {"address": "a", "user": "u", "host": "x"},
			{"question": "{}"}, {"question": `{"at":{"via":"lookup"}}`}, {"state": "null"}, {"state": `{"root":{"steps":[null]}}`}, {"state": `{"root":{"next":{}}}`},
		} {
			if status, _ := encoding.Integer(member(c.request("$management", body).ApplicationProperties, "statusCode")); status != 400 {
				t.Errorf("%.80v: status %d, want 400", body, status)
			}
		}
	})
}

// A client that may only read from management can trace, also for another user.
func TestAccessRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := func(user string, targets ...string) config.Group {
			return config.Group{
				Name: user, Users: []string{user}, RemoteHosts: []string{"*"}, Targets: targets, MaxSenders: 10, MaxReceivers: 10, PerUser: 10, PerHost: 10,
				AllowDynamicSource: true, AllowAnonymousSender: true, ReadOnlyManagement: true,
			}
		}
		groups := []config.Group{group("anonymous", "$management"), group("alice", "work")}
		c := newCourier(t, bubble.New(t, bubble.Options{Vhosts: []config.Vhost{{Hostname: "$default", MaxConnections: 10, PerUser: 10, PerHost: 10, Groups: groups}}}))
		c.trace(map[string]any{"address": "work", "user": "alice"}).want(t, "waits", "no receiver", true)
		c.trace(map[string]any{"address": "other", "user": "alice"}).want(t, "refused", "not among the targets", true)
		c.trace(map[string]any{"address": "other", "user": "alice", "anonymous": true}).want(t, "refused", "not among the targets", true)
		c.trace(map[string]any{"address": "work", "user": "bob"}).want(t, "refused", "in no group", true)
	})
}
