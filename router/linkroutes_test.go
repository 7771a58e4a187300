package router

import (
	"slices"
	"strings"
	"testing"

	"sluice/amqp/driver"
	"sluice/router/control/live"
)

// Link routes come, change and go with a reload. What management has made stays, and is known as
// made by it.
func TestReloadOfLinkRoutes(t *testing.T) {
	base := "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\n"
	orders := "linkRoute {\nname: orders\nprefix: orders\ndirection: in\ncontainerId: BROKER\n}\n"
	r := start(t, base)
	reload := func(text string, want ...string) {
		t.Helper()
		o, err := r.Reload(load(t, base+text))
		if err != nil || o.Restart != nil || !slices.Equal(o.Applied, want) {
			t.Errorf("%+q, %v; want %q", o, err, want)
		}
	}
	made := load(t, base+"linkRoute {\nprefix: extra\ndirection: out\n}\n")
	if _, err := r.CreateLinkRoute(made.LinkRoutes[0]); err != nil {
		t.Fatal(err)
	}
	if got := r.Changes(); !slices.Equal(got, []string{"+ linkRoute extra/# out"}) {
		t.Errorf("management has changed %q", got)
	}
	reload(strings.ReplaceAll(orders, "BROKER", "a"), "linkRoute \"orders\" added")
	reload(strings.ReplaceAll(orders, "BROKER", "b"), "linkRoute \"orders\" replaced")
	if l := r.LinkRoutes(); len(l) != 2 || l[1].ContainerID != "b" {
		t.Errorf("%+v", l)
	}
	reload("", "linkRoute \"orders\" removed")
	if l := r.LinkRoutes(); len(l) != 1 || l[0].Prefix != "extra" {
		t.Errorf("%+v", l)
	}
}

// A client asks for a route, and its connection ends before the route is there. Nothing is left
// of it.
func TestRouteToAClientThatHasGone(t *testing.T) {
	r := start(t, "listener {\nhost: 127.0.0.1\nport: 0\n}\n")
	route := load(t, "linkRoute {\nprefix: mine\ndirection: in\n}\n").LinkRoutes[0]
	if _, err := r.server.AddClientRoute(route, &live.Connection{Driver: new(driver.Driver)}); err == nil {
		t.Error("the route is there")
	}
	if l := r.LinkRoutes(); len(l) != 0 {
		t.Errorf("%+v is left", l)
	}
}
