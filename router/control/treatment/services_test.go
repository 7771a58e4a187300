package treatment

import (
	"testing"
	"time"

	"sluice/router/wire/qd"
)

// Settings for users' addresses do not apply to the services that edge routers use.
func TestAddresses_EdgeServices(t *testing.T) {
	defaults := FromConfig(load(t, "router {\n}\n"))
	for _, text := range []string{
		"router {\ndefaultDistribution: unavailable\n}\n",
		"address {\npattern: \"#\"\ndistribution: multicast\n}\n",
		"address {\npattern: \"#\"\nwaypoint: yes\n}\n",
	} {
		r := FromConfig(load(t, text))
		for _, service := range []string{qd.Lookup, qd.Tracking, qd.Heartbeat} {
			if got, want := r.Of(mobile(service)), defaults.Of(mobile(service)); got != want {
				t.Errorf("%s with %q: got %+v, want %+v", service, text, got, want)
			}
		}
	}
}

func TestAddresses_StallTimeout(t *testing.T) {
	r := FromConfig(load(t, "address {\nprefix: short\nstallTimeoutSeconds: 3\n}\naddress {\nprefix: never\nstallTimeoutSeconds: 0\n}\naddress {\nprefix: unset\n}\n"))
	for name, want := range map[string]time.Duration{"short": 3 * time.Second, "never": 0, "unset": 20 * time.Second, "other": 20 * time.Second} {
		if got := time.Duration(r.Of(mobile(name)).StallTimeout); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
