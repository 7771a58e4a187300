package relay

import (
	"sluice/amqp/transport"
	"sluice/router/broker/pool"
	"sluice/router/broker/tether"
)

// place finds the connection for the far end, which may have to be dialed first. Like placed, it
// runs under the lock of the near end.
func (r *Relay) place() {
	q := &r.request
	near := r.near
	if q.Pool == nil {
		r.far.conn = q.To
		near.tell(postAttach)
		return
	}
	want := pool.Request{Client: q.Client, Name: q.Forward.Name, Durable: q.Conflict != Rename, Notify: func() {
		near.conn.Post(transport.Post{To: near.post, Kind: postPlaced})
		near.conn.Wake(nil)
	}}
	if q.Shared != nil {
		want.Group = q.Shared
	}
	var ready bool
	if r.lease, ready = q.Pool.Acquire(want); ready {
		r.placed()
	}
}

// placed handles the result of the lease: it has the far end attached on the chosen connection, or refuses the link.
func (r *Relay) placed() {
	if r.near.state == ended {
		return
	}
	at, err := r.lease.Result()
	if err != nil {
		r.near.state = ended
		r.request.Answer(nil, nil, err)
		return
	}
	r.far.conn, r.dedicated = at.Conn, r.lease.Tie()
	r.near.tell(postAttach)
}

// OnBehalfOf returns the client for which this router attached the link; nil at the near end.
func (e *end) OnBehalfOf() *tether.Client {
	if !e.Far() {
		return nil
	}
	return e.relay.request.Client
}

// disconnects closes the connection of a local client if the far end was lost, and reports whether it did. It does so if the
// client has a dedicated broker connection, or could not recover from a detach. The link then ends with the connection:
// after a detach, the client's library would not restore the link when it reconnects.
func (e *end) disconnects() bool {
	if e.Far() || !hasCondition(e.other.err, CondLost) {
		return false
	}
	q := &e.relay.request
	retries := e.state == waiting && q.Shared == nil // package routes retries such an attach (retry.go)
	return (e.relay.dedicated || (e.conn.Quirks().NeedsReconnect && !retries)) && q.Client.Close()
}
