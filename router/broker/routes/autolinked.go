package routes

import (
	"net/url"
	"strings"
	"time"

	"sluice/router/address"
	"sluice/router/wire"
)

// An address with an out auto-link is a queue even without an address section in the configuration, so JMS publishers have
// to wait for its broker, at every router. Routers announce such an address as the key of a link route that no client uses,
// because Qpid Dispatch passes such keys on:
//
//	C$autolink-ADDRESS
//	C$autolink-TENANT/   any address of that tenant may have one: an edge router of Qpid Dispatch announces none
//	C$autolink-          any address may
//
// An interior router announces its own auto-links and those of its edge routers to other interior routers. To its edge
// routers it announces all auto-links that it knows of. Each announcement is recorded as a claim (claims.go).

// anyAddress is the address text of the key C$autolink-, which stands for every address.
const anyAddress = ""

// announceTimeout is how long a reachable router may take to say that it announces its auto-links. After that it counts as
// Qpid Dispatch.
const announceTimeout = 3 * time.Second

// autoLinkKey returns the key that announces an auto-link for an address. It escapes separators and wildcards.
func autoLinkKey(text string) string {
	return wire.KeyAutoLink + strings.ReplaceAll(url.QueryEscape(text), ".", "%2E")
}

func parseAutoLinkKey(key string) (text string, is bool) {
	token, is := strings.CutPrefix(key, wire.KeyAutoLink)
	text, err := url.QueryUnescape(token)
	return text, is && err == nil
}

// standsForMany reports whether the text of a key stands for all addresses, or all of a tenant, instead of a single one.
func standsForMany(text string) bool { return text == anyAddress || strings.HasSuffix(text, "/") }

// AutoLinked reports whether an address has an out auto-link at any router, or may have an unannounced one. It takes no lock.
func (t *Table) AutoLinked(text string) bool {
	return t.autoLinks.has(text) || t.HasSilentRouters(text)
}

// HasAutoLink reports whether some router has announced an out auto-link for an address. It takes no lock.
func (t *Table) HasAutoLink(text string) bool { return t.autoLinks.has(text) }

// PassesDelays reports whether clients may send scheduled messages to an address without a link route: it is a waypoint, or has
// an out auto-link and suitable settings. If it does not, unknown says that it may have an auto-link of which this router has not
// heard yet. The argument hasReceiver is asked only at an interior router.
func (t *Table) PassesDelays(text string, hasReceiver func(address.Address) bool) (passes, unknown bool) {
	name, may := t.queueName(text, nil)
	if !may {
		return false, false
	}
	rule := t.Treatment(name)
	switch {
	case !hasPhases(rule) && !rule.PassesDelays():
		return false, false
	case t.IsQueue(text):
		return true, false
	case t.Self.Edge:
		return false, t.awaitsAutoLinks()
	}
	return false, t.Announce != nil && !hasReceiver(name) // the router of an auto-link announces it together with its receiver
}

// awaitsAutoLinks reports whether this edge router has no uplink, or has yet to learn the auto-links beyond it.
func (t *Table) awaitsAutoLinks() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.autoLinks.connections[claimant{kind: uplinkRouter}] <= 0 || (t.beyond.partial && !t.autoLinks.has(anyAddress))
}

// HasSilentRouters reports whether a router that does not announce its auto-links, such as Qpid Dispatch, may serve an
// address. It takes no lock.
func (t *Table) HasSilentRouters(text string) bool {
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
	delete(t.autoLinks.telling, router)
	if does {
		put(&t.autoLinks.telling, router, struct{}{})
		t.setClaim(claimant{silentRouter, router}, anyAddress, false)
	}
}

// findSilentRouters records a claim on anyAddress for each interior router that has been reachable for announceTimeout
// without saying that it announces its auto-links. It puts that claim in doubt when the router becomes unreachable. It is
// called under the table's lock.
func (t *Table) findSilentRouters(now time.Time) {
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
		put(&t.autoLinks.silentSince, router, since)
		if now.Sub(since) >= announceTimeout {
			t.setClaim(claimant{silentRouter, router}, anyAddress, true)
		}
	}
	for router := range before {
		if _, still := t.autoLinks.silentSince[router]; !still {
			t.autoLinks.doubt(claimant{silentRouter, router}, anyAddress)
		}
	}
}

// learnAutoLink records an announcement or a withdrawal by an interior router. A withdrawal only puts the claim in doubt,
// because it may just mean that the router is unreachable.
func (t *Table) learnAutoLink(text, router string, has bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if by := (claimant{interiorRouter, router}); has {
		t.setClaim(by, text, true)
	} else {
		t.autoLinks.doubt(by, text)
	}
}

// SetSilentUplink records that the interior router of this edge router does not announce auto-links, so that any address may
// have one. It is called after ResetBeyond.
func (t *Table) SetSilentUplink() { t.LearnBeyond(autoLinkKey(anyAddress), true) }

// An autoLinkWatcher announces auto-links to the router at the other end of an edge connection.
type autoLinkWatcher struct {
	tenant string // the tenant's prefix, which is removed from the addresses that the router gets
	notify func(key string, has bool)
}

func (w *autoLinkWatcher) tell(text string, has bool) {
	if short, ours := strings.CutPrefix(text, w.tenant); ours || text == anyAddress {
		w.notify(autoLinkKey(short), has)
	}
}

// WatchAutoLinks calls notify with the keys of auto-links to announce over an edge connection: at once for the known
// auto-links, and then for each change until cancel is called. Notify runs under the table's lock. The other router passes
// the keys to LearnBeyond or EdgeAutoLinks.Learn.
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

// tellsOverEdge reports whether an address with these claims is announced over edge connections. An edge router does not
// send back the claims that it has learned from its uplink.
func (t *Table) tellsOverEdge(n claimCount) bool { return n.near > 0 || (n.all > 0 && !t.Self.Edge) }

// publishAutoLink notifies other interior routers, the watchers and AutoLinkChanged, as far as a change of the claims for an
// address affects them.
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

// EdgeConnected records a new connection of an edge router whose addresses have the prefix tenant, and returns its
// EdgeAutoLinks. Qpid Dispatch announces no auto-links, so with it any address of the tenant may have one.
func (t *Table) EdgeConnected(id, tenant string, dispatch bool) *EdgeAutoLinks {
	e := &EdgeAutoLinks{t, claimant{edgeRouter, tenant + id}, tenant}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.autoLinks.connect(e.by, 1)
	if dispatch {
		t.setClaim(e.by, tenant, true)
	}
	return e
}

// Learn records a key from the edge router's WatchAutoLinks. It ignores an address from which the edge router may not
// receive. If a claim exceeds the size limits, the edge router claims its whole tenant instead, like Qpid Dispatch.
func (e *EdgeAutoLinks) Learn(key string, has bool, mayReceive func(text string) bool) {
	text, is := parseAutoLinkKey(key)
	if !is || standsForMany(text) || (has && !mayReceive(text)) {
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

// Close records that the edge connection has ended. If it was the edge router's last, its claims are put in doubt.
func (e *EdgeAutoLinks) Close() {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	e.table.autoLinks.connect(e.by, -1)
}
