package policy

import (
	"sync"
	"testing"

	"sluice/router/control/config"
)

// The race detector checks this one.
func TestRefreshHostsWhileVhostsChange(t *testing.T) {
	r, err := NewRules(config.Policy{Enabled: true}, []config.Vhost{{Hostname: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() { r.replace(nil, &vhost{names: []string{"b"}}) })
	if err := r.RefreshHosts(t.Context()); err != nil {
		t.Error(err)
	}
	wg.Wait()
}
