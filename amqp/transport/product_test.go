package transport

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

func TestQuirksOf(t *testing.T) {
	for _, c := range []struct {
		product, version any
		desired          amqp.Symbol
		want             Quirks
	}{
		{nil, nil, "", Quirks{}},
		{int32(1), "3.10.8", "", Quirks{}},
		{"QpidJMS", "2.10.0", "sole-connection-for-container", Quirks{JMS: true, NeedsReconnect: true, QpidJMS: true}},
		{"other", "1", "sole-connection-for-container", Quirks{JMS: true, NeedsReconnect: true}},
		{"vertx-amqp-client", nil, "", Quirks{NeedsReconnect: true, InsistsOnDelivery: true}},
		{"apache-activemq-artemis", "2", "", Quirks{Artemis: true}},
		{"Apache Artemis", "2", "", Quirks{Artemis: true}},
		{"ActiveMQ", "5", "", Quirks{ActiveMQ: true}},
		{"qpid-dispatch-router", "1.19.0", "", Quirks{Dispatch: true}},
		{"sluice", "1", "", Quirks{Sluice: true}},
		{"RabbitMQ", "4.0.0", "", Quirks{IgnoresAbort: true}},
		{"RabbitMQ", "3.10.8", "", Quirks{IgnoresAbort: true, BreaksOnDrain: true}},
		{"RabbitMQ", "3.11.0", "", Quirks{IgnoresAbort: true, BreaksOnDrain: true}},
	} {
		properties, err := encoding.AppendAny(nil, encoding.Map{
			{Key: amqp.Symbol("version"), Value: c.version},
			{Key: amqp.Symbol("product"), Value: c.product},
		})
		if err != nil {
			t.Fatal(err)
		}
		got := QuirksOf(&frames.Open{Properties: properties, DesiredCapabilities: []amqp.Symbol{c.desired}})
		if got != c.want {
			t.Errorf("%v %v: got %+v, want %+v", c.product, c.version, got, c.want)
		}
	}
}
