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
	rotating  bool
}

// listExchange is how long a site that is cut off may take to hear that a rotation has ended (mesh-ca.md). Until then
// it presents a certificate that the others refuse.
const listExchange = time.Minute

// administerSites runs a command of "sluice mesh", whichever routers run and are connected.
func (m *mixed) administerSites() {
	s := &m.sites
	if s.rng == nil {
		return
	}
	ca, found := m.siteWithCA()
	if !found {
		return // it is on its way
	}
	var err error
	switch n := s.rng.IntN(50); {
	case n < 10:
		m.unlocked(func() { m.publish(ca) })
		m.logf("version %d of the mesh's configuration is published", s.version)
	case n < 13 && !s.rotating:
		m.unlocked(func() { _, err = ca.StartRotation(m.Context()) })
		m.logf("a rotation starts: %v", err)
		s.rotating = err == nil
	case n < 13:
		var left enroll.Rotation
		m.unlocked(func() { left, err = ca.FinishRotation(m.Context(), false) }) // it refuses if a site is behind
		m.logf("the rotation ends: %v; not confirmed by %v", err, left.Sites)
		s.rotating = err != nil
		if err == nil && (len(left.Sites) > 0 || m.repair != nil) {
			m.prolongOutages(listExchange)
		}
	case n == 13:
		to := pick(s.rng, m.routers).ID
		m.unlocked(func() { _, err = ca.Move(m.Context(), to) }) // it refuses an edge site, or one that is offline
		m.logf("the CA moves to %s: %v", to, err)
	}
}

// siteWithCA returns the directory of the site that holds the CA, and has the last document.
func (m *mixed) siteWithCA() (ca enroll.Dir, found bool) {
	for _, r := range m.routers {
		dir := m.mesh.Dir(r.ID)
		_, stored, err := dir.Publishable()
		if err == nil && (m.sites.version == 0 || stored.Newest() != nil && stored.Newest().Version == m.sites.version) {
			return dir, true
		}
	}
	return "", false
}

func pushedPrefix(n int) string { return "pushed" + strconv.Itoa(n) }

// publish replaces a rule that concerns none of the addresses in use.
func (m *mixed) publish(ca enroll.Dir) {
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
	version, err := ca.Publish(enroll.Draft{Base: s.version, Content: next.Encode()})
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
	if _, found := m.siteWithCA(); !found {
		m.violation("all sites agree", "no site holds the CA")
	}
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
