package messagecmd

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// savedHi is a saved message whose only section is the amqp-value "hi".
const savedHi = `{"type":"message","encoded":"AFN3oQJoaQ=="}`

var badLines = map[string]string{
	savedHi[:30]:                                  "not one complete JSON object",
	savedHi[:30] + savedHi:                        "not one complete JSON object",
	savedHi + savedHi:                             "not one complete JSON object",
	`{`:                                           "jq -c",
	`[` + savedHi + `]`:                           `not an object with a "type"`,
	`null`:                                        `not an object with a "type"`,
	`{"type":"Message","encoded":"aGk="}`:         `change that to "message"`,
	`{"order":17}`:                                "--lines",
	`{"type":"message","body":"hi"}`:              `"encoded" is missing`,
	`{"type":"message","encoded":"AFN3o"}`:        `"encoded" is damaged`,
	`{"type":"message","encoded":7}`:              "must be base64 text",
	`{"type":"message","encoded":"aGk="}`:         "not an AMQP message",
	`{"type":"message","encoded":"AFNwwAU="}`:     "not an AMQP message", // ends within the header
	`{"type":"message","encoded":"AFNywQMCoQU="}`: "not an AMQP message", // ends within an annotation
	`{"type":"message","encoded":"aGk=","message_format":-1}`: "32-bit number",
	`{"type":"message","encoded":"","message_format":1}`:      "remove the line",
}

func TestBadSavedLines(t *testing.T) {
	for line, want := range badLines {
		if payload, _, err := new(savedLine).parse(line); payload != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q, %v; want %q", line, payload, err, want)
		}
	}
}

func TestOtherSavedLinesAreSkipped(t *testing.T) {
	for _, line := range []string{"", " \t", `{"type":"report","messages":1}`, `{"type":"future","encoded":true}`} {
		if payload, _, err := new(savedLine).parse(line); payload != nil || err != nil {
			t.Errorf("%s: got %q, %v", line, payload, err)
		}
	}
}

func encode(t testing.TB, m messaging.Message) []byte {
	t.Helper()
	b, err := m.Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func lineOf(t testing.TB, payload []byte, format uint32) string {
	t.Helper()
	line, err := json.Marshal(map[string]any{"type": "message", "encoded": payload, "message_format": format})
	if err != nil {
		t.Fatal(err)
	}
	return string(line)
}

func annotations(keys ...any) (m encoding.Map) {
	for _, key := range keys {
		m = append(m, encoding.MapEntry{Key: key, Value: encoding.Char('v')})
	}
	return m
}

func TestResubmittedEnvelope(t *testing.T) {
	type sym = amqp.Symbol
	header := messaging.Header{Durable: true, Priority: 7, HasPriority: true, TTL: 900, HasTTL: true}
	used := header
	used.FirstAcquirer, used.DeliveryCount = true, 3
	letter := encode(t, messaging.Message{
		Header: &used, DeliveryAnnotations: annotations(sym("x-opt-qd.trace"), sym("x-opt-hop")),
		MessageAnnotations: annotations(sym("x-opt-z"), sym("x-opt-sluice.failed-reason"), uint64(5), "x-opt-sluice.failed-error",
			sym("x-opt-sluice.address"), sym("x-opt-sluiced"), sym("x-opt-qd.ingress")),
	})
	for name, c := range map[string]struct {
		saved, want []byte
		format      uint32
	}{
		"dead letter": {saved: letter, want: encode(t, messaging.Message{
			Header: &header, DeliveryAnnotations: annotations(sym("x-opt-hop")),
			MessageAnnotations: annotations(sym("x-opt-z"), uint64(5), sym("x-opt-sluiced")),
		})},
		"only annotations of routers": {
			saved: encode(t, messaging.Message{MessageAnnotations: annotations(sym("x-opt-qd.to"))}), want: encode(t, messaging.Message{}),
		},
		"another format": {saved: letter, want: letter, format: 0x80013700},
		"empty":          {saved: []byte{}, want: []byte{0x00, 0x53, 0x70, 0x45}},
	} {
		got, format, err := new(savedLine).parse(lineOf(t, c.saved, c.format))
		if err != nil || format != c.format || !bytes.Equal(got, c.want) {
			t.Errorf("%s: got %q, format %d, %v; want %q", name, got, format, err, c.want)
		}
	}
}

// Each input is tried as a line and as the bytes of a saved message. A message that is accepted is not empty, and keeps its
// bare message.
func FuzzParseSaved(f *testing.F) {
	for line := range badLines {
		f.Add([]byte(line))
	}
	f.Add([]byte(savedHi))
	f.Add(encode(f, messaging.Message{
		Header: &messaging.Header{DeliveryCount: 1}, MessageAnnotations: annotations(amqp.Symbol("x-opt-qd.to"), amqp.Symbol("x-opt-a")),
	}))
	f.Fuzz(func(t *testing.T, input []byte) {
		if payload, _, err := new(savedLine).parse(string(input)); payload != nil && (err != nil || len(payload) == 0) {
			t.Fatalf("got %q, %v", payload, err)
		}
		payload, _, err := new(savedLine).parse(lineOf(t, input, 0))
		if err != nil {
			return
		}
		envelope, _ := messaging.Scan(input, messaging.SectionMessageAnnotations)
		if len(payload) == 0 || !bytes.HasSuffix(payload, input[envelope.Rest:]) {
			t.Fatalf("%q became %q", input, payload)
		}
	})
}
