package validate

import (
	"testing"

	"sluice/router/control/config"
)

func TestOneLimitShowsThatLimitsWereNotForgotten(t *testing.T) {
	for i, l := range []config.Limits{{LinkCapacity: 1}, {LinkBytes: 1}, {OutgoingHigh: 1}, {}} {
		l.StripAnnotations = config.StripBoth
		if err := checkLimits(config.RoleNormal, &l); (err != nil) != (i == 3) {
			t.Errorf("%+v: got %v", l, err)
		}
	}
}

func TestGroupWithItsOwnConnectionLimits(t *testing.T) {
	for limit, valid := range map[int]bool{1: true, 0: false, -1: false} {
		g := config.Group{Name: "g", MaxSenders: 1, PerUser: limit, PerHost: limit, RemoteHosts: []string{"*"}}
		if err := checkGroup(&config.Vhost{MaxConnections: 1}, &g); (err == nil) != valid {
			t.Errorf("limit %d: got %v", limit, err)
		}
	}
}
