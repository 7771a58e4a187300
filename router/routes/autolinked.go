package routes

import (
	"net/url"
	"strings"
	"time"

	"sluice/router/internal/base/wire"
)

// An address with an out auto-link is a queue even without a section, so JMS publishers have to wait for its broker, at every
// router. Routers tell each other of such addresses by the key of a route that no client uses, which older interior routers pass on:
//
//	C$autolink-ADDRESS
//	C$autolink-TENANT/   any address of that tenant may have one: an older edge router does not tell of its own
//	C$autolink-          any address may
//
// An interior router announces its own and those of its edge routers, and tells those of all that it knows (claims.go).

// anyAddress is the text of the last key.
const anyAddress = ""

// announceTimeout is how long a reachable router may take to say that it tells of its auto-links. Then it counts as an older one.
const announceTimeout = 3 * time.Second

// autoLinkKey escapes separators and wildcards.
func autoLinkKey(text string) string {
	return wire.KeyAutoLink + strings.ReplaceAll(url.QueryEscape(text), ".", "%2E")
}

func parseAutoLinkKey(key string) (text string, is bool) {
	token, is := strings.CutPrefix(key, wire.KeyAutoLink)
	text, err := url.QueryUnescape(token)
	return text, is && err == nil
}

// standsForMany reports whether the text of a key is no single address.
func standsForMany(text string) bool { return text == anyAddress || strings.HasSuffix(text, "/") }

// AutoLinked reports whether an address has an out auto-link at any router, or may have one at an older router. It takes no lock.
func (t *Table) AutoLinked(text string) bool { return t.autoLinks.has(text) || t.HasOlderRouters(text) }

// HasOlderRouters reports whether a router of an earlier release, or Qpid Dispatch, may serve an address. It takes no lock.
func (t *Table) HasOlderRouters(text string) bool {
	tenant := text[:strings.IndexByte(text, '/')+1]
	return t.autoLinks.has(anyAddress) || t.autoLinks.has(tenant)
}

// SetAutoLinked notes that an address has got its first out auto-link at this router, or has lost the last.
func (t *Table) SetAutoLinked(text string, has bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setClaim(claimant{kind: thisRouter}, text, has)
}

// SetTellsAutoLinks records whether another interior router announces its auto-links.
func (t *Table) SetTellsAutoLinks(router string, does bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if delete(t.autoLinks.telling, router); does {
		put(&t.autoLinks.telling, router, struct{}{})
		t.setClaim(claimant{olderRouter, router}, anyAddress, false)
	}
}

// findOlderRouters has each older interior router claim any address.
func (t *Table) findOlderRouters(now time.Time) {
	before := t.autoLinks.silentSince
	t.autoLinks.silentSince = nil
	for router, ways := range t.ways {
		if _, tells := t.autoLinks.telling[router]; tells || len(ways) == 0 {
			continue
		}
		since, known := before[router]
		if !known {
			since = now
		}
		if put(&t.autoLinks.silentSince, router, since); now.Sub(since) >= announceTimeout {
			t.setClaim(claimant{olderRouter, router}, anyAddress, true)
		}
	}
	for router := range before {
		if _, still := t.autoLinks.silentSince[router]; !still {
			t.autoLinks.doubt(claimant{olderRouter, router}, anyAddress)
		}
	}
}

// learnAutoLink takes what an interior router announces. A withdrawal may only mean that it is unreachable.
func (t *Table) learnAutoLink(text, router string, has bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if by := (claimant{interiorRouter, router}); has {
		t.setClaim(by, text, true)
	} else {
		t.autoLinks.doubt(by, text)
	}
}

// SetOlderUplink notes that the interior router of this edge router tells of no auto-links. It follows ResetBeyond.
func (t *Table) SetOlderUplink() { t.LearnBeyond(autoLinkKey(anyAddress), true) }

// An autoLinkWatcher is the other end of an edge connection.
type autoLinkWatcher struct {
	tenant string // the prefix that it does not see
	notify func(key string, has bool)
}

func (w *autoLinkWatcher) tell(text string, has bool) {
	if short, ours := strings.CutPrefix(text, w.tenant); ours || text == anyAddress {
		w.notify(autoLinkKey(short), has)
	}
}

// WatchAutoLinks has notify called, under the table's lock, with what the other end of an edge connection passes to LearnBeyond
// or EdgeAutoLinks.Learn: at once for what is known, and for each change until cancel is called.
func (t *Table) WatchAutoLinks(tenant string, notify func(key string, has bool)) (cancel func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := &autoLinkWatcher{tenant, notify}
	for text, n := range t.autoLinks.counts {
		if t.tellsOverEdge(n) {
			w.tell(text, true)
		}
	}
	put(&t.autoLinks.watchers, w, struct{}{})
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.autoLinks.watchers, w)
	}
}

func (t *Table) tellsOverEdge(n claimCount) bool { return n.near > 0 || n.all > 0 && !t.Self.Edge }

// publishAutoLink tells whom it concerns that the claims for an address have changed.
func (t *Table) publishAutoLink(text string, was, is claimCount) {
	if has := is.near > 0; has != (was.near > 0) && t.Announce != nil && !t.Self.Edge {
		t.Announce(autoLinkKey(text), has)
	}
	if has := t.tellsOverEdge(is); has != t.tellsOverEdge(was) {
		for w := range t.autoLinks.watchers {
			w.tell(text, has)
		}
	}
	if (is.all > 0) != (was.all > 0) && t.AutoLinkChanged != nil {
		t.AutoLinkChanged(text, standsForMany(text))
	}
}

// EdgeAutoLinks are the auto-links of a connected edge router.
type EdgeAutoLinks struct {
	table  *Table
	by     claimant
	tenant string
}

// EdgeConnected returns those of an edge router whose addresses have the prefix tenant. An older one tells of none.
func (t *Table) EdgeConnected(id, tenant string, older bool) *EdgeAutoLinks {
	e := &EdgeAutoLinks{t, claimant{edgeRouter, tenant + id}, tenant}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.autoLinks.connect(e.by, 1); older {
		t.setClaim(e.by, tenant, true)
	}
	return e
}

// Learn takes a key of the edge router's WatchAutoLinks. It ignores an address from which that may not receive.
// One that does not fit any more makes it count as an older router.
func (e *EdgeAutoLinks) Learn(key string, has bool, mayReceive func(text string) bool) {
	text, is := parseAutoLinkKey(key)
	if !is || standsForMany(text) || has && !mayReceive(text) {
		return
	}
	t := e.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if text = e.tenant + text; has && !t.autoLinks.fits(e.by, text) {
		text = e.tenant
	}
	t.setClaim(e.by, text, has)
}

// Close is for the end of the connection.
func (e *EdgeAutoLinks) Close() {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	e.table.autoLinks.connect(e.by, -1)
}
