package find

import (
	"strings"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

func withID(t testing.TB, id any) []byte {
	b, err := (&messaging.Message{Header: &messaging.Header{Durable: true}, Properties: &messaging.Properties{MessageID: id, Subject: "7"}, Body: "7"}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestID(t *testing.T) {
	uuid := encoding.UUID{0x5f, 0x0c, 15: 0x11}
	long := strings.Repeat("é", 200)
	for _, c := range []struct {
		id    any
		texts []string
		not   []string
	}{
		{"order-7", []string{"order-7", "ID:AMQP_NO_PREFIX:order-7"}, []string{"order-", "order-70", "Order-7"}},
		{"ID:host-1:1", []string{"ID:host-1:1"}, []string{"host-1:1"}},
		{long, []string{long}, []string{long[2:]}},
		{"7", []string{"7"}, []string{"07", "37"}},
		{uint64(0), []string{"0"}, []string{"zero"}},
		{uint64(7), []string{"7", "ID:AMQP_ULONG:7"}, []string{"8", "-7"}},
		{uint64(1 << 63), []string{"9223372036854775808"}, []string{"0"}},
		{uuid, []string{"urn:uuid:5f0c0000-0000-0000-0000-000000000011", "ID:AMQP_UUID:5F0C0000-0000-0000-0000-000000000011"}, []string{"5f0c"}},
		{[]byte("ab"), []string{"ab", "6162", "0x6162", "ID:AMQP_BINARY:6162"}, []string{"61", "-"}},
		{[]byte(long), []string{long}, []string{"c3"}},
		{[]byte{}, nil, []string{"-", "x"}},
		{nil, nil, []string{"7", "0", "null"}},
	} {
		message := withID(t, c.id)
		for _, text := range c.texts {
			if !parseID(text).matches(message) {
				t.Errorf("%q does not match %v", text, c.id)
			}
		}
		for _, text := range c.not {
			if parseID(text).matches(message) {
				t.Errorf("%q matches %v", text, c.id)
			}
		}
	}
}

func TestMatchingDoesNotAllocate(t *testing.T) {
	wanted, message := parseID("order-7"), withID(t, "order-8")
	if n := testing.AllocsPerRun(10, func() { wanted.matches(message) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// Whatever the decoder takes for a string ID matches its own text.
func FuzzID(f *testing.F) {
	for _, id := range []any{"a", uint64(300), []byte{1}, encoding.UUID{1}, nil} {
		f.Add(withID(f, id), "a")
	}
	f.Fuzz(func(t *testing.T, message []byte, text string) {
		matches := parseID(text).matches(message)
		m, err := messaging.DecodeMessage(message)
		if err != nil || m.Properties == nil {
			return
		}
		if id, ok := m.Properties.MessageID.(string); ok && id == text && !matches {
			t.Errorf("%q does not match %x", text, message)
		}
	})
}
