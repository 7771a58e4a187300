package tracing

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/links"
)

// Fields of the messages of OTLP 1 (opentelemetry/proto). A name begins with the message that the field is in.
const (
	requestResourceSpans protowire.Number = 1

	resourceSpansResource   protowire.Number = 1
	resourceSpansScopeSpans protowire.Number = 2

	resourceAttributes protowire.Number = 1

	scopeSpansScope protowire.Number = 1
	scopeSpansSpans protowire.Number = 2
	scopeName       protowire.Number = 1

	spanTraceID    protowire.Number = 1
	spanID         protowire.Number = 2
	spanParent     protowire.Number = 4
	spanName       protowire.Number = 5
	spanKind       protowire.Number = 6
	spanStart      protowire.Number = 7
	spanEnd        protowire.Number = 8
	spanAttributes protowire.Number = 9
	spanEvents     protowire.Number = 11
	spanStatus     protowire.Number = 15

	eventTime       protowire.Number = 1
	eventName       protowire.Number = 2
	eventAttributes protowire.Number = 3

	statusMessage protowire.Number = 2
	statusCode    protowire.Number = 3

	attributeKey   protowire.Number = 1
	attributeValue protowire.Number = 2
	valueString    protowire.Number = 1
	valueInt       protowire.Number = 3
)

const (
	kindInternal = 1
	statusError  = 2
)

// A message of protobuf that is being written.
type message []byte

func (m *message) text(field protowire.Number, s string) {
	*m = protowire.AppendString(protowire.AppendTag(*m, field, protowire.BytesType), s)
}

func (m *message) bytes(field protowire.Number, b []byte) {
	*m = protowire.AppendBytes(protowire.AppendTag(*m, field, protowire.BytesType), b)
}

func (m *message) number(field protowire.Number, n int64) {
	*m = protowire.AppendVarint(protowire.AppendTag(*m, field, protowire.VarintType), uint64(n))
}

func (m *message) time(field protowire.Number, at int64) {
	*m = protowire.AppendFixed64(protowire.AppendTag(*m, field, protowire.Fixed64Type), uint64(clock.Time(at).UnixNano()))
}

// message writes a field that is itself a message. Its length goes in front, and is known at the end.
func (m *message) message(field protowire.Number, write func()) {
	*m = protowire.AppendTag(*m, field, protowire.BytesType)
	start := len(*m)
	write()
	var length [10]byte
	*m = slices.Insert(*m, start, protowire.AppendVarint(length[:0], uint64(len(*m)-start))...)
}

func (m *message) attribute(field protowire.Number, key, value string) {
	m.message(field, func() {
		m.text(attributeKey, key)
		m.message(attributeValue, func() { m.text(valueString, value) })
	})
}

func (m *message) count(field protowire.Number, key string, value int64) {
	m.message(field, func() {
		m.text(attributeKey, key)
		m.message(attributeValue, func() { m.number(valueInt, value) })
	})
}

// encode returns an ExportTraceServiceRequest.
func (e *Exporter) encode(batch []*links.Trail) []byte {
	m := make(message, 0, 512*len(batch))
	m.message(requestResourceSpans, func() {
		m.message(resourceSpansResource, func() {
			for _, key := range slices.Sorted(maps.Keys(e.resource)) {
				m.attribute(resourceAttributes, key, e.resource[key])
			}
		})
		m.message(resourceSpansScopeSpans, func() {
			m.message(scopeSpansScope, func() { m.text(scopeName, "sluice") })
			for _, t := range batch {
				m.message(scopeSpansSpans, func() { m.span(t) })
			}
		})
	})
	return m
}

// span writes the span of a message: from its arrival until the router has nothing more to do with it. Its events say when it left,
// and over which links.
func (m *message) span(t *links.Trail) {
	m.bytes(spanTraceID, t.Trace[:])
	m.bytes(spanID, t.Span[:])
	if t.Parent != [8]byte{} {
		m.bytes(spanParent, t.Parent[:])
	}
	m.text(spanName, "route "+t.Address)
	m.number(spanKind, kindInternal)
	m.time(spanStart, t.Arrived)
	m.time(spanEnd, t.Settled)
	m.attribute(spanAttributes, "messaging.system", "amqp")
	m.attribute(spanAttributes, "messaging.destination.name", t.Address)
	if t.MessageID != "" {
		m.attribute(spanAttributes, "messaging.message.id", strings.ToValidUTF8(t.MessageID, "\uFFFD"))
	}
	m.count(spanAttributes, "messaging.message.envelope.size", t.Size)
	m.attribute(spanAttributes, "sluice.from", t.From)
	if t.Copies > 1 {
		m.count(spanAttributes, "sluice.copies", int64(t.Copies))
	}
	if t.Outcome != messaging.StateNone {
		m.attribute(spanAttributes, "sluice.outcome", t.Outcome.String())
	}
	for _, l := range t.Legs {
		m.message(spanEvents, func() {
			m.time(eventTime, l.Sent)
			m.text(eventName, "sent")
			m.attribute(eventAttributes, "sluice.to", l.To)
			m.attribute(eventAttributes, "sluice.link", l.Link)
		})
	}
	if t.Outcome == messaging.StateRejected {
		m.message(spanStatus, func() {
			m.text(statusMessage, "the receiver has rejected the message")
			m.number(statusCode, statusError)
		})
	}
}
