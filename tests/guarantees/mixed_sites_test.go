package guarantees

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/forward"
)

// sites is the part of a run in which the routers are sites of "sluice mesh", with mutual TLS between them.
type sites struct {
	rng       *rand.Rand // nil if they are not
	published int        // documents
	version   int64
}

// administerSites changes the mesh's configuration, whichever routers run and are connected.
func (m *mixed) administerSites() {
	if s := &m.sites; s.rng != nil && s.rng.IntN(5) == 0 {
		m.unlocked(m.publish)
		m.logf("version %d of the mesh's configuration is published", s.version)
	}
}

func pushedPrefix(n int) string { return "pushed" + strconv.Itoa(n) }

// publish replaces a rule that concerns none of the addresses in use.
func (m *mixed) publish() {
	s := &m.sites
	s.published++
	file := filepath.Join(m.TempDir(), "mesh.conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, "address {\nprefix: %s\ndistribution: multicast\n}\n", pushedPrefix(s.published)), 0o600); err != nil {
		m.Error(err)
	}
	next, _, problems := config.LoadMesh(file, nil)
	if next == nil {
		m.Error(problems)
		return
	}
	version, err := m.mesh.Dir("A").Publish(enroll.Draft{Base: s.version, Content: next.Encode()})
	if s.version = version; err != nil {
		m.Error(err)
	}
}

// checkSites wants the last document in force at every router, and no earlier one.
func (m *mixed) checkSites() {
	if m.sites.published == 0 {
		return
	}
	m.sleep(5 * time.Second)
	for _, r := range m.live {
		shared := r.Inside().Shared
		for n := 1; n <= m.sites.published; n++ {
			a := shared.Table.Preview(address.Parse(pushedPrefix(n), shared.Identity), true)
			if inForce := a.Distribution == forward.Multicast; inForce != (n == m.sites.published) {
				m.violation("all sites agree", "router %s: rule %d of %d is in force: %t", r.ID, n, m.sites.published, inForce)
			}
		}
	}
}
