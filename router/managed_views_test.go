package router

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/management"
)

func TestTranscriptManagedViews(t *testing.T) {
	const sections = `
listener: [{host: 127.0.0.1, port: 5672}, {host: 127.0.0.1, port: 5673}]
proxyProfile: [{name: p, host: proxy, port: 3128}]
autoLink: [{name: l, address: q, direction: in, containerId: nowhere}]
exchange: [{name: x, address: first}, {name: y, address: second, alternateAddress: first}]
binding: [{name: xy, exchangeName: x, nextHopAddress: second, bindingKey: a}, {name: yq, exchangeName: y, nextHopAddress: q, bindingKey: a}]
`
	playScene(t, func(s *scene) {
		s.run(sections)
		m := managed{State: s.state, Router: s.Router}
		view, found := m.Find("autoLink", "name", "l")
		_, foundOther := m.Find("autoLink", "name", "other")
		s.note("auto-link: %v %v: %s", found, foundOther, view.(management.AutoLink).LastError)
		s.note("%d exchanges, proxy %s", len(m.store.Exchanges.All()), m.ProxyProfiles()[0].Address())

		p := s.client("c", "5672")
		p.receiveFrom("q", 0)
		p.receiveFrom("r", 0)
		s.reload(sections + `router: {stuckDeliverySeconds: 7, defaultDistribution: multicast}
log: [{module: SERVER, enable: debug+}]`)
		self := m.Self()
		s.note("router: %v %v", self.StuckDelivery, self.DefaultDistribution)
		for _, names := range [][]string{{"q"}, {"r"}} {
			s.note("pending of %v: %s", names, fmt.Sprint(m.PendingAddresses(names)))
		}

		listener := s.Listeners()[1]
		s.note("listener deleted: %v; again: %v", s.DeleteListener(listener), s.DeleteListener(listener))
		s.note("changes: %v", s.Changes())
		s.note("digests: %q", slices.Sorted(maps.Keys(m.SectionDigests())))

		s.note("RELOAD without files: %v", m.ReloadFiles(true))
		s.OnReloadRequest(func(bool) (Reloaded, config.Problems, error) {
			s.ReloadFailed(errors.New("a secret line"))
			return Reloaded{Applied: []string{"a"}, Failed: []string{"f"}, Restart: []string{"r"}, Differs: []string{"d"}}, nil, nil
		})
		for _, fileAccess := range []bool{true, false} {
			result := m.ReloadFiles(fileAccess)
			s.note("RELOAD with fileAccess=%v: %+v; quoted in a problem: %v", fileAccess, *result, strings.Contains(fmt.Sprint(s.state.Problems()), "a secret line"))
		}
	})
}

// An embedded router has a pool of its own, and looks at it more often the less is free.
func TestMemoryIsPolledByWhatIsFree(t *testing.T) {
	var process, m memory
	process.init(false)
	m.init(true)
	if process.embedded() || !m.embedded() {
		t.Fatalf("embedded: %v and %v", process.embedded(), m.embedded())
	}
	for _, c := range []struct {
		limit int64
		pause time.Duration
	}{{0, time.Second}, {8 << 20, 20 * time.Millisecond}, {1 << 30, 312500 * time.Microsecond}, {8 << 30, time.Second}} {
		m.setLimit(c.limit)
		if got := m.pause(); got != c.pause || m.limit.Load() != c.limit {
			t.Errorf("with the limit %d: pause %v and limit %d, want the pause %v", c.limit, got, m.limit.Load(), c.pause)
		}
	}
}
