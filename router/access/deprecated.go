package access

import (
	"sluice/amqp"
	"sluice/amqp/frames"
)

func (r *Rights) decide(action Action, text string) *amqp.Error {
	return Principal{Rights: r}.Decide(action, text).Err
}

// Attach decides about a link.
//
// Deprecated: Use [Principal.Attach], which also knows the tenant.
func (r *Rights) Attach(a *frames.Attach, links func() int) *amqp.Error {
	return Principal{Rights: r}.Attach(a, links).Err
}

// May reports whether the peer may have a link to an address, which is empty for an anonymous one.
//
// Deprecated: Use [Principal.Decide].
func (r *Rights) May(sends bool, text string) bool {
	switch {
	case !sends:
		return r.decide(Receive, text) == nil
	case text == "":
		return r.decide(sendAnonymously, "") == nil
	}
	return r.decide(Send, text) == nil
}

// Send decides about the target of a message on an anonymous link.
//
// Deprecated: Use [Principal.Decide].
func (r *Rights) Send(to []byte) *amqp.Error { return r.decide(Send, string(to)) }

// SendIn decides about the phase of a message on an anonymous link.
//
// Deprecated: Use [Principal.Decide].
func (r *Rights) SendIn(phase byte) *amqp.Error { return r.decide(SetPhase, string(phase)) }

// Subscribe decides about a subscription to a topic or a valid pattern.
//
// Deprecated: Use [Principal.Decide].
func (r *Rights) Subscribe(pattern string, shared bool) *amqp.Error {
	if shared {
		return r.decide(SubscribeShared, pattern)
	}
	return r.decide(Subscribe, pattern)
}

// Downlink decides whether the peer may act as the edge router id.
//
// Deprecated: Use [Principal.Decide].
func (r *Rights) Downlink(id string) *amqp.Error { return r.decide(ClaimEdge, id) }
