package links

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

func jmsDestinationOf(b []byte) string {
	if m, ok := annotationsAt(b, 0); ok {
		return jmsDestinationIn(b, m)
	}
	return ""
}

func FuzzJMSDestination(f *testing.F) {
	for _, c := range []struct {
		key, value any
		want       string
	}{
		{amqp.Symbol(keyJMSDestination), int8(0), "queue"},
		{amqp.Symbol(keyJMSDestination), int32(1), "topic"},
		{amqp.Symbol(keyJMSDestination), int8(3), "temporary-topic"},
		{amqp.Symbol(keyJMSDestination), int8(-1), ""},
		{amqp.Symbol(keyJMSDestination), int64(1 << 32), ""},
		{amqp.Symbol(keyJMSDestination), "topic", ""},
		{amqp.Symbol(keyJMSDestination + "ination"), int8(1), ""},
		{amqp.Symbol("x-opt-other"), amqp.Symbol(keyJMSDestination), ""},
	} {
		annotations := encoding.Map{{Key: amqp.Symbol("x-opt-jms-msg-type"), Value: int8(1)}, {Key: c.key, Value: c.value}}
		b, err := (&messaging.Message{MessageAnnotations: annotations, Body: "m"}).Append(nil)
		if got := jmsDestinationOf(b); err != nil || got != c.want {
			f.Errorf("%v = %v gives %q, want %q (%v)", c.key, c.value, got, c.want, err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if got := jmsDestinationOf(b); got != "" && !slices.Contains(jmsDestinations[:], got) {
			t.Fatalf("%q", got)
		}
	})
}
