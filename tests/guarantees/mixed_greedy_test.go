package guarantees

import (
	"fmt"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
)

// greedyLimit is how many addresses each interior router may announce in a run with a greedy client.
const greedyLimit = 2048

// startGreedyClient has one client ask for more addresses than its router may announce. The other clients must not notice.
func (m *mixed) startGreedyClient() {
	if !m.greedy || m.mesh == nil {
		return
	}
	const totalAddresses = 0 // as package quota numbers it
	for _, r := range m.routers {
		if !isEdge(r.ID) {
			r.Inside().Shared.Quota.SetLimit(totalAddresses, greedyLimit)
		}
	}
	router := pick(m.random("greedy"), m.routers)
	m.logf("a greedy client attaches %d receivers at %s", greedyLimit, router.ID)
	c := m.dial("greedy", site{router: router}, config.RoleNormal)
	c.accept = func(*link) {} // so that its refusals are not logged
	s := c.begin(0, false, sessionWindow)
	for i := range uint32(greedyLimit) {
		s.attach(amqptest.Receiving(fmt.Sprint("greedy", i), i, fmt.Sprint("greedy.", i)))
	}
}
