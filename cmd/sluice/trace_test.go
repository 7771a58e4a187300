package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
)

func TestTracingAddsNoReservedAnnotation(t *testing.T) {
	const trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-"
	const parent = trace + "00f067aa0ba902b7-01"
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(collector.Close)
	r := serveRouter(t, yamlConfig(t, "router: {traceCollector: %q, traceOneIn: 1}\nlistener: [{%[2]s}, {%[2]s, role: route-container}]",
		collector.URL, "host: 127.0.0.1, port: 0"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for i, peer := range []string{"client", "broker"} {
		_, session, err := openSession(t, client.Options{URL: "amqp://" + r.Addrs()[i].String()})
		noError(t, err)
		receiver, err := session.NewReceiver(ctx, peer, &goamqp.ReceiverOptions{Credit: 10})
		noError(t, err)
		sender, err := session.NewSender(ctx, peer, nil)
		noError(t, err)
		for name, m := range map[string]*goamqp.Message{
			"sampled":      {},
			"property":     {ApplicationProperties: map[string]any{"traceparent": parent}},
			"annotation":   {Annotations: goamqp.Annotations{"x-opt-traceparent": parent, "x-opt-other": "kept"}},
			"reserved key": {Annotations: goamqp.Annotations{"traceparent": parent}},
			"both keys":    {Annotations: goamqp.Annotations{"traceparent": parent, "x-opt-traceparent": strings.ReplaceAll(parent, "4", "5")}},
		} {
			m.Value = name
			_, err := sender.SendWithReceipt(ctx, m, nil)
			noError(t, err)
			got, err := receiver.Receive(ctx, nil)
			noError(t, err)
			noError(t, receiver.AcceptMessage(ctx, got))
			span, _ := got.Annotations["x-opt-traceparent"].(string)
			if span == "" || span == parent || strings.HasPrefix(span, trace) == (name == "sampled") {
				t.Errorf("%s to %s: trace context %q", name, peer, span)
			}
			var reserved any
			if peer == "client" && m.Annotations["traceparent"] != nil {
				reserved = span
			}
			if got.Annotations["traceparent"] != reserved || got.Annotations["x-opt-other"] != m.Annotations["x-opt-other"] {
				t.Errorf("%s to %s: annotations %v", name, peer, got.Annotations)
			}
		}
	}
}
