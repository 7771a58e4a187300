package client

import (
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"
)

// The check that protects the stack must not refuse a large message for what go-amqp accepts in a small one.
func TestLargeMessagesAreDecodedLikeSmallOnes(t *testing.T) {
	large := strings.Repeat("x", maxUnchecked)
	var nested any = large
	for range 100 {
		nested = []any{nested}
	}
	for name, value := range map[string]any{"nested": nested, "invalid UTF-8": []any{large, "?"}} {
		payload, err := (&goamqp.Message{Value: value}).MarshalBinary()
		if err != nil {
			t.Fatal(err)
		}
		payload[len(payload)-1] = 0xff // the end of the last string
		if err := decodeMessage(new(goamqp.Message), payload); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
