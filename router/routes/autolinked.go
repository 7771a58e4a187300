package routes

import (
	"net/url"
	"strings"
	"sync"

	"sluice/router/address"
)

// An address with an out auto-link is a queue even without a section, so JMS publishers have to wait for its broker,
// at every router. The router with the auto-link says so by announcing the inbound route
//
//	$autolink-ADDRESS/ROUTER
//
// which no client uses. It spreads like any other: through older routers too, and up and down edge connections.
const autoLinkPrefix = "$autolink-"

// maxAutoLinked is the number of addresses beyond which those are forgotten that are no longer announced.
const maxAutoLinked = 100_000

// autoLinked are those addresses. Like a route for $coordinator, one of another router is remembered, since a router
// that is down cannot be told from an auto-link that was deleted. It is changed under Table.mu, and read without.
type autoLinked struct {
	own       sync.Map // of addresses
	heard     sync.Map
	count     int                 // of heard
	withdrawn map[string]struct{} // among heard
}

// AutoLinked reports whether an out auto-link at any router makes a queue of an address. It takes no lock.
func (t *Table) AutoLinked(text string) bool {
	_, own := t.autoLinked.own.Load(text)
	_, heard := t.autoLinked.heard.Load(text)
	return own || heard
}

// SetAutoLinked notes that such an address has got its first out auto-link at this router, or has lost the last.
func (t *Table) SetAutoLinked(text string, has bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if has {
		t.autoLinked.own.Store(text, nil)
	} else {
		t.autoLinked.own.Delete(text)
	}
	t.autoLinkChanged(text)
	pattern := t.autoLinkPattern(text)
	if t.Announce != nil {
		t.Announce(Key(In, pattern), has)
	}
	for w := range t.watchers {
		w.notify(keyInbound+pattern, has)
	}
}

func (t *Table) autoLinkPattern(text string) string {
	return autoLinkPrefix + asToken(text) + "/" + asToken(t.Self.ID) + "/" + address.AnyTokens
}

// asToken escapes separators and wildcards.
func asToken(text string) string { return strings.ReplaceAll(url.QueryEscape(text), ".", "%2E") }

// autoLinkedBy returns the address that a pattern stands for; false for that of an ordinary route.
func autoLinkedBy(p address.Pattern) (string, bool) {
	rest, is := strings.CutPrefix(p.String(), autoLinkPrefix)
	token, _, _ := strings.Cut(rest, "/")
	text, err := url.QueryUnescape(token)
	return text, is && err == nil
}

// hearAutoLink takes the pattern of an inbound route that has come or gone. It ignores ordinary ones.
func (t *Table) hearAutoLink(p address.Pattern, has bool) {
	l := &t.autoLinked
	text, is := autoLinkedBy(p)
	if !is {
		return
	}
	if _, known := l.heard.LoadOrStore(text, nil); !known {
		l.count++
		t.autoLinkChanged(text)
	}
	if l.withdrawn == nil {
		l.withdrawn = make(map[string]struct{})
	}
	if delete(l.withdrawn, text); !has {
		l.withdrawn[text] = struct{}{}
	}
	for old := range l.withdrawn {
		if l.count <= maxAutoLinked {
			break
		}
		l.heard.Delete(old)
		delete(l.withdrawn, old)
		l.count--
		t.autoLinkChanged(old)
	}
}

func (t *Table) autoLinkChanged(text string) {
	if t.AutoLinkChanged != nil {
		t.AutoLinkChanged(text)
	}
}
