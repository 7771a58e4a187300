package routes

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

func TestOnlyDurable(t *testing.T) {
	for source, want := range map[*messaging.Source]bool{
		{Durable: 1}:                true,
		nil:                         false,
		{}:                          false,
		{Durable: 1, Timeout: 1}:    false,
		{Durable: 1, Dynamic: true}: false,
		{Durable: 1, Capabilities: []amqp.Symbol{capQueue}}: false,
	} {
		if onlyDurable(&frames.Attach{Role: amqp.RoleReceiver, Source: source}) != want || onlyDurable(&frames.Attach{Role: amqp.RoleSender, Source: source}) {
			t.Errorf("%+v: want %v, for a receiver only", source, want)
		}
	}
}
