package wire

import (
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// Either end of an edge connection can ask the other to confirm new subscriptions (links/topic_fence.go). The request is an
// unsettled message, and its outcome is the answer.
//
// Announcements pass through the control plane of each router, so a message could overtake them. The requests are:
//
//   - From an edge router: a message to ConfirmTarget, with the address as a binary value. It follows the attaches
//     and summaries. The interior router answers when it has confirmed them as for its own clients.
//   - To an edge router: a tracking message with the key KeyConfirm. It follows the summaries and other tracking
//     messages, and is answered when the edge router has acted on those.
//   - Between interior routers: CFR and CFM of package mesh.
//
// The first two need CapTopics. An interior router that answers announces KeyConfirmer.

// AppendConfirm appends a message for ConfirmTarget. It names the address that a client sends to; empty for all.
func AppendConfirm(b []byte, to string) []byte {
	return encoding.AppendBinary(encoding.AppendDescriptor(b, encoding.DescAMQPValue), []byte(to))
}

// DecodeConfirm returns the address in a message of AppendConfirm. A malformed message asks about all addresses.
func DecodeConfirm(b []byte) string {
	m, err := messaging.DecodeMessage(b)
	if err != nil {
		return ""
	}
	to, _ := m.Body.([]byte)
	return string(to)
}
