package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// rhea and Proton reconnect only after amqp:connection:forced.
func TestIdleTimeout_Condition(t *testing.T) {
	const reconnect, final = "amqp:connection:forced", "amqp:resource-limit-exceeded"
	for name, c := range map[string]struct {
		connect func(*bubble.Router) *Peer
		want    string
	}{
		"a subscriber": {func(r *bubble.Router) *Peer { return r.Receiver("c", "q", 10) }, reconnect},
		"a worker without a job": {func(r *bubble.Router) *Peer {
			p := r.Receiver("c", "q", 10)
			r.Sender("other", "q").Write(With(Transfer(0, 0), Text("job")))
			p.Want("", "transfer")
			p.Write(Accept(0))
			return p
		}, reconnect},
		"a worker with a job": {func(r *bubble.Router) *Peer {
			p := r.Receiver("c", "q", 10)
			r.Sender("other", "q").Write(With(Transfer(0, 0), Text("job")))
			return p
		}, final},
		"a producer": {func(r *bubble.Router) *Peer {
			p := r.Receiver("c", "q", 10)
			p.Attach(Sending("out", 1, "other"))
			return p
		}, final},
		"a dynamic address": {func(r *bubble.Router) *Peer {
			p, a := r.Connect("c"), Receiving("in", 0, "")
			a.Source.Dynamic = true
			p.Attach(a)
			return p
		}, final},
		"a routed producer without an answer": {func(r *bubble.Router) *Peer {
			r.Broker("broker")
			p := r.Connect("c")
			p.Write(Sending("out", 0, "orders"))
			return p
		}, final},
		"an edge router": {func(r *bubble.Router) *Peer {
			p := r.DialEdge()
			p.Handshake(Open("E"))
			return p
		}, final},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := interior(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{IdleTimeout: 10 * time.Second}})
				p := c.connect(r)
				time.Sleep(11 * time.Second)
				p.Until("", "close ~condition="+c.want+" ~idleTimeoutSeconds")
			})
		})
	}
}
