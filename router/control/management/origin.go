package management

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/control/service"
	"sluice/router/wire"
)

// The log names the user who has made a change. Nothing in a request proves that user: the client chooses user-id and
// reply-to, and Qpid Dispatch relays both. So, as for an attestation (site_access.go), the client's router records the request,
// and the target asks the router that the reply-to leads to. That router answers only for a request that one of its own
// clients has sent, so a false reply-to can hide a name, but cannot forge one. The change itself does not wait for the answer.

const (
	// The question is an originOperation with wire.PropOriginOf, whose value is the digest of the request. The answer is
	// [user, peer]. Qpid Dispatch ignores the property and answers with a map, without logging an error.
	originOperation = "GET-ANNOTATIONS"

	maxOriginLookups = 1000
	changeLine       = "a management request has made a change"
)

// An origin is the client that has sent a request, as its own router knows it.
type origin struct{ user, peer string }

// RecordOrigin must see each complete request of a client before it is forwarded, so that the log can name the user and the
// network address of a change. own says that the request is for this router. It is safe for concurrent use.
func (a *Agent) RecordOrigin(message []byte, own bool, user, peer string) {
	if len(message) > maxRequest {
		return
	}
	q, err := decode(message)
	if err == nil && changes(q.operation) {
		a.origins.add(requestRecord{own: own, digest: bareDigest(message), origin: &origin{brief(user), peer}})
	}
}

// takeOrigin removes the record of a request, and returns its origin, or nil if there is no record.
func (a *Agent) takeOrigin(digest [sha256.Size]byte, own bool) *origin {
	r, _ := a.origins.takeFirst(func(r requestRecord) bool { return r.own == own && r.digest == digest })
	return r.origin
}

// answerOrigin answers the question of another router. It returns nil if q is no such question, or if there is no record.
func (a *Agent) answerOrigin(q *request) *reply {
	digest, _ := q.property(wire.PropOriginOf).([]byte)
	if q.operation != originOperation || len(digest) != sha256.Size {
		return nil
	}
	o := a.takeOrigin([sha256.Size]byte(digest), false)
	if o == nil {
		return nil
	}
	r, _ := value(statusOK, []any{o.user, o.peer}) // nil for a name that is not UTF-8
	return r
}

// originLookups are the log lines that wait for the answer of another router. They belong to the agent's goroutine.
type originLookups struct {
	links    *replyLinks
	receiver *service.Receiver // of the answers; nil while none is expected
	answers  chan []byte
	waiting  map[string]originLookup // by correlation-id, which is random so that no client can answer
}

type originLookup struct {
	line     *zerolog.Event
	router   string
	deadline time.Time
}

func newOriginLookups(links *replyLinks) *originLookups {
	return &originLookups{links: links, answers: make(chan []byte, maxOriginLookups), waiting: make(map[string]originLookup)}
}

// ask asks the router that q's reply-to leads to for the origin of q. It reports whether it has taken over the log line.
func (l *originLookups) ask(q *request, line *zerolog.Event) bool {
	to := address.Parse(q.replyTo, address.Identity{})
	switch {
	case l == nil, !line.Enabled(), !address.IsReply(q.replyTo), to.Class != address.Router && to.Class != address.Edge:
		return false
	case len(l.waiting) >= maxOriginLookups, len(l.links.all) >= maxReplyLinks: // a question must not displace a reply
		return false
	}
	err := l.attach()
	if err != nil {
		return false
	}
	router, id := to.Text, rand.Text()
	question, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: l.receiver.Address(), CorrelationID: id},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: originOperation}, {Key: wire.PropOriginOf, Value: q.digest[:]}},
		Body:                  encoding.Map{},
	}).Append(nil)
	if err != nil {
		return false
	}
	l.waiting[id] = originLookup{line, router, time.Now().Add(attestTimeout)}
	out := l.links.linkTo(l.managementOf(to.Class, router))
	out.used = time.Now()
	l.links.send(out, question)
	return true
}

// managementOf returns the address for a question to a router. A confined edge router may not send to other routers'
// management. It uses their address for denied requests, which needs only the rights that its replies need.
func (l *originLookups) managementOf(class address.Class, router string) string {
	prefix := "_topo/0/"
	name := address.Management
	if class == address.Edge {
		prefix = "_edge/"
	}
	if l.links.agent.desk.router.Confined() {
		name = address.ManagementDenied
	}
	return prefix + router + "/" + name
}

// attach attaches the receiver of the answers, unless it is attached.
func (l *originLookups) attach() (err error) {
	if l.receiver != nil && l.receiver.Err() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(l.links.ctx, answerPatience)
	defer cancel()
	l.receiver, err = l.links.c.Receive(ctx, "", maxOriginLookups, maxAttestation, func(m service.Message) {
		select {
		case l.answers <- bytes.Clone(m.Bytes):
		default: // there are more answers than questions
		}
		m.Done(messaging.Accepted)
	})
	return err
}

// answered writes the line that an answer belongs to.
func (l *originLookups) answered(message []byte) {
	answer, err := messaging.DecodeMessage(message)
	if err != nil || answer.Properties == nil {
		return
	}
	id, _ := answer.Properties.CorrelationID.(string)
	lookup, found := l.waiting[id]
	if !found {
		return
	}
	delete(l.waiting, id)
	if list, _ := answer.Body.([]any); len(list) == 2 {
		user, _ := list[0].(string)
		peer, _ := list[1].(string)
		lookup.line.Str("user", brief(user)).Str("peer", brief(peer)).Str("via", brief(lookup.router))
	}
	lookup.line.Msg(changeLine)
}

// expire writes the lines whose deadline is not after now, without a user. It detaches the receiver once no line waits.
func (l *originLookups) expire(now time.Time) {
	for id, lookup := range l.waiting {
		if !lookup.deadline.After(now) {
			delete(l.waiting, id)
			lookup.line.Msg(changeLine)
		}
	}
	if len(l.waiting) == 0 && l.receiver != nil {
		l.receiver.Close()
		l.receiver = nil
	}
}
