package router

import (
	"errors"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/tlsprofile"
)

func TestEntitiesThatManagementCreatesAndDeletes(t *testing.T) {
	c := load(t, "router {\n id: A\n}\nlistener {\n name: l\n host: 127.0.0.1\n port: 0\n}\n")
	r := startWith(t, c)
	check := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}

	check("create a profile", r.CreateSSLProfile(config.SSLProfile{Spec: tlsprofile.Spec{Name: "p"}}), nil)
	if p, found := r.SSLProfile("p"); !found || p.Name != "p" {
		t.Errorf("the new profile is %+v, %v", p, found)
	}
	check("delete the profile", r.DeleteSSLProfile("p"), nil)
	check("delete the profile again", r.DeleteSSLProfile("p"), management.ErrNotFound)

	if _, found := r.ConnectorWhere(func(*config.Connector) bool { return true }); found {
		t.Error("a router without connectors finds one")
	}
	named := func(l *config.Listener) bool { return l.Name == "l" }
	listener, found := r.ListenerWhere(named)
	if !found {
		t.Fatal("the listener is not found")
	}
	for field, change := range map[string]func(*config.Listener){
		"name":     func(l *config.Listener) { l.Name = "other" },
		"host":     func(l *config.Listener) { l.Host = "other" },
		"port":     func(l *config.Listener) { l.Port = "other" },
		"protocol": func(l *config.Listener) { l.HTTP = true },
	} {
		other := listener
		change(&other)
		check("delete a listener with another "+field, r.DeleteListener(other), management.ErrNotFound)
	}
	check("delete the listener", r.DeleteListener(listener), nil)
	if _, found := r.ListenerWhere(named); found {
		t.Error("the deleted listener is found")
	}
}
