package messagecmd

import (
	"sluice/cmd/internal/client"
	"sluice/cmd/internal/render"
)

// A savedMessage is a message as receive, request and reply print it with --json.
type savedMessage struct {
	jsonMessage
	Value       any    `json:"value,omitempty"`        // a compound body, for reading only
	DecodeError string `json:"decode_error,omitempty"` // why readable keys may be missing or empty
	exactMessage
}

// An exactMessage has the keys from which send --resubmit restores a message.
type exactMessage struct {
	Format  uint32 `json:"message_format,omitempty"`
	Encoded []byte `json:"encoded"` // all sections, as received
}

func toSaved(m client.Received) savedMessage {
	s := savedMessage{jsonMessage: toJSON(m.Message), exactMessage: exactMessage{Format: m.Format, Encoded: m.Payload}}
	if s.Encoded == nil {
		s.Encoded = []byte{} // nil would be written as null
	}
	if m.DecodeError != nil {
		s.DecodeError = m.DecodeError.Error()
	}
	if s.Size == 0 { // text and binary bodies, which have a size, are not decoded twice
		s.Value = client.CompoundBody(m.Payload)
	}
	if s.Value != nil {
		text, _ := render.JSON(s.Value) // an error recurs when s is printed
		s.Body = string(text)
		s.Encoding = ""
	}
	return s
}
