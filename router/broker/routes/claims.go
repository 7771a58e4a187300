package routes

import (
	"sync"
	"time"
)

// A claim is a router's statement that an address has an out auto-link (autolinked.go). It outlasts the connection to that
// router, since publishers have to wait while the router is down.
//
//	state      event                                              next state
//	confirmed  the router takes it back                           forgotten
//	confirmed  its connection or its announcement ends            in doubt
//	in doubt   the router repeats it                              confirmed
//	in doubt   the router has been reachable for repeatTimeout    forgotten
//	in doubt   the router has been unreachable for absentTimeout  forgotten
const (
	// repeatTimeout includes the time in which the edge routers of a restarted router reconnect.
	repeatTimeout = 30 * time.Second
	absentTimeout = 24 * time.Hour
)

const (
	// claimBytes is the approximate memory of a claim without its text, in bytes.
	claimBytes = 128
	// maxClaimText keeps the key of an edge router's claim within the size that other edge routers accept.
	maxClaimText = 8 << 10
	// maxEdgeClaimBytes bounds the claims of one edge router.
	maxEdgeClaimBytes = 4 << 20
	// maxClaimBytes is the total beyond which edge routers add no addresses, and claims in doubt are forgotten.
	maxClaimBytes = 32 << 20
)

type claimantKind uint8

const (
	thisRouter     claimantKind = iota
	edgeRouter                  // an edge router that connects to this router
	interiorRouter              // another interior router
	silentRouter                // an interior router of Qpid Dispatch, on whose behalf this router assumes a claim
	uplinkRouter                // the interior router of this edge router, whichever that currently is
)

// A claimant is a router that makes claims.
type claimant struct {
	kind claimantKind
	id   string
}

// A claimList is the claims of one claimant.
type claimList struct {
	texts     map[string]struct{}
	doubted   map[string]time.Time // the claims in doubt, and since when; zero until the next sweep
	bytes     int
	reachable bool // the claimant was reachable at the last sweep
}

// A claimCount counts the claimants of an address. Near counts only this router and its edge routers.
type claimCount struct{ all, near int }

// autoLinks holds the claims of all claimants. All fields except known are guarded by Table.mu.
type autoLinks struct {
	known  sync.Map // the keys of counts, for lookups without the lock
	counts map[string]claimCount
	lists  map[claimant]*claimList
	bytes  int

	connections map[claimant]int     // number of open edge connections to each claimant
	telling     map[string]struct{}  // the interior routers that announce their auto-links
	silentSince map[string]time.Time // the other reachable interior routers, and since when
	watchers    map[*autoLinkWatcher]struct{}
}

func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = value
}

func (l *autoLinks) has(text string) bool {
	_, has := l.known.Load(text)
	return has
}

// fits reports whether an edge router may make or repeat a claim within the size limits.
func (l *autoLinks) fits(by claimant, text string) bool {
	list := l.lists[by]
	if list == nil || len(text) > maxClaimText {
		return l.bytes < maxClaimBytes && len(text) <= maxClaimText
	}
	_, repeats := list.texts[text]
	return repeats || (l.bytes < maxClaimBytes && list.bytes < maxEdgeClaimBytes)
}

// setClaim confirms a claim, or forgets it.
func (t *Table) setClaim(by claimant, text string, has bool) {
	l := &t.autoLinks
	list := l.lists[by]
	if list == nil {
		list = new(claimList)
	}
	delete(list.doubted, text)
	if _, had := list.texts[text]; had == has {
		return
	}
	n := -1
	delete(list.texts, text)
	if has {
		n = 1
		put(&list.texts, text, struct{}{})
	}
	put(&l.lists, by, list)
	if len(list.texts) == 0 {
		delete(l.lists, by)
	}
	list.bytes += n * (claimBytes + len(text))
	l.bytes += n * (claimBytes + len(text))
	was := l.counts[text]
	t.publishAutoLink(text, was, l.count(text, n, by.kind <= edgeRouter))
}

func (l *autoLinks) count(text string, n int, near bool) claimCount {
	c := l.counts[text]
	c.all += n
	if near {
		c.near += n
	}
	if c.all > 0 {
		put(&l.counts, text, c)
		l.known.Store(text, nil)
	} else {
		delete(l.counts, text)
		l.known.Delete(text)
	}
	return c
}

// doubt puts a claim in doubt, if there is one.
func (l *autoLinks) doubt(by claimant, text string) {
	if list := l.lists[by]; list != nil {
		if _, has := list.texts[text]; has {
			put(&list.doubted, text, time.Time{})
		}
	}
}

// connect counts an edge connection that begins (n = 1) or ends (n = -1). The other router repeats its claims on each new
// connection, so they are put in doubt when a connection begins, and when the last one ends. The end of a connection that
// has been replaced leaves the claims as they are.
func (l *autoLinks) connect(by claimant, n int) {
	left := l.connections[by] + n
	put(&l.connections, by, left)
	if left <= 0 {
		delete(l.connections, by)
	}
	if list := l.lists[by]; list != nil && (n > 0 || left <= 0) {
		for text := range list.texts {
			l.doubt(by, text)
		}
	}
}

// SweepAutoLinks forgets the auto-links that other routers no longer have. It is called about once a second.
func (t *Table) SweepAutoLinks(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.findSilentRouters(now)
	for by, list := range t.autoLinks.lists {
		was := list.reachable
		timeout := absentTimeout
		list.reachable = t.reaches(by)
		if list.reachable {
			timeout = repeatTimeout
		}
		for text, since := range list.doubted {
			switch {
			case since.IsZero(), was != list.reachable:
				list.doubted[text] = now
			case now.Sub(since) >= timeout, t.autoLinks.bytes > maxClaimBytes:
				t.setClaim(by, text, false)
			}
		}
	}
}

func (t *Table) reaches(by claimant) bool {
	if by.kind == interiorRouter || by.kind == silentRouter {
		return len(t.ways[by.id]) > 0
	}
	return t.autoLinks.connections[by] > 0
}
