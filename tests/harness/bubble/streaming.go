package bubble

import (
	"path"
	"slices"
	"sync"
	"testing"

	"sluice/router/control/config"
)

// streamingTests has the names of the running tests that have called StreamAll.
var streamingTests sync.Map

// StreamAll is for tests of streamed messages. The routers that the test and its subtests make from now on have wholeBytes: 0
// at every address whose entity gives no other value, and at all addresses without an entity.
func StreamAll(t testing.TB) {
	if _, known := streamingTests.LoadOrStore(t.Name(), true); !known {
		t.Cleanup(func() { streamingTests.Delete(t.Name()) })
	}
}

func (m *Mesh) streamsAll() bool {
	for name := m.T.Name(); name != "." && name != "/"; name = path.Dir(name) {
		if _, found := streamingTests.Load(name); found {
			return true
		}
	}
	return false
}

// applyStreamAll changes c if the test has called StreamAll.
func (m *Mesh) applyStreamAll(c *config.Config) {
	if !m.streamsAll() {
		return
	}
	rest := config.DefaultAddress()
	rest.Distribution = c.Router.DefaultDistribution
	rest.Pattern = "#"
	rest.Match = m.complete(rest).Match
	c.Addresses = slices.Clone(c.Addresses)
	if !slices.ContainsFunc(c.Addresses, func(a config.Address) bool { return a.Match == rest.Match }) {
		c.Addresses = append(c.Addresses, rest)
	}
	for i := range c.Addresses {
		c.Addresses[i].StreamAll = c.Addresses[i].WholeBytes == 0
	}
}
