package tap

import (
	"strings"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/address"
)

func encoded(m messaging.Message) []byte {
	b, _ := m.Append(nil)
	return b
}

func cut(message []byte) ([]byte, bool) {
	head := message[:min(len(message), headSize(message))]
	out, truncated, _ := excerpt(head, len(head) == len(message))
	return out, truncated
}

func TestExcerptSaysWhatIsUndecoded(t *testing.T) {
	long := strings.Repeat("x", 2*maxHeaders)
	for name, c := range map[string]struct {
		in   messaging.Message
		want bool
	}{
		"text":          {messaging.Message{Body: long}, false},
		"large map":     {messaging.Message{Body: encoding.Map{{Key: "a", Value: long}}}, true},
		"large headers": {messaging.Message{Properties: &messaging.Properties{Subject: long}, Body: "b"}, true},
	} {
		m := encoded(c.in)
		if _, _, got := excerpt(m[:headSize(m)], false); got != c.want {
			t.Errorf("%s: undecoded is %v", name, got)
		}
	}
}

func TestExcerpt(t *testing.T) {
	subject := &messaging.Properties{Subject: "s"}
	for name, c := range map[string]struct {
		in, want  messaging.Message
		truncated bool
	}{
		"small map": {messaging.Message{Body: encoding.Map{{Key: "a", Value: "b"}}}, messaging.Message{Body: encoding.Map{{Key: "a", Value: "b"}}}, false},
		"one KiB":   {messaging.Message{Body: strings.Repeat("x", 1024)}, messaging.Message{Body: strings.Repeat("x", 1024)}, false},
		"text":      {messaging.Message{Properties: subject, Body: strings.Repeat("€", 1000)}, messaging.Message{Properties: subject, Body: strings.Repeat("€", 341)}, true},
		"data":      {messaging.Message{Data: [][]byte{make([]byte, 5000)}}, messaging.Message{Data: [][]byte{make([]byte, 1024)}}, true},
	} {
		if got, truncated := cut(encoded(c.in)); string(got) != string(encoded(c.want)) || truncated != c.truncated {
			t.Errorf("%s: %q, truncated %v", name, got, truncated)
		}
	}
}

func FuzzExcerpt(f *testing.F) {
	f.Add(encoded(messaging.Message{Properties: &messaging.Properties{ReplyTo: "r"}, Body: strings.Repeat("€", 500)}))
	f.Add(encoded(messaging.Message{ApplicationProperties: encoding.Map{{Key: "k", Value: strings.Repeat("v", 20000)}}, Body: "b"}))
	f.Add([]byte("\x00\x53\x77\xb1\xff\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, message []byte) {
		out, _ := cut(message)
		if _, err := messaging.DecodeMessage(out); err != nil || len(out) > maxHeaders+2*(maxBody+bodyFraming) {
			t.Errorf("%d bytes: %v", len(out), err)
		}
	})
}

func FuzzRequestAndRecord(f *testing.F) {
	f.Add(`{"address": "a/#", "path": ["A", "B"], "callers": [{"user": "u", "host": "::1"}, {}]}`)
	f.Add(`{"message": {"address": "q", "receivers": [{"router": "X"}]}, "routers": [{"router": "X"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		properties, _ := encoding.AppendAny(nil, encoding.Map{{Key: Capability, Value: text}})
		if q, err := parseRequest(properties, Edge, "E"); err == nil && (len(q.Path) != 1 || len(q.Callers) != 1 || q.matcher()(address.Management)) {
			t.Errorf("%+v", q)
		}
		r, _ := decodeRecord(recordText(encoded(messaging.Message{Body: text})))
		r.confine("E", "")
		for _, s := range r.Routers {
			if s.Router != "E" {
				t.Errorf("%+v", s)
			}
		}
	})
}
