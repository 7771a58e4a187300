package admission

import (
	"strings"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

// A requester's router may be unreachable for a moment, or gone for good with all its clients. A service's connection waits
// up to replyWait for that router, and then does not wait again within replyWaitPeriod, so many late replies cost only one
// wait.
const (
	replyWait       = 5 * time.Second
	replyWaitPeriod = time.Minute
	// maxUnreachable is how many unreachable routers a connection remembers.
	maxUnreachable = 64
)

// A remoteReply forwards a client's link to a reply address at another router.
type remoteReply struct {
	*forward.Address
	client *Client
	router string    // the reply address without its last part, which identifies the router
	since  time.Time // when the router was found unreachable; zero while it is reachable
	timer  transport.Timer
}

// withReplyWait returns the forwarder for a link whose target is text. If text is a reply address at another router and the
// peer is not private, the Address is wrapped in a remoteReply. Otherwise the Address itself is returned.
func (c *Client) withReplyWait(to *forward.Address, text string) links.Forwarder {
	name := address.Parse(text, c.router.Identity)
	remote := name.Class == address.Router || name.Class == address.Edge || name == address.Uplink
	if !remote || c.peer.Private || !address.IsReply(text) {
		return to
	}
	router, _, _ := strings.Cut(address.Trim(text), "/"+address.Replies)
	return &remoteReply{Address: to, client: c, router: router}
}

// GateFor implements links.Forwarder.
func (f *remoteReply) GateFor(r *links.Receiver) links.Gate {
	gate, _ := f.ExplainGate(r)
	return gate
}

// ExplainGate implements links.Forwarder. After the wait it grants credit without a destination, so replies
// are released.
func (f *remoteReply) ExplainGate(r *links.Receiver) (links.Gate, links.WaitReason) {
	gate, reason := f.Address.ExplainGate(r)
	if gate != links.GateClosed {
		f.since = time.Time{}
		f.timer.Stop()
		delete(f.client.unreachable, f.router)
		return gate, reason
	}
	if f.since.IsZero() {
		f.since = f.client.unreachableSince(f.router)
	}
	left := replyWait - time.Since(f.since)
	if left <= 0 {
		return links.GateOpen, ""
	}
	f.timer.Set(r.Conn(), left, r.Relieve)
	return gate, reason
}

// Leave implements links.Forwarder.
func (f *remoteReply) Leave(r *links.Receiver) {
	f.timer.Stop()
	f.Address.Leave(r)
}

// unreachableSince returns when the connection began to wait for a router, which may be now.
func (c *Client) unreachableSince(router string) time.Time {
	if since, known := c.unreachable[router]; known && time.Since(since) < replyWaitPeriod {
		return since
	}
	if c.unreachable == nil || len(c.unreachable) >= maxUnreachable {
		c.unreachable = make(map[string]time.Time)
	}
	c.unreachable[router] = time.Now()
	return c.unreachable[router]
}
