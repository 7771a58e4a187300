package cbs

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

func TestMalformedRequests(t *testing.T) {
	put := encoding.Map{{Key: "operation", Value: amqp.Symbol("put-token")}}
	id := &messaging.Properties{CorrelationID: "7"}
	for _, c := range []struct {
		m          messaging.Message
		unanswered bool
		want       Status
	}{
		{m: messaging.Message{ApplicationProperties: put, Body: "x"}, unanswered: true},
		{m: messaging.Message{Properties: &messaging.Properties{Subject: "s"}, ApplicationProperties: put, Body: "x"}, unanswered: true},
		{m: messaging.Message{Properties: id, ApplicationProperties: put, Body: "x"}},
		{m: messaging.Message{Properties: id, ApplicationProperties: put, Body: ""}, want: Status{400, "the body of the request must be a token"}},
		{m: messaging.Message{Properties: id, Body: "x"}, want: Status{400, `the application property "operation" must be "put-token", but is ""`}},
		{
			m:    messaging.Message{Properties: id, ApplicationProperties: encoding.Map{put[0], {Key: "type", Value: amqp.Symbol("sas")}}, Body: "x"},
			want: Status{400, `the application property "type" must be "jwt", but is "sas"`},
		},
	} {
		b, err := c.m.Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		if q, err := read(b); (err != nil) != c.unanswered || err == nil && (q.refusal != c.want || q.correlation != "7") {
			t.Errorf("%+v: got %+v, %v", c.m, q, err)
		}
	}
}

func TestLinksAreCountedByDirection(t *testing.T) {
	n := &Node{senders: 1, replies: make([]*replies, 2)}
	if s, r := n.Links(amqp.RoleSender), n.Links(amqp.RoleReceiver); s != 1 || r != 2 {
		t.Errorf("%d senders and %d receivers", s, r)
	}
}
