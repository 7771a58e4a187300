package overlay

import (
	"context"
	"errors"
	"slices"
	"sync"

	"sluice/router/base/lock"
)

// floods remembers the latest flooded requests.
type floods struct {
	mu    lock.Mutex[floods]
	known map[string]*link // by flood ID, the link whose offer was accepted; nil once the request has arrived
	order []string
}

const maxFloodID = 64

// claim reports whether a request is new, and reserves it for the link that offers it.
func (fs *floods) claim(id string, l *link) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.addLocked(id, l)
}

// begin reports whether a request that has arrived over l is to be served.
func (fs *floods) begin(id string, l *link) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if l != nil && fs.known[id] == l {
		fs.known[id] = nil
		return true
	}
	return fs.addLocked(id, nil)
}

func (fs *floods) addLocked(id string, l *link) bool {
	if _, ok := fs.known[id]; ok || len(id) > maxFloodID {
		return false
	}
	if fs.known == nil {
		fs.known = map[string]*link{}
	}
	if len(fs.order) == maxFloods {
		delete(fs.known, fs.order[0])
		fs.order = fs.order[1:]
	}
	fs.known[id], fs.order = l, append(fs.order, id)
	return true
}

// collect floods a request from its origin, and returns a Reply for each of the sites. It returns early once all have
// answered.
func (n *Node) collect(ctx context.Context, f frame, sites []string) []Reply {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies := make([]Reply, len(sites))
	position := make(map[string]int, len(sites))
	for i, site := range sites {
		replies[i], position[site] = Reply{Site: site, Err: ErrNoAnswer}, i
	}
	missing := len(sites)
	var mu sync.Mutex
	n.flood(ctx, f, func(answer frame) {
		mu.Lock()
		defer mu.Unlock()
		i, ok := position[answer.Name]
		if !ok {
			return
		}
		replies[i] = answer.reply()
		if answer.provisional() {
			return
		}
		delete(position, answer.Name)
		missing--
		if missing == 0 {
			cancel()
		}
	})
	return replies
}

// provisional reports whether a site may yet serve the request when it arrives over another link.
func (f *frame) provisional() bool { return errors.Is(f.err(), ErrBusy) }

// flood serves a request and passes it on. It calls reply, concurrently, once for each site in this branch of the tree.
func (n *Node) flood(ctx context.Context, f frame, reply func(frame)) {
	var (
		wg       sync.WaitGroup
		answered sync.Map // several neighbours answer for one busy site
	)
	once := func(answer frame) {
		if _, seen := answered.LoadOrStore([2]string{answer.Name, answer.Code}, true); !seen {
			reply(answer)
		}
	}
	for _, l := range n.branches(&f) {
		wg.Go(func() { l.floodTo(ctx, f, once) })
	}
	if f.addresses(n.opts.Self.Name) {
		once(n.serveHere(ctx, f))
	}
	wg.Wait()
}

func (f *frame) addresses(site string) bool { return f.To == ToAll || f.To == site }

// branches returns the links that a flooded request takes from here.
func (n *Node) branches(f *frame) []*link {
	if n.opts.Self.Edge || f.To == n.opts.Self.Name {
		return nil
	}
	links := slices.DeleteFunc(n.neighbours(), func(l *link) bool {
		return slices.Contains(f.Path, l.Name) || (l.Edge && !f.addresses(l.Name))
	})
	if i := slices.IndexFunc(links, func(l *link) bool { return l.Name == f.To }); i >= 0 {
		return links[i : i+1]
	}
	return links
}

func (l *link) floodTo(ctx context.Context, f frame, reply func(frame)) {
	if err := l.pass(ctx, f, reply); err != nil && !errors.Is(err, ErrNoAnswer) && f.addresses(l.Name) {
		reply(replyFrame(l.Name, nil, err))
	}
}

// pass forwards a flooded request to the neighbour, and passes its answers to reply. The error says why the neighbour has
// not taken the request.
func (l *link) pass(ctx context.Context, f frame, reply func(frame)) error {
	if f.size() > maxInline {
		if _, err := l.callOnce(ctx, frame{Op: opOffer, Flood: f.Flood}, 0); err != nil {
			return err
		}
	}
	count := maxReplies
	if l.Edge || f.To != ToAll {
		count = 1
	}
	return l.call(ctx, l.outgoing(ctx, f), count, f.replyLimit(), func(answer frame) {
		if l.Edge {
			answer.Name = l.Name
		}
		reply(answer)
	})
}
