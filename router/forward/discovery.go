package forward

import (
	"sync/atomic"
	"time"

	"sluice/amqp/transport"
)

// An edge router learns whether an address has receivers elsewhere a round trip after its first sender
// has attached. The senders of a multicast address get no credit until then, or their first messages
// would reach only the receivers of this router.

// discoveryTimeout ends that wait if the interior router does not answer.
const discoveryTimeout = int64(2 * time.Second)

type discovery struct {
	known    bool         // the interior router has answered for the present link
	deadline atomic.Int64 // of the wait; 0 while senders do not wait
}

// discover begins the wait, for the first sender.
func (m *multicast) discover() {
	if beyond := m.a.hooks.Beyond; beyond != nil && beyond.MeshCredit() && !m.discovery.known {
		m.discovery.deadline.Store(now(nil) + discoveryTimeout)
	}
}

func (m *multicast) discovering() bool { return m != nil && m.discovery.deadline.Load() != 0 }

func (m *multicast) endDiscovery(by *transport.Conn) {
	if m.discovery.deadline.Swap(0) != 0 {
		m.a.senders.set(m.a.Gate(), by)
	}
}

// SetDiscovered tells an edge router's address whether it knows of the receivers beyond its uplink.
func (a *Address) SetDiscovered(known bool, by *transport.Conn) {
	if m := a.multicast; m != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		if m.discovery.known = known; known {
			m.endDiscovery(by)
		}
	}
}
