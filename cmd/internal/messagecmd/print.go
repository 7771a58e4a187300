package messagecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/render"
)

var errOutput = errors.New("cannot write to standard output")

// printOrRelease prints a message before the caller settles it. If that fails, it releases the message
// and returns an error that wraps errOutput.
func (r *reporter) printOrRelease(ctx context.Context, receiver *goamqp.Receiver, m client.Received) error {
	var err error
	switch {
	case !r.objects():
		_, err = fmt.Fprintln(r.stdout, r.text(m.Message))
	case r.noBody:
		j := toJSON(m.Message)
		j.Body = ""
		j.Encoding = ""
		err = r.object(j)
	default:
		err = r.object(toSaved(m))
	}
	if err == nil {
		return nil
	}
	_ = receiver.ReleaseMessage(ctx, m.Message) // if this fails too, the end of the link returns the message
	return fmt.Errorf("%w, so the message was not accepted: %w; free some space or redirect the output", errOutput, err)
}

// topicAnnotation is the message annotation that names the topic of a message received through a wildcard or shared
// subscription.
const topicAnnotation = "x-opt-sluice.address"

// text returns a message as it is printed. Without --headers, a pipe gets only the body.
func (r *reporter) text(m *goamqp.Message) string {
	if r.noBody {
		return headerLines(m)
	}
	body := bodyText(m)
	if r.escape {
		body = render.Text(body)
	}
	if r.headers {
		return headerLines(m) + body + "\n"
	}
	if topic, ok := m.Annotations[topicAnnotation].(string); ok && r.escape {
		return "[" + render.Line(topic) + "] " + body
	}
	return body
}

// headerLines returns a line for each field that a message has.
func headerLines(m *goamqp.Message) string {
	var b strings.Builder
	line := func(name string, value any) {
		b.WriteString(render.Line(name+": "+plainText(value)) + "\n")
	}
	field := func(name string, value *string) {
		if value != nil && *value != "" {
			line(name, *value)
		}
	}
	j := toJSON(m)
	field("topic", &j.Topic)
	field("to", j.To)
	field("subject", j.Subject)
	field("reply-to", j.ReplyTo)
	field("message-id", &j.ID)
	field("correlation-id", &j.RequestID)
	if p := m.Properties; p != nil {
		field("content-type", p.ContentType)
		field("content-encoding", p.ContentEncoding)
		field("group-id", p.GroupID)
		if p.GroupSequence != nil {
			line("group-sequence", *p.GroupSequence)
		}
		field("reply-to-group-id", p.ReplyToGroupID)
		field("user-id", &j.UserID)
		field("absolute-expiry-time", &j.ExpiryTime)
		if p.CreationTime != nil {
			line("creation-time", p.CreationTime.UTC().Format(time.RFC3339Nano))
		}
	}
	if h := m.Header; h != nil {
		line("durable", h.Durable)
		line("priority", h.Priority)
		line("delivery-count", h.DeliveryCount)
		if h.TTL > 0 {
			line("ttl", h.TTL)
		}
	}
	section := func(kind string, values map[string]any) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			line(kind+" "+name, literal(values[name]))
		}
	}
	annotations := byName(m.Annotations)
	delete(annotations, topicAnnotation)
	section("property", m.ApplicationProperties)
	section("annotation", annotations)
	section("delivery-annotation", byName(m.DeliveryAnnotations))
	return b.String()
}
