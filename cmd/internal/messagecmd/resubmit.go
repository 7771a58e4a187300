package messagecmd

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
)

// newResubmission returns the template of send --resubmit, whose messages are the lines that receive --json has saved.
func newResubmission(c *cli.Context, texts []string) (*template, error) {
	file := c.String("file")
	switch {
	case command.Given(c, "to"):
		return nil, command.Usagef("--resubmit cannot be used with --to, which would change the messages; give an ADDRESS instead")
	case file == "" || len(texts) > 0:
		return nil, command.Usagef("--resubmit takes no TEXT; it needs --file FILE, or --file - for standard input")
	}
	for _, flag := range messageFlags() {
		if name := flag.Names()[0]; name != "file" && name != "lines" && command.Given(c, name) {
			return nil, command.Usagef("--resubmit sends the messages as they were saved; remove --%s", name)
		}
	}
	in, err := open(file)
	if err != nil {
		return nil, err
	}
	edits := &editWarner{stderr: c.App.ErrWriter, reported: make(map[string]bool)}
	return &template{lines: readLines(file, in), resubmit: true, edits: edits}, nil
}

// nextSaved returns the message of the next line that has one, and its encoded size.
func (l *lines) nextSaved(ctx context.Context, conn *goamqp.Conn, edits *editWarner) (*goamqp.Message, int, error) {
	for {
		line, err := l.next(ctx, conn)
		if err != nil {
			return nil, 0, err
		}
		var saved savedLine
		payload, format, err := saved.parse(line)
		if err != nil {
			return nil, 0, command.Usagef("--file %s: line %d: %w. Nothing was sent from this line on", l.file, l.number, err)
		}
		if payload != nil {
			edits.check(l.file, l.number, &saved)
			return client.Encoded(payload, format), len(payload), nil
		}
	}
}

// A savedLine is a line of receive --json, as send --resubmit reads it.
type savedLine struct {
	Type string `json:"type"`
	exactMessage
	readableKeys
}

// parse reads a line into saved, which must be zero, and returns the message to send. The payload is nil for a blank line and
// for an object of another type, and otherwise never empty.
func (saved *savedLine) parse(line string) (payload []byte, format uint32, err error) {
	if strings.TrimSpace(line) == "" {
		return nil, 0, nil
	}
	err = json.Unmarshal([]byte(line), saved)
	switch {
	case saved.Type != "message" && saved.Encoded != nil: // skipping the line would lose a message unnoticed
		return nil, 0, fmt.Errorf(`it has a saved message, but its "type" is %.40q; change that to "message"`, saved.Type)
	case saved.Type != "" && saved.Type != "message":
		return nil, 0, nil
	case errors.As(err, new(*json.SyntaxError)):
		return nil, 0, fmt.Errorf(`it is not one complete JSON object (%w); repair it, or use "jq -c" if objects span several lines`, err)
	case saved.Type == "":
		return nil, 0, errors.New(`it is not an object with a "type"; use the lines of "sluice receive --json", or --lines to send text`)
	case errors.As(err, new(base64.CorruptInputError)):
		return nil, 0, fmt.Errorf(`"encoded" is damaged (%w); restore the line as it was saved`, err)
	case err != nil:
		return nil, 0, errors.New(`"encoded" must be base64 text, and "message_format" a 32-bit number; restore the line as it was saved`)
	case saved.Encoded == nil:
		return nil, 0, errors.New(`"encoded" is missing, as in lines of sluice 0.6 or of --no-body; send its "body" without --resubmit`)
	case saved.Format == 0:
		payload, err = resetEnvelope(saved.Encoded)
		if err != nil {
			return nil, 0, fmt.Errorf(`"encoded" is not an AMQP message (%w); restore the line as it was saved, or remove it`, err)
		}
		return payload, 0, nil
	case len(saved.Encoded) == 0:
		return nil, 0, errors.New("an empty message of another message-format cannot be sent; remove the line")
	}
	return saved.Encoded, saved.Format, nil // the sections of other formats are unknown, and routers add none
}

// resetEnvelope returns a message without the traces of its earlier delivery: first-acquirer, delivery-count and the
// annotations of routers. The bare message and the footer are copied without being decoded.
func resetEnvelope(saved []byte) ([]byte, error) {
	e, err := messaging.Scan(saved, messaging.SectionMessageAnnotations)
	if err != nil && (!errors.Is(err, messaging.ErrIncomplete) || e.Rest < len(saved)) { // a message may have no body
		return nil, err
	}
	var out []byte
	if e.Header.Len() > 0 {
		d := encoding.NewDecoder(e.Header.Of(saved))
		header, err := messaging.DecodeHeader(&d)
		if err != nil {
			return nil, err
		}
		header.FirstAcquirer = false
		header.DeliveryCount = 0
		out = header.Append(out)
	}
	for _, section := range []messaging.Range{e.DeliveryAnnotations, e.MessageAnnotations} {
		if out, err = appendSenderAnnotations(out, section.Of(saved)); err != nil {
			return nil, err
		}
	}
	out = append(out, saved[e.Rest:]...)
	if len(out) == 0 { // go-amqp would send nothing, and a header of defaults means the same as none
		out = new(messaging.Header).Append(nil)
	}
	return out, nil
}

// routerPrefixes begin the keys of the annotations that routers add, including those of a dead letter (x-opt-sluice.failed-*).
var routerPrefixes = []string{"x-opt-qd.", "x-opt-sluice."}

// appendSenderAnnotations appends an annotations section without the entries of routers, or nothing if no entry remains.
func appendSenderAnnotations(out, section []byte) ([]byte, error) {
	if len(section) == 0 {
		return out, nil
	}
	d := encoding.NewDecoder(section)
	code, err := d.Descriptor()
	if err != nil || d.IsNull() {
		return out, err
	}
	items, body, err := d.Map()
	if err != nil {
		return nil, err
	}
	filtered, mark := encoding.BeginMap(encoding.AppendDescriptor(out, code))
	kept := 0
	for range items / 2 {
		key, keyErr := body.Raw()
		value, valueErr := body.Raw()
		if err := cmp.Or(keyErr, valueErr); err != nil {
			return nil, err
		}
		if !isRouterKey(key) {
			filtered = append(append(filtered, key...), value...)
			kept = kept + 2
		}
	}
	if kept == 0 {
		return out, nil
	}
	return encoding.EndMap(filtered, mark, kept), nil
}

func isRouterKey(encoded []byte) bool {
	d := encoding.NewDecoder(encoded)
	key, _ := d.Any() // a key that cannot be decoded is the sender's
	return slices.ContainsFunc(routerPrefixes, func(prefix string) bool { return strings.HasPrefix(fmt.Sprint(key), prefix) })
}
