package live

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

// mostLogged is the most bytes that are logged of a message.
const mostLogged = 4096

// maxLoggedContainer is the most bytes that are logged of a receiver's container-id.
const maxLoggedContainer = 100

// messageTracer returns a function that logs what a message says of itself, when its first frame comes or goes.
func messageTracer(id uint64, log zerolog.Logger, wanted config.Components) func(bool, uint16, []byte) {
	return func(out bool, _ uint16, body []byte) {
		code, _, err := frames.PeekPerformative(body)
		if err != nil || code != frames.PerformativeTransfer {
			return
		}
		var t frames.Transfer
		payload, err := t.Decode(body)
		if err != nil || !t.HasDeliveryID {
			return // the rest of a message
		}
		way := "Received"
		if out {
			way = "Sent"
		}
		log.Trace().Msgf("[C%d]: %s Message{%s}", id, way, describe(payload, wanted))
	}
}

// describe returns the wanted parts of the envelope, as far as the first bytes of a message have them.
func describe(message []byte, wanted config.Components) string {
	var parts []string
	add := func(name string, v any, has bool) {
		if !has || !wanted.Has(name) {
			return
		}
		if s, text := v.(string); text {
			v = "'" + s + "'"
		}
		parts = append(parts, fmt.Sprintf("%s=%v", name, v))
	}
	e, err := messaging.Scan(message, messaging.SectionProperties)
	if e.Properties.Len() > 0 {
		d := encoding.NewDecoder(e.Properties.Of(message))
		if p, err := messaging.DecodeProperties(&d); err == nil {
			add("message-id", p.MessageID, p.MessageID != nil)
			add("user-id", string(p.UserID), p.UserID != nil)
			add("to", p.To, p.HasTo)
			add("subject", p.Subject, p.Subject != "")
			add("reply-to", p.ReplyTo, p.ReplyTo != "")
			add("correlation-id", p.CorrelationID, p.CorrelationID != nil)
			add("content-type", string(p.ContentType), p.ContentType != "")
			add("content-encoding", string(p.ContentEncoding), p.ContentEncoding != "")
			add("absolute-expiry-time", p.AbsoluteExpiryTime, p.HasAbsoluteExpiryTime)
			add("creation-time", p.CreationTime, p.HasCreationTime)
			add("group-id", p.GroupID, p.GroupID != "")
			add("group-sequence", p.GroupSequence, p.HasGroupSequence)
			add("reply-to-group-id", p.ReplyToGroupID, p.ReplyToGroupID != "")
		}
	}
	if err == nil && wanted.Has("app-properties") {
		d := encoding.NewDecoder(message[e.Rest:])
		if code, err := d.Descriptor(); err == nil && code == encoding.DescApplicationProperties {
			if v, err := d.Any(); err == nil {
				properties, _ := v.(encoding.Map)
				var list []string
				for _, p := range properties {
					list = append(list, fmt.Sprintf("%v=%v", p.Key, p.Value))
				}
				slices.Sort(list)
				parts = append(parts, "app-properties={"+strings.Join(list, ", ")+"}")
			}
		}
	}
	text := strings.Join(parts, ", ")
	if len(text) > mostLogged {
		text = strings.ToValidUTF8(text[:mostLogged], "") + "…"
	}
	return text
}

// NewMessageLog returns the log of final outcomes for the connection with this name, which is empty for stored jobs.
func NewMessageLog(logs *logging.Logs, conn string) *links.MessageLog {
	write := func(entry links.LogEntry) {
		log := logs.Logger(logging.Message)
		e := log.Trace()
		add := func(key, value string) {
			if value != "" {
				e.Str(key, value)
			}
		}
		add("conn", conn)
		add("id", entry.ID)
		add("address", entry.Address)
		add("outcome", string(entry.Result))
		add("copies", entry.Copies)
		add("reason", entry.Reason)
		if entry.Told != messaging.StateNone && entry.Told != messaging.StateTransactional {
			add("told", entry.Told.String())
		}
		for i, to := range entry.To {
			entry.To[i] = measure.Cut(to, maxLoggedContainer)
		}
		slices.Sort(entry.To)
		add("to", strings.Join(slices.Compact(entry.To), ","))
		e.Msg("message ended")
	}
	return &links.MessageLog{Enabled: func() bool { return logs.Enabled(logging.Message, logging.Trace) }, Write: write}
}
