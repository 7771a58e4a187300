package messagecmd

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/render"
)

func TestReadableKeysMatchSavedMessage(t *testing.T) {
	for _, f := range readableFields() {
		key, _, _ := strings.Cut(reflect.TypeFor[savedMessage]().FieldByIndex(f.inSaved).Tag.Get("json"), ",")
		if key != f.key {
			t.Errorf("%q is compared with %q", f.key, key)
		}
	}
}

func TestEachEditedKeyIsFound(t *testing.T) {
	payload, err := (&goamqp.Message{
		Header:                &goamqp.MessageHeader{Durable: true, Priority: 7, TTL: 1500 * time.Millisecond},
		Annotations:           goamqp.Annotations{"x-opt-a": int64(1 << 60)},
		Properties:            &goamqp.MessageProperties{MessageID: "id", Subject: new("<é\u202e>"), UserID: []byte{0xff}},
		ApplicationProperties: map[string]any{"n": 1.5, "s": "text"},
		Value:                 map[string]any{"size": int32(7)},
	}).MarshalBinary()
	if err != nil {
		t.Fatal(err)
	}
	edited := func(line []byte, err error) []string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		var saved savedLine
		if _, _, err := saved.parse(string(line)); err != nil {
			t.Fatal(err)
		}
		return saved.editedKeys()
	}
	line, err := render.JSON(toSaved(client.Decode(payload)))
	if got := edited(line, err); got != nil {
		t.Errorf("an unchanged line has the edits %q", got)
	}
	var object map[string]any
	if err := json.Unmarshal(line, &object); err != nil {
		t.Fatal(err)
	}
	if got := edited(json.MarshalIndent(object, "", " ")); got != nil {
		t.Errorf("a reformatted line has the edits %q", got)
	}
	for _, f := range readableFields() {
		changed := maps.Clone(object)
		changed[f.key] = "other"
		if got := edited(json.Marshal(changed)); !slices.Equal(got, []string{f.key}) {
			t.Errorf("an edit of %q is reported as %q", f.key, got)
		}
		changed[f.key] = nil
		if got := edited(json.Marshal(changed)); got != nil {
			t.Errorf("a null for %q is reported as %q", f.key, got)
		}
	}
}
