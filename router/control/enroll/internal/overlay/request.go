package overlay

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"
)

// ToCA and ToAll are the destinations of a request other than a single site. No site can have either as its name.
const (
	ToCA  = "$ca"
	ToAll = "$all"
)

// A Request asks sites to run the handler for its kind.
type Request struct {
	Kind   string `json:"kind"`
	To     string `json:"to"`
	Body   []byte `json:"body,omitempty"`
	Secret []byte `json:"secret,omitempty"` // dropped on the way to a site that gets no secrets
	From   Site   `json:"-"`                // set for the handler
}

// An Origin says which sites may make a kind of request.
type Origin int

// Each origin includes the origins before it.
const (
	FromCA Origin = iota
	FromInterior
	FromAny
)

// A Handler serves one kind of request.
type Handler struct {
	From Origin
	// Serve must return when its context is done. Calls are concurrent.
	Serve func(context.Context, Request) ([]byte, error)
}

// Handle registers the handler for a kind of request.
func (n *Node) Handle(kind string, h Handler) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handlers[kind] = h
}

func (n *Node) handler(kind string) (Handler, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h, ok := n.handlers[kind]
	return h, ok
}

// Ask makes a request. For ToAll it returns a Reply for each site of the View, in that order, and otherwise exactly one.
// Without a deadline in ctx, it waits for ten seconds at most. An edge site can ask only the CA and itself.
func (n *Node) Ask(ctx context.Context, q Request) []Reply {
	timeout := defaultTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(time.Until(deadline), MaxTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	self := n.opts.Self
	f := frame{Op: opAsk, Name: q.Kind, To: q.To, Path: []string{self.Name}, Edge: self.Edge, body: q.Body, secret: q.Secret}
	sites := n.view().addressedBy(q.To)
	err := n.admit(&f)
	switch {
	case err != nil:
		replies := make([]Reply, len(sites))
		for i, site := range sites {
			replies[i] = Reply{Site: site, Err: err}
		}
		return replies
	case q.To == ToCA:
		answer := n.askCA(ctx, f)
		return []Reply{answer.reply()}
	}
	f.Flood = rand.Text()
	n.floods.begin(f.Flood, nil)
	return n.collect(ctx, f, sites)
}

func (m *members) addressedBy(to string) []string {
	switch to {
	case ToCA:
		return []string{m.CA}
	case ToAll:
		names := make([]string, len(m.Sites))
		for i, s := range m.Sites {
			names[i] = s.Name
		}
		return names
	}
	return []string{to}
}

// admit decides whether a request may be made, relayed or served. Every site on the request's path calls it.
func (n *Node) admit(f *frame) error {
	m := n.view()
	origin := f.Path[0]
	h, known := n.handler(f.Name) // a relay may be older than both ends
	limit := MaxSize
	if f.Edge {
		limit = maxEdgeRequest
	}
	switch {
	case m.revoked[origin], known && !h.admits(f, m.CA):
		return ErrDenied
	case f.Edge && f.To != ToCA && (f.To != origin || origin != n.opts.Self.Name):
		return ErrDenied
	case f.size() > limit:
		return tooLarge(f.size(), limit)
	}
	return nil
}

func (h Handler) admits(f *frame, ca string) bool {
	return h.From == FromAny || (!f.Edge && (h.From == FromInterior || f.Path[0] == ca))
}

// serveAsk handles a neighbour's request.
func (l *link) serveAsk(ctx context.Context, f frame, reply func(frame)) error {
	n := l.node
	if l.Edge {
		if f.To != ToCA || !acquire(n.fromEdges) {
			return refusalOfEdge(f.To)
		}
		release, send := sync.OnceFunc(func() { <-n.fromEdges }), reply
		defer release()
		reply = func(answer frame) { // an edge site that does not read must not keep the others out
			release()
			send(answer)
		}
		f.Path = []string{l.Name}
		f.Edge = true
	}
	if len(f.Path) == 0 || len(f.Path) > maxHops || (n.opts.Self.Edge && f.To == ToCA) {
		return ErrDenied
	}
	if f.To != ToCA && !n.floods.begin(f.Flood, l) {
		return nil
	}
	if err := n.admit(&f); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(min(f.Timeout, MaxTimeout.Milliseconds()))*time.Millisecond)
	defer cancel()
	f = frame{
		Op: opAsk, Name: f.Name, Flood: f.Flood, To: f.To, Edge: f.Edge, body: f.body, secret: f.secret,
		Path: append(slices.Clip(f.Path), n.opts.Self.Name),
	}
	if f.To == ToCA {
		reply(n.askCA(ctx, f))
	} else {
		n.flood(ctx, f, reply)
	}
	return nil
}

func refusalOfEdge(to string) error {
	if to != ToCA {
		return ErrDenied
	}
	return ErrBusy
}

// askCA serves a request here, or passes it one hop on.
func (n *Node) askCA(ctx context.Context, f frame) frame {
	ca := n.view().CA
	r, via := n.towardsCA(f.Path)
	if via != nil {
		answer, err := via.callOnce(ctx, via.outgoing(ctx, f), MaxSize)
		if err != nil {
			return replyFrame(ca, nil, err)
		}
		return answer
	}
	if r != nil {
		return n.serveHere(ctx, f)
	}
	return replyFrame(ca, nil, ErrNoCA)
}

// outgoing prepares a request for the peer. It sets the remaining timeout, and removes the secret if the peer gets no
// secrets.
func (l *link) outgoing(ctx context.Context, f frame) frame {
	deadline, _ := ctx.Deadline()
	f.Timeout = time.Until(deadline).Milliseconds()
	if !l.node.getsSecrets(l.Site) {
		f.secret = nil
	}
	return f
}

func (n *Node) serveHere(ctx context.Context, f frame) frame {
	self := n.opts.Self.Name
	h, ok := n.handler(f.Name)
	if !ok {
		return replyFrame(self, nil, ErrTooOld)
	}
	from := Site{Name: f.Path[0], Edge: f.Edge}
	from.Secrets = from.Edge && n.getsSecrets(from)
	body, err := h.Serve(ctx, Request{Kind: f.Name, To: f.To, Body: f.body, Secret: f.secret, From: from})
	if limit := f.replyLimit(); err == nil && len(body) > limit {
		err = tooLarge(len(body), limit)
	}
	return replyFrame(self, body, err)
}

func (f *frame) replyLimit() int {
	if f.To == ToAll {
		return MaxReplyToAll
	}
	return MaxSize
}
