package messagecmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
)

// An editWarner warns of saved lines whose readable keys disagree with "encoded", from which alone a message is resubmitted.
// Such a line is not refused, because converting a file's code page damages "body" and leaves "encoded" intact.
type editWarner struct {
	stderr   io.Writer
	reported map[string]bool // each key is reported once, which bounds the number of warnings
}

// check looks at a line that savedLine.parse has accepted.
func (w *editWarner) check(file string, number int, line *savedLine) {
	var keys []string
	for _, key := range line.editedKeys() {
		if !w.reported[key] {
			w.reported[key] = true
			keys = append(keys, strconv.Quote(key))
		}
	}
	if keys == nil {
		return
	}
	text := render.Text(fmt.Sprintf(`warning: --file %s: line %d: the edit of %s is ignored, here and in later lines, because the message is `+
		`restored from "encoded". To send a changed message, use "sluice send" without --resubmit`, file, number, strings.Join(keys, ", ")))
	if _, _, terminal := command.Screen(w.stderr); terminal {
		text = sameLine + text // the warning replaces the progress bar
	}
	_, _ = fmt.Fprintln(w.stderr, text)
}

// readableKeys are the keys of a savedMessage that show a part of the message which is resubmitted. Each field has the same
// name as there.
type readableKeys struct {
	Body                json.RawMessage `json:"body"`
	Value               json.RawMessage `json:"value"`
	Durable             json.RawMessage `json:"durable"`
	Priority            json.RawMessage `json:"priority"`
	TTL                 json.RawMessage `json:"ttl_seconds"`
	ID                  json.RawMessage `json:"message_id"`
	RequestID           json.RawMessage `json:"correlation_id"`
	To                  json.RawMessage `json:"to"`
	Subject             json.RawMessage `json:"subject"`
	ReplyTo             json.RawMessage `json:"reply_to"`
	Properties          json.RawMessage `json:"properties"`
	Annotations         json.RawMessage `json:"annotations"`
	DeliveryAnnotations json.RawMessage `json:"delivery_annotations"`
	ContentType         json.RawMessage `json:"content_type"`
	ContentEncoding     json.RawMessage `json:"content_encoding"`
	GroupID             json.RawMessage `json:"group_id"`
	GroupSequence       json.RawMessage `json:"group_sequence"`
	ReplyToGroupID      json.RawMessage `json:"reply_to_group_id"`
	UserID              json.RawMessage `json:"user_id"`
	ExpiryTime          json.RawMessage `json:"absolute_expiry_time"`
}

// A readableField locates one key in both readableKeys and savedMessage.
type readableField struct {
	key     string
	inSaved []int
}

// readableFields is in the order of the fields of readableKeys.
var readableFields = sync.OnceValue(func() (fields []readableField) {
	for f := range reflect.TypeFor[readableKeys]().Fields() {
		twin, _ := reflect.TypeFor[savedMessage]().FieldByName(f.Name)
		fields = append(fields, readableField{key: f.Tag.Get("json"), inSaved: twin.Index})
	}
	return fields
})

// editedKeys returns the readable keys of a line that have another value than receive --json prints for its message. It
// compares JSON values, so a tool may reformat the line, remove keys, or add keys of its own.
func (saved *savedLine) editedKeys() (keys []string) {
	printed := toSaved(client.Decode(saved.Encoded))
	got := reflect.ValueOf(&saved.readableKeys).Elem()
	want := reflect.ValueOf(&printed).Elem()
	for i, f := range readableFields() {
		text := got.Field(i).Bytes()
		if text != nil && contradicts(text, want.FieldByIndex(f.inSaved).Interface()) {
			keys = append(keys, f.key)
		}
	}
	return keys
}

// contradicts reports whether the JSON text has another value than v, and is not null. It decodes the text only if that is
// not as receive --json wrote it.
func contradicts(text []byte, v any) bool {
	printed, err := render.JSON(v)
	if err != nil || bytes.Equal(text, printed) {
		return false
	}
	var got, want any
	if json.Unmarshal(text, &got) != nil || json.Unmarshal(printed, &want) != nil {
		return false
	}
	return got != nil && !reflect.DeepEqual(got, want)
}
