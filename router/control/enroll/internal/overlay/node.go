package overlay

import (
	"maps"
	"slices"
	"time"

	"sluice/router/base/lock"
)

// A Site is a router of the mesh.
type Site struct {
	Name    string
	Edge    bool
	Secrets bool // an edge site that gets secrets, as every interior site does
}

// A View is the membership of the mesh, by the CRL in force.
type View struct {
	CA      string // the site that holds the CA
	Sites   []Site // the sites that have joined
	Revoked []string
}

// Options connect a Node to its site.
type Options struct {
	Self Site
	// View is called by New and Changed.
	View func() View
	// CRL is the only item that revoked sites get too. At the CA, its Accept is also given the older CRL of a
	// neighbour that connects, which may hold state that a restored CA has lost.
	CRL Item
	// Refused is called when an item from a neighbour is not accepted, once for each number. It may be nil.
	Refused func(item string, from Site, err error)
}

// A Node is one site's end of the overlay.
type Node struct {
	opts      Options
	fromEdges chan struct{} // semaphore for the requests of all edge sites
	floods    floods
	refresh   refresher

	mu       lock.Mutex[Node] // guards the fields below; never held during I/O or a callback
	members  *members
	items    []*item // replaced, never changed
	handlers map[string]Handler
	links    map[*link]struct{}
	route    *route
	inbound  map[string]int       // accepted connections, by site
	paid     map[string]time.Time // by edge site, the time until which it has used its rate allowance
}

// A refresher serializes the calls of Changed, so that an older view cannot overwrite a newer one.
type refresher struct{ mu lock.Mutex[refresher] }

// members is an indexed View.
type members struct {
	View
	byName   map[string]Site
	revoked  map[string]bool
	interior int
}

// New returns a Node without connections.
func New(o Options) *Node {
	n := &Node{
		opts: o, fromEdges: make(chan struct{}, maxFromEdges), handlers: map[string]Handler{},
		links: map[*link]struct{}{}, inbound: map[string]int{}, paid: map[string]time.Time{},
	}
	n.Spread(o.CRL)
	return n
}

// Changed must be called after the View or the number of an item has changed, unless the item's Accept did that.
func (n *Node) Changed() {
	n.refresh.mu.Lock()
	defer n.refresh.mu.Unlock()
	m := &members{View: n.opts.View(), byName: map[string]Site{}, revoked: map[string]bool{}}
	for _, s := range m.Sites {
		m.byName[s.Name] = s
		if !s.Edge {
			m.interior++
		}
	}
	for _, name := range m.Revoked {
		m.revoked[name] = true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.members = m
	maps.DeleteFunc(n.paid, func(_ string, until time.Time) bool { return time.Now().After(until) })
	n.updateRouteLocked()
	for l := range n.links {
		wake(l.announceDue)
		wake(l.fetchDue)
	}
}

func (n *Node) view() *members {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.members
}

// getsSecrets reports whether a site may get secrets. The role comes from the site's certificate, and an edge site's
// permission from the view.
func (n *Node) getsSecrets(s Site) bool { return !s.Edge || n.view().byName[s.Name].Secrets }

// neighbours returns one link to each connected site: the newest, since an older one may be dead.
func (n *Node) neighbours() []*link {
	n.mu.Lock()
	defer n.mu.Unlock()
	newest := map[string]*link{}
	for l := range n.links {
		if other := newest[l.Name]; l.greeted && (other == nil || l.began.After(other.began)) {
			newest[l.Name] = l
		}
	}
	return slices.Collect(maps.Values(newest))
}

// charge counts a frame of this size against an edge site's rate limit, across its connections, and returns how long the
// site has to wait.
func (n *Node) charge(s Site, bytes int) time.Duration {
	if !s.Edge {
		return 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	owed := max(time.Until(n.paid[s.Name]), 0) + frameCost + time.Duration(bytes)*byteCost
	n.paid[s.Name] = time.Now().Add(owed)
	return owed - edgeBurst
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// acquire takes a slot without waiting.
func acquire(slots chan struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	default:
		return false
	}
}
