package edges

import (
	"strings"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/forward/precedence"
	"sluice/router/peer/admission"
	"sluice/router/wire"
)

// An edge router keeps the later jobs of its clients waiting itself, so it is told the claims (package precedence) for all queues that it
// may send to.

// claims is the state of that exchange with one edge router. It is guarded by the connection's lock.
type claims struct {
	register *precedence.Register
	told     map[string]precedence.Claim // by the key of the address; only claims that have groups
	unwatch  func()
}

// beginClaims starts the exchange.
func (t *tracking) beginClaims(register *precedence.Register) {
	t.claims = &claims{register: register, told: make(map[string]precedence.Claim)}
	t.claims.unwatch = register.Watch(t.noteClaim)
}

// noteClaim has the edge router told of the claims for the address with this key.
func (t *tracking) noteClaim(key string) { t.note(wire.KeyCandidate+key, true) }

// close ends the exchange. c may be nil.
func (c *claims) close() {
	if c != nil {
		c.unwatch()
	}
}

// isClaim reports whether a key that tracking has noted stands for the current claims of an address.
func isClaim(key string) bool { return strings.HasPrefix(key, wire.KeyCandidate) }

// sendClaim tells the edge router the sum of the claims for an address, if it has changed. It returns false if the link has no room.
func (t *tracking) sendClaim(noted string) (sent bool) {
	key := strings.TrimPrefix(noted, wire.KeyCandidate)
	var sum precedence.Claim
	atEdge, informed := t.queueAtEdge(key)
	if informed {
		sum = t.claims.register.Sum(key)
	}
	if sum == t.claims.told[key] {
		return true
	}
	if !t.emit(sum.Key(atEdge), true) {
		return false
	}
	delete(t.claims.told, key)
	if sum.Groups != 0 {
		t.claims.told[key] = sum
	}
	return true
}

// queueAtEdge returns the key by which the edge router knows a queue or subscription, and whether it may send jobs there.
func (t *tracking) queueAtEdge(key string) (atEdge string, informed bool) {
	x := t.subscriptions
	if s, hidden := subscription.ParseKey(key); hidden {
		name, inTenant := x.Outward(s)
		return hiddenKey(name), inTenant && !s.IsUpstream() && x.Role(&s) != admission.Uninformed
	}
	name, _ := address.ParseKey(key)
	return t.keyAtEdge(key), strings.HasPrefix(name.Text, t.tenant) && x.MaySendTo(name.Text)
}
