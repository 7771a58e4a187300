package management

import (
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

func TestReattach_NeedsOnlyTheRightToChange(t *testing.T) {
	message, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: "reply"},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: "REATTACH"}, {Key: "type", Value: "router.address"}, {Key: "step", Value: "list"}},
		Body:                  []any{},
	}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	if alters, closes, routes := Effect(message); !alters || closes || routes {
		t.Errorf("alters %t, closes %t, routes %t", alters, closes, routes)
	}
	if q, _ := decode(message); changesAccess(q) {
		t.Error("it counts as a change of access")
	}
}

func TestReattach_RefusesInvalidAddressLists(t *testing.T) {
	for _, body := range []any{nil, "q", encoding.Map{}, []any{"q", int32(1)}, []any{""}} {
		if names, err := addressList(body); err == nil {
			t.Errorf("%v gives %q", body, names)
		}
	}
}
