package messagecmd

import (
	"encoding/json"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"
)

func annotatedMessage() *goamqp.Message {
	subject := "a\nb\x1b[2J"
	return &goamqp.Message{
		Properties:            &goamqp.MessageProperties{Subject: &subject},
		ApplicationProperties: map[string]any{"n": int32(1)},
		Annotations:           goamqp.Annotations{topicAnnotation: "news/x", "x-opt-\u202e": true, int64(7): "seven"},
		DeliveryAnnotations:   goamqp.Annotations{"hop": "A"},
		Value:                 "body",
	}
}

func TestReceiveHeaders(t *testing.T) {
	m := annotatedMessage()
	headers := (&reporter{headers: true, noBody: true}).text(m)
	lines := strings.Split(headers, "\n")
	want := []string{"topic: news/x", "subject: a", "property n: 1", "annotation 7: seven", "annotation x-opt-", "delivery-annotation hop: A", ""}
	if len(lines) != len(want) || strings.ContainsAny(headers, "\x1b\u202e") {
		t.Fatalf("the headers are %q, want a line for each field and no control characters", headers)
	}
	for i, start := range want {
		if !strings.HasPrefix(lines[i], start) {
			t.Errorf("line %d is %q, want it to begin with %q", i, lines[i], start)
		}
	}
	for text, r := range map[string]*reporter{headers + "body\n": {headers: true}, "[news/x] body": {escape: true}, "body": {}} {
		if got := r.text(m); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
}

func TestAnnotationsInJSON(t *testing.T) {
	data, err := json.Marshal(toJSON(annotatedMessage()))
	for _, want := range []string{`"topic":"news/x"`, `"annotations":{"7":"seven",`, `"x-opt-sluice.address":"news/x"`, `"delivery_annotations":{"hop":"A"}`} {
		if err != nil || !strings.Contains(string(data), want) {
			t.Errorf("%s (%v) lacks %s", data, err, want)
		}
	}
	if data, _ = json.Marshal(toJSON(&goamqp.Message{})); strings.Contains(string(data), "annotations") || strings.Contains(string(data), "properties") {
		t.Errorf("a message without them has %s", data)
	}
}
