package edge

import (
	"fmt"
	"testing"

	"github.com/rs/zerolog"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/broker/routes"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

func services() *Services {
	t := table.New(func(address.Address) forward.Treatment { return forward.Treatment{} })
	t.Acquire(address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: "known"})
	return NewServices(address.Identity{ID: "A"}, t, new(routes.Table), nil, zerolog.Nop())
}

func lookupRequest(version, opcode any, body any) []byte {
	b, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: "me", CorrelationID: "c"},
		ApplicationProperties: encoding.Map{{Key: "version", Value: version}, {Key: "opcode", Value: opcode}},
		Body:                  body,
	}).Append(nil)
	if err != nil {
		panic(err)
	}
	return b
}

// A lookup is answered with a status, and with what is known.
func TestServices_Lookup(t *testing.T) {
	s := services()
	for text, status := range map[string]int64{"known": lookupFound, "unknown": lookupNotFound} {
		reply, refusal := s.lookup(lookupRequest(uint32(1), uint32(1), []any{text, true}))
		if refusal != nil {
			t.Fatal(refusal)
		}
		m, err := messaging.DecodeMessage(reply)
		if err != nil {
			t.Fatal(err)
		}
		if m.Properties.To != "me" || m.Properties.CorrelationID != "c" || number(m.ApplicationProperties, "status") != status || fmt.Sprint(m.Body) != "[false false]" {
			t.Errorf("want status %d, got %+v, %+v", status, m, m.Properties)
		}
	}
}

// What is no lookup is refused: the asker need not wait for a reply.
func TestServices_Refuse(t *testing.T) {
	s := services()
	for _, request := range [][]byte{
		lookupRequest(uint32(2), uint32(1), []any{"known", true}),
		lookupRequest("one", uint32(1), []any{"known", true}),
		lookupRequest(uint32(1), uint32(9), []any{"known", true}),
		lookupRequest(uint32(1), uint32(1), []any{"known"}),
		lookupRequest(uint32(1), uint32(1), []any{true, "known"}),
		lookupRequest(uint32(1), uint32(1), "known"),
		[]byte("nonsense"),
		nil,
	} {
		if reply, refusal := s.lookup(request); refusal == nil || reply != nil {
			t.Errorf("%q is answered with %q", request, reply)
		}
	}
}

func FuzzServices(f *testing.F) {
	f.Add(lookupRequest(uint32(1), uint32(1), []any{"known", true}))
	f.Add(lookupRequest(int32(1), uint8(1), []any{"x", false}))
	f.Add([]byte("\x00SsE\x00Sw@"))
	s := services()
	f.Fuzz(func(t *testing.T, b []byte) {
		reply, refusal := s.lookup(b)
		if refusal != nil {
			return
		}
		if _, err := messaging.DecodeMessage(reply); err != nil {
			t.Fatalf("the reply cannot be read: %v", err)
		}
	})
}
