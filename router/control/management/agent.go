package management

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/control/service"
)

// An Agent brings requests to a Desk and replies back. They arrive at $management
// from clients of this router, and at the same name inside of it, which is what
// others reach by _topo/0/ID/$management and _edge/ID/$management.
type Agent struct {
	desk  *Desk
	serve func(net.Conn)
	log   zerolog.Logger
	local *localRequests // see TrackLocal
	site  *siteGuard     // see ProtectSite

	origins requestRecords // see RecordOrigin
	denials requestRecords // see RecordDenial
	lookups *originLookups // of the current connection to the router

	failed   time.Time // when the failures were begun to be counted
	failures int

	requests, replies atomic.Uint64

	maxWaiting int64 // as the constant of that name; tests need less

	// Throttle bounds the log lines about requests that cannot be answered; nil
	// for no bound.
	Throttle zerolog.Sampler
	// Faults records a panic in a request that changes nothing, which then costs only that request. It may be nil.
	Faults *transport.FaultRecorder
}

// NewAgent returns an agent for a router, whose end of the agent's connection
// serve runs.
func NewAgent(r Router, serve func(net.Conn), log zerolog.Logger) *Agent {
	return &Agent{desk: NewDesk(r), serve: serve, log: log, maxWaiting: maxWaiting}
}

// Run serves until ctx is done. A connection to the router that ends is made
// again.
func (a *Agent) Run(ctx context.Context) {
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, lastPause) {
		began := time.Now()
		err := a.attend(ctx)
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > lastPause {
			pause = firstPause
		}
		a.log.Error().Err(err).Str("retry", pause.String()).Msg("the router cannot answer management requests now, and will try again")
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// attend serves on one connection until it has ended.
func (a *Agent) attend(ctx context.Context) error {
	dialled, cancel := context.WithTimeout(ctx, answerPatience)
	c, err := service.Dial(dialled, address.Management, a.serve)
	cancel()
	if err != nil {
		return err
	}
	defer c.Close()
	// There is room for all that the credit allows, so that nobody waits.
	requests := make(chan service.Message, 2*requestCredit)
	take := func(m service.Message) { requests <- m }
	denied := make(chan service.Message, requestCredit)
	attached, cancel := context.WithTimeout(ctx, answerPatience)
	defer cancel()
	// First, so that it is there once clients get credit.
	refused, err := c.Receive(attached, "_local/"+address.ManagementDenied, requestCredit, maxRequest, func(m service.Message) { denied <- m })
	if err != nil {
		return err
	}
	clients, err := c.Receive(attached, address.Management, requestCredit, maxRequest, take)
	if err != nil {
		return err
	}
	routers, err := c.Receive(attached, "_local/$management", requestCredit, maxRequest, take)
	if err != nil {
		return err
	}
	held, decided := make(chan heldRequest, cap(requests)), make(chan heldRequest, cap(requests))
	verifying, stop := context.WithCancel(ctx)
	var verifier sync.WaitGroup
	verifier.Go(func() { a.site.verifyAll(verifying, held, decided) })
	defer verifier.Wait()
	defer stop()
	o := newReplyLinks(ctx, c, a)
	a.lookups = newOriginLookups(o)
	defer func() { a.lookups.expire(time.Now().Add(attestTimeout)) }()
	var tidy <-chan time.Time // nil while there is nothing to tidy
	defer a.desk.retained.clear()
	for {
		if tidy == nil && len(o.all)+len(a.desk.retained.entries)+len(a.lookups.waiting) > 0 {
			tidy = time.After(tidyInterval)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.Done():
			return c.Err()
		case <-clients.Done():
			return clients.Err()
		case <-routers.Done():
			return routers.Err()
		case <-refused.Done():
			return refused.Err()
		case m := <-requests:
			if q := a.receive(m); q != nil && a.site.needsAttestation(q, m.Bytes) {
				held <- heldRequest{q, m}
			} else if q != nil {
				o.take(q, m)
			}
		case h := <-decided:
			o.take(h.q, h.m)
		case m := <-denied:
			if q := a.receive(m); q != nil {
				q.err = a.denial(m.Bytes)
				o.take(q, m)
			}
		case m := <-a.lookups.answers:
			a.lookups.answered(m)
		case <-o.wake:
			o.resume()
		case now := <-tidy:
			tidy = nil
			o.tidy(now)
			a.desk.retained.expire(now)
			a.lookups.expire(now)
		}
	}
}

// Counts are the messages that the agent has received from the router, and sent
// to it.
func (a *Agent) Counts() (requests, replies uint64) { return a.requests.Load(), a.replies.Load() }

// receive decodes a request. It returns nil for one that cannot be answered.
func (a *Agent) receive(m service.Message) *request {
	a.requests.Add(1)
	var q *request
	var err error
	if !a.Faults.Guard(transport.FaultScopes.Query, func() { q, err = decode(m.Bytes) }) {
		err = errInternal
	}
	if err != nil {
		log := a.log
		if a.Throttle != nil {
			log = log.Sample(a.Throttle)
		}
		log.Warn().Err(err).Msg("a management request was dropped, because it cannot be answered")
		m.Done(messaging.Rejected(amqp.Errorf(amqp.CondInvalidField, "%v", err)))
		return nil
	}
	q.remote, q.size = a.local != nil && !a.local.take(m.Bytes), len(m.Bytes)
	if changes(q.operation) {
		q.digest = bareDigest(m.Bytes)
		q.origin = a.takeOrigin(q.digest, true)
	}
	return q
}

// RecordDenial notes why a client's connection has refused a request, so that the reply can say so. It is safe for concurrent
// use.
func (a *Agent) RecordDenial(message []byte, reason string) {
	a.denials.add(requestRecord{digest: bareDigest(message), reason: reason})
}

// denial is the answer to a request that the client's connection has refused. A streamed request has no record.
func (a *Agent) denial(message []byte) *Status {
	digest := bareDigest(message)
	record, _ := a.denials.takeFirst(func(r requestRecord) bool { return r.digest == digest })
	reason := cmp.Or(record.reason, "the client has no right to make this change; the router's log names the rule")
	return &Status{statusForbidden, statusWords[statusForbidden] + ": " + reason}
}

// answer answers a request.
func (a *Agent) answer(q *request) []byte {
	a.log.Debug().Str("operation", brief(q.asked)).Str("type", q.typ).Str("entityType", q.entityType).
		Str("name", q.name).Str("identity", q.identity).Str("replyTo", q.replyTo).Msg("Agent request")
	if q.operation == attestOperation && q.err == nil && a.site.active() {
		return a.site.attest(q).message(q)
	}
	if r := a.answerOrigin(q); r != nil {
		return r.message(q)
	}
	r := a.consult(q)
	switch {
	case r.status < statusBadRequest && changes(q.operation) && !r.unchanged:
		a.changed(q)
	case r.status >= statusBadRequest:
		a.by(a.failure().Int32("status", r.status), q).Msgf("Error performing %s: %s", brief(q.operation), r.text)
	}
	return r.message(q)
}

var errInternal = &Status{statusInternalError, "The router had an internal error, which is in its log"}

// consult has the desk answer. A panic in a change is not contained, since half of it may have been made.
func (a *Agent) consult(q *request) (r *reply) {
	if changes(q.operation) {
		return a.desk.answer(q)
	}
	if !a.Faults.Guard(transport.FaultScopes.Query, func() { r = a.desk.answer(q) }) {
		return failed(errInternal, false)
	}
	return r
}

// by adds to a line whose request it is about. Without a record of the origin, it names the client that gets the reply.
func (a *Agent) by(e *zerolog.Event, q *request) *zerolog.Event {
	if q.origin != nil {
		return e.Str("user", q.origin.user).Str("peer", q.origin.peer)
	}
	if c, ok := a.desk.router.Connection(a.desk.router.ClientOf(q.replyTo)); ok {
		return e.Str("user", c.User).Str("peer", c.Host)
	}
	return e.Str("replyTo", brief(q.replyTo)) // the client is at another router
}

// changed writes the line that says who has changed what. For a client of another router, it does so when that router has
// named the user (origin.go).
func (a *Agent) changed(q *request) {
	e := a.log.Info().Str("operation", q.operation).Str("type", brief(cmp.Or(q.typ, q.entityType))).Str("name", brief(cmp.Or(q.name, q.identity)))
	if q.operation == "REATTACH" {
		step, _ := text(q.property("step"))
		e = e.Str("step", step)
	}
	if q.origin != nil {
		a.by(e, q).Msg(changeLine)
		return
	}
	// The sender chooses the reply-to, so the client that receives from it need not have made the change.
	e = e.Str("replyTo", brief(q.replyTo))
	if !a.lookups.ask(q, e) {
		e.Msg(changeLine)
	}
}

// failure begins a line about a request that failed: an error, but no more than
// a few in a second, since everybody can make them.
func (a *Agent) failure() *zerolog.Event {
	if now := time.Now(); now.Sub(a.failed) >= time.Second {
		a.failed, a.failures = now, 0
	}
	if a.failures++; a.failures <= maxFailureLines {
		return a.log.Error()
	}
	return a.log.Debug()
}
