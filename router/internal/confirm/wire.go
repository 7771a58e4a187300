package confirm

import (
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

const (
	// Target is that of the link on which an edge router asks.
	Target = "_$sluice.1/confirm"
	// AutoLinks is the target of the link on which an edge router tells of its auto-links, in tracking messages.
	AutoLinks = "_$sluice.1/auto-links"
	// Marker is the key of the tracking message with which an interior router asks.
	Marker = ""
)

// AppendRequest appends a message for Target. It names the address that a client sends to; empty for all.
func AppendRequest(b []byte, to string) []byte {
	return encoding.AppendBinary(encoding.AppendDescriptor(b, encoding.DescAMQPValue), []byte(to))
}

// Address reads such a message. One that is malformed asks about all addresses.
func Address(b []byte) string {
	m, err := messaging.DecodeMessage(b)
	if err != nil {
		return ""
	}
	to, _ := m.Body.([]byte)
	return string(to)
}
