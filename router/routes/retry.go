package routes

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/tether"
	"sluice/router/qd"
	"sluice/router/relay"
)

// A JMS client's failover waits for a broker that it cannot connect to, but passes a refused link
// on to the application. So while the broker is away its attach is retried here, and in the end
// its connection is closed. The wait also keeps it from reconnecting in a tight loop.

const (
	retryInterval = 250 * time.Millisecond
	// outageTimeout is how long an attach waits for a broker. It exceeds a connector's longest backoff.
	outageTimeout = 10 * time.Second
	// lockedTimeout is how long it waits for a subscription, in case the client has just closed
	// the connection that had it at another router.
	lockedTimeout = time.Second
)

// A retry is an attach of a JMS client. It is guarded by the lock of the client's connection.
type retry struct {
	table     *Table
	client    *Client
	attach    Attach // with the Answer of this retry
	answer    func(transport.Link, *frames.Attach, *amqp.Error)
	began     time.Time
	last      *amqp.Error // the latest refusal
	withdrawn bool
}

// withRetry returns a with an Answer that retries, if it is the first attempt for a JMS client's own link.
func (t *Table) withRetry(c *Client, a Attach) Attach {
	if first := !a.retried && a.Open == nil; c.Router || !first || !tether.IsJMS(a.Endpoint.Conn()) {
		return a
	}
	r := &retry{table: t, client: c, answer: a.Answer, began: time.Now()}
	a.Answer, a.retried = r.answered, true
	r.attach = a
	r.watch()
	return a
}

func (r *retry) watch() {
	r.attach.Endpoint.Withdrawn(func(transport.CloseCause) { r.withdrawn = true })
}

func (r *retry) answered(l transport.Link, reply *frames.Attach, err *amqp.Error) {
	outage := err != nil && (err.Condition == qd.CondNoRoute || err.Condition == relay.CondLost)
	locked := err != nil && err.Condition == amqp.CondResourceLocked
	if again := outage || locked && time.Since(r.began) < lockedTimeout; !again || r.withdrawn {
		r.answer(l, reply, err)
		return
	}
	r.last = err
	r.watch() // a relay has replaced the callback
	time.AfterFunc(retryInterval, r.post)
}

func (r *retry) post() {
	conn := r.attach.Endpoint.Conn()
	conn.Post(transport.Post{To: r})
	links.Kick(conn)
}

// HandlePost implements transport.PostHandler: it makes the next attempt. If the route is gone
// meanwhile, the link must not bypass the broker as a plain one.
func (r *retry) HandlePost(*transport.Post) {
	if r.withdrawn {
		return
	}
	a := r.attach
	if time.Since(r.began) >= outageTimeout {
		a.Endpoint.Conn().Close(amqp.Errorf(amqp.CondConnectionForced, "the link has waited %v for its broker: %s", outageTimeout, r.last.Description))
		return
	}
	a.Otherwise = func() { r.answered(nil, nil, r.last) }
	if resumes(a.Attach) { // which no plain address takes
		a.Otherwise = r.attach.Otherwise
	}
	if !r.table.Attach(r.client, a) {
		a.Otherwise()
	}
}
