package routes

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/broker/pool"
	"sluice/router/broker/relay"
	"sluice/router/broker/tether"
)

// A subscriber describes a receiving link of the user "alice" with the container-id "app".
type subscriber struct {
	name    string
	durable bool
	resumes bool          // it has no source
	kind    []amqp.Symbol // the capabilities of its source, or its desired capabilities if it has no source
	asks    bool          // it asks for SHARED-SUBS
	filter  []byte
	tenant  string
	pool    *pool.Pool
}

var (
	shared       = []amqp.Symbol{"shared"}
	sharedGlobal = []amqp.Symbol{"shared", "global"}
)

// request returns the request for the link at a broker, as nameLink completes it.
func (s subscriber) request(broker *testPeer) (*relay.Request, *amqp.Error) {
	a := &frames.Attach{Name: s.name, Role: amqp.RoleReceiver, Source: &messaging.Source{Capabilities: s.kind, Filter: s.filter}}
	if s.durable {
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
	}
	if s.resumes {
		a.Source, a.DesiredCapabilities = nil, slices.Clone(s.kind)
	}
	if s.asks {
		a.DesiredCapabilities = append(a.DesiredCapabilities, "SHARED-SUBS")
	}
	q := &relay.Request{Attach: a, To: broker.conn, Pool: s.pool, Client: &tether.Client{Name: "app%alice", Tenant: s.tenant}}
	return q, new(Table).nameLink(q, &Client{Container: "app", User: "alice"}, destination{conn: broker.conn})
}

func lookupName(q *relay.Request) string {
	if q.Lookup == nil {
		return ""
	}
	return q.Lookup.Name
}

func TestNameLink_Subscriptions(t *testing.T) {
	sharing, activeMQ, other := newPeer("broker", "SHARED-SUBS"), newPeer("ActiveMQ"), newPeer("broker")
	for _, c := range []struct {
		broker   *testPeer
		link     subscriber
		name     string
		conflict relay.Conflict
		offers   bool   // the answer offers SHARED-SUBS
		lookup   string // the former name that is looked up first
	}{
		{sharing, subscriber{name: "sub"}, "sub", relay.Rename, false, ""},
		{sharing, subscriber{name: "sub", asks: true}, "sub", relay.Rename, true, ""},
		{activeMQ, subscriber{name: "sub", asks: true}, "sub", relay.Rename, false, ""},
		{sharing, subscriber{name: "sub", kind: shared}, "sub@app%alice", relay.Rename, true, ""},
		{sharing, subscriber{name: "sub", kind: sharedGlobal}, "sub@%alice", relay.Rename, true, ""},
		{sharing, subscriber{name: "sub", kind: sharedGlobal, durable: true}, "sub@%alice", relay.Join, true, "sub@app%alice"},
		{sharing, subscriber{name: "sub", kind: sharedGlobal, durable: true, asks: true}, "sub@%alice", relay.Join, true, ""},
		{sharing, subscriber{name: "sub", durable: true}, "sub@app%alice", relay.Replace, false, ""},
		{sharing, subscriber{name: "sub", durable: true, tenant: "acme/"}, "sub@app%alice:acme", relay.Replace, false, "sub@app%alice"},
		{activeMQ, subscriber{name: "sub", durable: true, tenant: "acme/"}, "sub@app%alice:acme", relay.Replace, false, "sub@app%alice"},
		{other, subscriber{name: "sub", durable: true, tenant: "acme/"}, "sub@app%alice", relay.Replace, false, ""},
		{sharing, subscriber{name: "sub", kind: sharedGlobal, resumes: true}, "sub@%alice", relay.Join, true, ""},
		{sharing, subscriber{name: "sub", kind: sharedGlobal, resumes: true, tenant: "acme/"}, "sub@%alice:acme", relay.Join, true, "sub@app%alice"},
		{sharing, subscriber{name: "sub|2", kind: sharedGlobal, resumes: true, tenant: "acme/"}, "sub@%alice:acme|2", relay.Join, true, ""},
		{sharing, subscriber{name: "sub", kind: sharedGlobal, tenant: "acme/"}, "sub@%alice:acme", relay.Rename, true, ""},
	} {
		q, refusal := c.link.request(c.broker)
		var answer frames.Attach
		if q.Reverse != nil {
			q.Reverse(&answer)
		}
		offers := slices.Contains(answer.OfferedCapabilities, "SHARED-SUBS")
		if refusal != nil || q.Forward.Name != c.name || q.Conflict != c.conflict || offers != c.offers || lookupName(q) != c.lookup {
			t.Errorf("%+v at %s: got %q, conflict %v, offers %v, lookup %q, refusal %v; want %q, %v, %v, %q",
				c.link, c.broker.conn.Property("product"), q.Forward.Name, q.Conflict, offers, lookupName(q), refusal, c.name, c.conflict, c.offers, c.lookup)
		}
	}
}

func TestNameLink_NoLocalAndContestedNames(t *testing.T) {
	const (
		noLocal   = "no-local would drop the messages of them all"
		contested = "could stand for another user's subscription"
	)
	broker := newPeer("broker", "SHARED-SUBS")
	for _, c := range []struct {
		name            string
		link            subscriber
		refusal, lookup string
	}{
		{"selector", subscriber{name: "sub", filter: selectorFilter}, "", ""},
		{"no-local without a pool", subscriber{name: "sub", filter: noLocalFilter}, noLocal, ""},
		{"no-local on a shared connection", subscriber{name: "sub", filter: noLocalFilter, pool: new(pool.Pool)}, noLocal, ""},
		{"no-local on the client's own connection", subscriber{name: "sub", filter: noLocalFilter, pool: &pool.Pool{PerClient: true}}, "", ""},
		{"no-local at a queue", subscriber{name: "sub", filter: noLocalFilter, kind: []amqp.Symbol{"queue"}}, "", ""},
		{"durable no-local", subscriber{name: "sub", filter: noLocalFilter, durable: true}, "", "sub@app%alice"},
		{"other user's name, former name not used", subscriber{name: "sub@x%bob|2", kind: shared, durable: true, asks: true}, "", ""},
		{"other user's name, renamed", subscriber{name: "sub@x%bob|2", kind: shared, durable: true}, contested, ""},
		{"other user's name, no-local", subscriber{name: "sub@x%bob|2", kind: shared, durable: true, asks: true, filter: noLocalFilter}, contested, ""},
		{"other user's name, unshared", subscriber{name: "sub@x%bob|2", durable: true}, "", "sub@x%bob|2@app%alice"},
		{"own name, renamed", subscriber{name: "sub@x%alice|2", kind: shared, durable: true}, "", "sub@x%alice|2@app%alice"},
	} {
		q, refusal := c.link.request(broker)
		wantRefusal(t, c.name, refusal, c.refusal)
		if got := lookupName(q); got != c.lookup {
			t.Errorf("%s: looks up %q, want %q", c.name, got, c.lookup)
		}
	}
}
