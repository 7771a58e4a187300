package config

import "testing"

func TestWhichAddressesKeepDeadLetters(t *testing.T) {
	for name, c := range map[string]struct {
		a    Address
		want bool
	}{
		"work queue":             {Address{Distribution: Balanced, WorkQueue: true}, true},
		"closest":                {Address{Distribution: Closest, WorkQueue: true}, true},
		"single active consumer": {Address{Distribution: Balanced, SingleActive: true}, true},
		"waypoint":               {Address{Distribution: Balanced, EgressPhase: 1}, true},
		"plain":                  {Address{Distribution: Balanced}, false},
		"multicast waypoint":     {Address{Distribution: Multicast, EgressPhase: 1}, false},
	} {
		if c.a.keepsDeadLetters() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}

func TestWhichListenersApplyThePolicy(t *testing.T) {
	for name, c := range map[string]struct {
		l    Listener
		want bool
	}{
		"AMQP":                   {Listener{}, true},
		"inter-router":           {Listener{Role: RoleInterRouter}, false},
		"WebSocket":              {Listener{HTTP: true, WebSockets: true}, true},
		"metrics behind a login": {Listener{HTTP: true, Metrics: true, AuthenticatePeer: true}, true},
		"open metrics":           {Listener{HTTP: true, Metrics: true}, false},
		"files behind a login":   {Listener{HTTP: true, AuthenticatePeer: true}, false},
	} {
		if c.l.appliesPolicy() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}

func TestWhichFilesAreOnlyForAMesh(t *testing.T) {
	shared, forSite := section{name: "address"}, section{name: "address", attrs: []attr{{name: siteAttribute}}}
	for name, c := range map[string]struct {
		sections []section
		want     bool
	}{
		"addresses":            {[]section{shared}, false},
		"a user":               {[]section{{name: userSection}, shared}, true},
		"a section for a site": {[]section{forSite, shared}, true},
		"also a listener":      {[]section{forSite, {name: "listener"}}, false},
	} {
		if onlyForMesh(c.sections) != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}
