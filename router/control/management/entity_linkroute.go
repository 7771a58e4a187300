package management

import (
	"cmp"
	"slices"
	"strings"
)

func (d *Desk) linkRouteKind() *kind {
	all := func() []LinkRoute { return d.routesOf(0) }
	k := storedKind(d, "linkRoute", all, func(l *LinkRoute) (uint64, string) { return l.ID, l.Name }, linkRouteValues)
	k.create, k.remove = d.createLinkRoute, d.deleteLinkRoute
	return k
}

// bothGiven refuses a linkRoute or an autoLink that names its containers in two ways.
const bothGiven = "Both connection and containerId cannot be specified. Specify only one"

// connectionRouteKind is that of routes which clients and edge routers have asked for. Each sees
// its own. Others see where they lead in the address table.
func (d *Desk) connectionRouteKind() *kind {
	all := func() []LinkRoute { return d.routesOf(cmp.Or(d.router.ClientOf(d.asker), nobody)) }
	k := listedKind("router.connection.linkRoute", all, func(l *LinkRoute) string { return identityOf(l.ID) }, connectionRouteValues)
	k.create, k.remove = d.createConnectionRoute, d.deleteLinkRoute
	return k
}

// nobody is the number of no connection.
const nobody = ^uint64(0)

func (d *Desk) routesOf(client uint64) []LinkRoute {
	return slices.DeleteFunc(d.router.LinkRoutes(), func(l LinkRoute) bool { return l.Client != client })
}

func (d *Desk) deleteLinkRoute(identity string) error {
	return d.router.DeleteLinkRoute(numberOf(identity))
}

func connectionRouteValues(l *LinkRoute) map[string]any {
	return configured("linkRoute", &l.LinkRoute, map[string]any{"name": orNil(l.Name), "containerId": l.Container})
}

// createConnectionRoute makes a route to whoever has sent the request.
func (d *Desk) createConnectionRoute(name string, a attributes) (string, error) {
	pattern, _ := a["pattern"].(string)
	if _, has := a["direction"]; !has || strings.Trim(pattern, "./") == "" {
		return "", badRequest("'pattern' and 'direction' are required")
	}
	c, err := d.load("linkRoute", a)
	if err != nil {
		return "", err
	}
	id, err := d.router.CreateClientRoute(d.asker, c.LinkRoutes[0])
	return identityOf(id), err
}

func linkRouteValues(l *LinkRoute) map[string]any {
	status := "inactive"
	if l.Active {
		status = "active"
	}
	return configured("linkRoute", &l.LinkRoute, map[string]any{
		"name": nameOr(l.Name, "linkRoute", l.ID), "dir": l.Direction, "operStatus": status, "via": orNil(l.Via),
		"prefix": orNil(strings.Trim(l.Prefix, "./")), "pattern": orNil(strings.Trim(l.Pattern, "./")),
	})
}

// createLinkRoute makes a linkRoute entity. What the agent of Qpid Dispatch checks comes
// first, in its words.
func (d *Desk) createLinkRoute(name string, a attributes) (string, error) {
	if _, taken := d.byName["router.config.linkRoute"].named(name); taken {
		return "", badRequest("Name conflicts with an existing entity")
	}
	for _, m := range d.body {
		key, _ := text(m.Key)
		if _, is := text(m.Value); !is && m.Value != nil && (key == "prefix" || key == "pattern") {
			return "", badRequest("'%s' must be a string", key)
		}
	}
	prefix, hasPrefix := a["prefix"].(string)
	pattern, hasPattern := a["pattern"].(string)
	_, hasDirection := a["direction"]
	switch {
	case hasPrefix && hasPattern:
		return "", badRequest("Cannot specify both a 'prefix' and a 'pattern' attribute")
	case !hasPrefix && !hasPattern:
		return "", badRequest("Either a 'prefix' or 'pattern' attribute must be provided")
	case strings.Trim(prefix+pattern, "./") == "":
		return "", badRequest("Invalid value for 'prefix' or 'pattern': it has only separators")
	case a["connection"] != nil && a["containerId"] != nil:
		return "", badRequest(bothGiven)
	case !hasDirection:
		return "", badRequest("Missing value for 'direction'")
	}
	c, err := d.load("linkRoute", a)
	if err != nil {
		return "", err
	}
	id, err := d.router.CreateLinkRoute(c.LinkRoutes[0])
	return identityOf(id), err
}
