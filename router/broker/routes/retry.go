package routes

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/broker/internal/outage"
	"sluice/router/broker/relay"
	"sluice/router/wire/qd"
)

// lockedTimeout is how long an attach is retried while its subscription is in use (amqp:resource-locked). The client may
// just have closed a connection to another router that used the subscription.
const lockedTimeout = time.Second

// A retry is an attach that waits for its broker. It is guarded by the lock of the client's connection.
type retry struct {
	table     *Table
	client    *Client
	attach    Attach // its Answer is the method answered
	answer    func(transport.Link, *frames.Attach, *amqp.Error)
	wait      outage.Wait
	withdrawn bool
}

// withRetry returns a with an Answer that retries the attach while the broker is unavailable. It does so on the first
// attempt, for a link that a local client attaches itself, if the client would not try again (Quirks.NeedsReconnect).
// Otherwise it returns a unchanged.
func (t *Table) withRetry(c *Client, a Attach) Attach {
	if first := !a.retried && a.Open == nil; c.Router || !first || !a.Endpoint.Conn().Quirks().NeedsReconnect {
		return a
	}
	r := &retry{table: t, client: c, answer: a.Answer}
	a.Answer = r.answered
	a.retried = true
	r.attach = a
	r.watch()
	return a
}

func (r *retry) watch() {
	r.attach.Endpoint.Withdrawn(func(transport.CloseCause) { r.withdrawn = true })
}

func (r *retry) answered(l transport.Link, reply *frames.Attach, err *amqp.Error) {
	away := err != nil && (err.Condition == qd.CondNoRoute || err.Condition == relay.CondLost)
	locked := err != nil && err.Condition == amqp.CondResourceLocked
	if again := away || (locked && !r.wait.Exceeds(lockedTimeout)); !again || r.withdrawn {
		r.answer(l, reply, err)
		return
	}
	r.watch() // a relay has replaced the callback
	r.attach.Endpoint.AnswerEarly()
	r.wait.Retry(r.attach.Endpoint.Conn(), err, r.attempt)
}

// attempt makes the next attempt. If the route is gone meanwhile, the link must not bypass the broker as a plain one.
func (r *retry) attempt() {
	if r.withdrawn {
		return
	}
	a := r.attach
	if r.wait.Expired() {
		r.wait.Disconnect(a.Endpoint.Conn())
		return
	}
	a.Otherwise = func() { r.answered(nil, nil, r.wait.Refusal()) }
	if resumes(a.Attach) { // no plain address takes a link without a source
		a.Otherwise = r.attach.Otherwise
	}
	if !r.table.Attach(r.client, a) {
		a.Otherwise()
	}
}
