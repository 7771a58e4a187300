package cbs

import (
	"context"
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/peer/admission"
)

const (
	// maxLinks is how many links a connection may have to its node in either direction. Some clients
	// have one for each address that they use.
	maxLinks = 64
	// maxRequest is the longest request, in bytes.
	maxRequest = 64 << 10
	// maxReplies is what may wait on a link for a client that does not read, in bytes.
	maxReplies = 16 << 10
)

// Status is what comes of a request, with a code as HTTP has them.
type Status struct {
	Code int32
	Text string
}

// A Node is that of one connection. But for its functions it is guarded by the lock of the connection.
type Node struct {
	// Put says what comes of a token. It may take long.
	Put func(ctx context.Context, token string) Status
	// Elsewhere sends a reply to an address that the client has been given. It may take long.
	Elsewhere func(ctx context.Context, address string, reply []byte)
	// Start runs f in a goroutine of its own. False means that the router is shutting down.
	Start func(f func(context.Context)) bool
	// Do runs f under the lock of the connection.
	Do func(f func(*transport.Conn))

	senders int
	replies []*replies
	waiting []request // for those before them
	busy    bool      // serve runs
}

// replies is a link on which the client receives from the node.
type replies struct {
	*links.ControlSender
	names []string // by which requests mean it
}

// Attach implements admission.Node.
func (n *Node) Attach(r *admission.Request) bool {
	switch {
	case r.Role == amqp.RoleSender && r.Target.Target != nil && address.Trim(r.Target.Target.Address) == address.CBS:
		if n.senders >= maxLinks {
			r.Answer(nil, nil, tooMany())
			return true
		}
		n.senders++
		r.Answer(links.NewControlReceiver(r.Attach, links.ControlReceiverOptions{
			Credit: 1, MaxMessageSize: maxRequest, Deliver: n.take,
			ControlEvents: links.ControlEvents{Ended: func(transport.CloseCause) { n.senders-- }},
		}), &frames.Attach{
			SenderSettleMode: r.SenderSettleMode, ReceiverSettleMode: r.ReceiverSettleMode,
			Source: r.Source, Target: r.Target, MaxMessageSize: maxRequest,
		}, nil)
	case r.Role == amqp.RoleReceiver && r.Source != nil && address.Trim(r.Source.Address) == address.CBS:
		if len(n.replies) >= maxLinks {
			r.Answer(nil, nil, tooMany())
			return true
		}
		l := &replies{names: []string{r.Name}}
		if t := r.Target.Target; t != nil && t.Address != "" {
			l.names = append(l.names, t.Address)
		}
		l.ControlSender = links.NewControlSender(r.Attach, links.ControlSenderOptions{
			QueueBytes: maxReplies,
			ControlEvents: links.ControlEvents{Ended: func(transport.CloseCause) {
				n.replies = slices.DeleteFunc(n.replies, func(o *replies) bool { return o == l })
			}},
		})
		n.replies = append(n.replies, l)
		r.Answer(l.ControlSender, &frames.Attach{
			SenderSettleMode: r.SenderSettleMode, ReceiverSettleMode: r.ReceiverSettleMode,
			Source: r.Source, Target: r.Target, HasInitialDeliveryCount: true,
			InitialDeliveryCount: amqp.FirstSerial,
		}, nil)
	default:
		return false
	}
	return true
}

// Links implements admission.Node.
func (n *Node) Links(peer amqp.Role) int {
	if peer == amqp.RoleSender {
		return n.senders
	}
	return len(n.replies)
}

func tooMany() *amqp.Error {
	return amqp.Errorf(amqp.CondResourceLimitExceeded, "the connection already has %d links to %s, which is the limit", maxLinks, address.CBS)
}

// take takes a message of the client.
func (n *Node) take(m links.ControlMessage) {
	q, err := read(m.Bytes)
	if err != nil {
		m.Done(messaging.Rejected(amqp.Errorf(amqp.CondInvalidField, "%v", err)))
		return
	}
	q.message = m
	if n.waiting = append(n.waiting, q); !n.busy {
		n.busy = n.Start(n.serve)
	}
}

// serve answers requests one after the other, until none waits.
func (n *Node) serve(ctx context.Context) {
	for {
		var q request
		n.Do(func(*transport.Conn) {
			if n.busy = len(n.waiting) > 0; n.busy {
				q, n.waiting = n.waiting[0], n.waiting[1:]
			}
		})
		if q.message.Bytes == nil {
			return
		}
		s := q.refusal
		if s.Code == 0 {
			s = n.Put(ctx, q.token)
		}
		q.message.Done(messaging.Accepted) // what comes of it is in the reply
		reply, elsewhere := q.reply(s), false
		n.Do(func(c *transport.Conn) { elsewhere = !n.send(q.replyTo, reply) && given(c, q.replyTo) })
		if elsewhere {
			n.Elsewhere(ctx, q.replyTo, reply)
		}
	}
}

// send sends a reply on the link that the request means; on the last one, if it names none of them. It
// returns false if the client does not receive from the node.
func (n *Node) send(to string, reply []byte) bool {
	if len(n.replies) == 0 {
		return false
	}
	i := slices.IndexFunc(n.replies, func(l *replies) bool { return slices.Contains(l.names, to) })
	if i < 0 {
		i = len(n.replies) - 1
	}
	n.replies[i].Send(reply, true, nil) // if there is no room, the client does not read
	return true
}

// given tells whether the router has given the client this address to receive from.
func given(c *transport.Conn, text string) (is bool) {
	c.Sessions(func(s *transport.Session) {
		s.Links(func(l transport.Link) {
			if out, sends := l.(*links.Sender); sends && out.Info().Dynamic && out.Info().Address == text {
				is = true
			}
		})
	})
	return is
}
