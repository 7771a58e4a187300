package messagecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"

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

// check looks at a line that parseSaved has accepted.
func (w *editWarner) check(file string, number int, line string) {
	var keys []string
	for _, key := range editedKeys(line) {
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

// editedKeys returns the readable keys of a line that have another value than receive --json prints for its message. It
// compares JSON values, so a tool may reformat the line, remove keys, or add keys of its own.
func editedKeys(line string) (keys []string) {
	var exact exactMessage
	var got, want map[string]any
	data := []byte(line)
	if json.Unmarshal(data, &exact) != nil || json.Unmarshal(data, &got) != nil {
		return nil
	}
	saved := toSaved(client.Decode(exact.Encoded))
	saved.Encoded = nil
	data, err := json.Marshal(saved)
	if err != nil || json.Unmarshal(data, &want) != nil {
		return nil
	}
	for _, key := range readableKeys {
		if got[key] != nil && !reflect.DeepEqual(got[key], want[key]) {
			keys = append(keys, key)
		}
	}
	return keys
}

// readableKeys are the keys of a savedMessage that show a part of the message which is resubmitted.
var readableKeys = strings.Fields(`body value durable priority ttl_seconds message_id correlation_id to subject reply_to properties annotations
	delivery_annotations content_type content_encoding group_id group_sequence reply_to_group_id user_id absolute_expiry_time`)
