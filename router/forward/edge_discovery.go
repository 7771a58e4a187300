package forward

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// An edge router learns whether an address has receivers elsewhere a round trip after its first sender
// has attached. Senders get no credit until then. Their first messages would miss remote multicast
// receivers, go to a fallback, or be dropped if the receivers of this router left.

// discoveryTimeout ends that wait if the interior router does not answer.
const discoveryTimeout = int64(2 * time.Second)

// discover begins the wait, for the first sender. Without MeshCredit, an interior router says nothing if there are
// no receivers. That makes the wait longer, so it is only for messages that would miss a receiver, or if the answer is required.
func (a lockedAddress) discover(required bool) {
	beyond := a.hooks.Beyond
	if beyond == nil || a.senders.discovered || knownName(a.Key) == address.Management {
		return
	}
	wouldMiss := a.multicasts() || a.Fallback || a.Release || a.resolves()
	if beyond.MeshCredit() || len(beyond.Ways()) > 0 && (wouldMiss || required) {
		a.discoverBy.Store(now(nil) + discoveryTimeout)
	}
}

func (a *Address) discovering() bool { return a.discoverBy.Load() != 0 }

func (a lockedAddress) endDiscovery(by *transport.Conn) {
	if a.discoverBy.Swap(0) != 0 {
		a.senders.tell(by)
	}
}

// CancelDiscovery ends the present wait, because no answer will come. A later first sender waits again.
func (a *Address) CancelDiscovery() {
	la := a.lock()
	defer la.mu.Unlock()
	la.endDiscovery(nil)
}

// SetDiscovered tells an edge router's address whether it knows of the receivers beyond its uplink.
func (a *Address) SetDiscovered(known bool, by *transport.Conn) {
	la := a.lock()
	defer la.mu.Unlock()
	la.dests.unlinking = false
	if la.senders.discovered = known; known {
		la.endDiscovery(by)
	}
}

// TryUnlink reports whether the address can do without s, its link to the interior router. If so, new senders and messages
// no longer rely on that link, and the caller must detach it and call SetDiscovered.
func (a *Address) TryUnlink(s *links.Sender) bool {
	la := a.lock()
	defer la.mu.Unlock()
	if la.senders.public > 0 || la.dests.passing.Load() > 0 || la.waitingMessages() > 0 || s.Load() > 0 {
		return false
	}
	la.senders.discovered, la.dests.unlinking = false, true
	return true
}
