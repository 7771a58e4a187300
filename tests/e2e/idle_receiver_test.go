package e2e

import (
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

func TestIdleReceiver_IsNamedIfItHeldMessages(t *testing.T) {
	o := bubble.Options{LinkRoutes: orders, Listener: config.Listener{Limits: bubble.Limits()}}
	o.Listener.IdleTimeout = 16 * time.Second
	deliver := func(r *bubble.Router) *amqptest.Peer {
		worker := r.Receiver("worker", "jobs", 10)
		r.Sender("producer", "jobs").Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("job")))
		worker.Message("")
		return worker
	}
	t.Run("busy", bubbles(func(t *testing.T) {
		r := bubble.New(t, o)
		for range 3 {
			worker := deliver(r)
			wait(20)
			worker.Until("the error names the setting", "close ~idleTimeoutSeconds")
		}
		wantProblem(t, r, measure.IdleReceiver, "3 connections", `"jobs"`, "idleTimeoutSeconds")
		wantNoProblem(t, r, measure.PersistentRefusal)
		wait(600)
		wantNoProblem(t, r, measure.IdleReceiver)
	}))
	t.Run("done", bubbles(func(t *testing.T) {
		r := bubble.New(t, o)
		worker := deliver(r)
		worker.Write(amqptest.Accept(0))
		wait(20)
		worker.Until("", "close")
		wantRefusals(t, r)
	}))
	for _, source := range []string{"news/today", "news/#", "all", "$share/archive/news/#"} {
		t.Run("subscriber of "+source, bubbles(func(t *testing.T) {
			o := o
			o.Addresses = []config.Address{{Prefix: "news", Distribution: config.Topic}, {Prefix: "all", Distribution: config.Multicast}}
			r, to := bubble.New(t, o), "news/today"
			if source == "all" {
				to = source
			}
			device := r.Receiver("device", source, 10)
			r.Sender("publisher", to).Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("news")))
			device.Message("")
			wait(20)
			device.Until("", "close")
			if source[0] == '$' { // a worker of a shared subscription may get its messages again
				wantProblem(t, r, measure.IdleReceiver, "1 connection")
			} else {
				wantRefusals(t, r)
			}
		}))
	}
	t.Run("subscriber and worker", bubbles(func(t *testing.T) {
		o := o
		o.Addresses = []config.Address{{Prefix: "news", Distribution: config.Topic}}
		r := bubble.New(t, o)
		device := r.Receiver("device", "news", 10)
		device.Attach(amqptest.Receiving("commands", 1, "jobs"))
		device.Write(amqptest.Flow(1, 0, 10))
		for _, to := range []string{"news", "jobs"} {
			r.Sender(to, to).Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("x")))
		}
		wait(20)
		wantProblem(t, r, measure.IdleReceiver, `"jobs"`)
	}))
	t.Run("subscriber on a link route", bubbles(func(t *testing.T) {
		r, attach := bubble.New(t, o), amqptest.Receiving("in", 0, "orders")
		attach.Source.Capabilities = []amqp.Symbol{"topic"}
		l := route(r, jmsBroker(r, "broker"), attach)
		l.client.Write(amqptest.Flow(0, 0, 1))
		l.broker.Until("", "flow link-credit=1")
		l.sends(amqptest.Transfer(0, 0), amqptest.Text("news"))
		wait(20)
		l.client.Until("", "close")
		wantNoProblem(t, r, measure.IdleReceiver)
	}))
	t.Run("durable subscriber on a link route", bubbles(func(t *testing.T) {
		o := o
		o.Configure = func(c *config.Config) { c.Router.AllowResumableLinkRoute = true }
		r, attach := bubble.New(t, o), amqptest.Receiving("in", 0, "orders")
		attach.Source.Capabilities, attach.Source.ExpiryPolicy = []amqp.Symbol{"topic"}, "never"
		l := route(r, jmsBroker(r, "broker"), attach)
		l.client.Write(amqptest.Flow(0, 0, 1))
		l.broker.Until("", "flow link-credit=1")
		l.sends(amqptest.Transfer(0, 0), amqptest.Text("news"))
		wait(20)
		wantProblem(t, r, measure.IdleReceiver, `"orders"`)
	}))
	t.Run("link route", bubbles(func(t *testing.T) {
		r := bubble.New(t, o)
		l := route(r, jmsBroker(r, "broker"), amqptest.Receiving("in", 0, "orders"))
		l.client.Write(amqptest.Flow(0, 0, 1))
		l.broker.Until("", "flow link-credit=1")
		l.sends(amqptest.Transfer(0, 0), amqptest.Text("job"))
		wait(20)
		wantProblem(t, r, measure.IdleReceiver, "1 connection", `"orders"`)
	}))
	t.Run("broker", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{IdleTimeout: 8 * time.Second}, Listener: o.Listener})
		l := route(r, jmsBroker(r, "broker"), amqptest.Sending("out", 0, "orders"))
		l.says(amqptest.Flow(0, 0, 1))
		l.client.Until("", "flow link-credit=1")
		l.client.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("job")))
		wait(12)
		l.broker.Until("", "close ~idleTimeoutSeconds")
		wantNoProblem(t, r, measure.IdleReceiver)
	}))
}

func wantNoProblem(t *testing.T, r *bubble.Router, kind measure.ProblemKind) {
	t.Helper()
	for _, p := range r.Inside().Problems() {
		if p.Kind == kind {
			t.Errorf("router %s reports: %s", r.ID, p.Text)
		}
	}
}
