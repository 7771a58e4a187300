package config

import (
	"net"
	"net/netip"
	"strings"

	"sluice/router/address"
)

// checkTogether checks what concerns several entities.
func (b *builder) checkTogether() {
	b.checkPolicy()
	b.checkProfiles()
	b.checkPlugins()
	b.checkProviders()
	b.checkRoles()
	b.checkIdle()
	b.checkListenAddresses()
	b.checkConnectAddresses()
	b.checkOwnDoors()
	b.checkGeneratedID()
	b.checkRoutes()
	b.checkSharedTokens()
	b.checkPhases()
	b.checkBindings()
	if len(b.config.Listeners) == 0 && len(b.config.Connectors) == 0 && len(b.mistakes) == 0 {
		b.warn(b.config.Router.Pos, "there is neither a listener nor a connector, so nobody can connect")
	}
}

// checkListenAddresses reports listeners that cannot both bind.
func (b *builder) checkListenAddresses() {
	var seen []binding
	for i := range b.config.Listeners {
		l := &b.config.Listeners[i]
		own := bindingOf(l)
		if own.port == 0 {
			continue
		}
		for _, first := range seen {
			same := own.port == first.port && strings.EqualFold(own.host, first.host) && own.families == first.families
			if same || own.takes(first) || first.takes(own) {
				b.mistake(l.Pos, "listener %s conflicts with listener %s %s; use another port", l.Address(), first.address, refer(l.Pos, first.pos))
				break
			}
		}
		seen = append(seen, own)
	}
}

// A binding is what a listener takes of the host's ports.
type binding struct {
	pos      Position
	address  string
	host     string
	all      bool    // all addresses of the families
	families [2]bool // IPv4, IPv6
	port     int     // 0: any that is free, or not known
}

func bindingOf(l *Listener) binding {
	own := binding{pos: l.Pos, address: l.Address(), host: l.Host}
	own.port, _ = net.LookupPort("tcp", dialPort(l.Port))
	if l.Host == "localhost" && l.Family != "IPv6" {
		own.host = "127.0.0.1" // which net.Listen prefers
	}
	ip, err := netip.ParseAddr(own.host)
	own.all = own.host == "" || err == nil && ip.IsUnspecified()
	switch {
	case err == nil:
		own.families = [2]bool{ip.Is4(), ip.Is6()}
	case l.Family != "":
		own.families = [2]bool{l.Family == "IPv4", l.Family == "IPv6"}
	default: // all of them, or a name: it may have either
		own.families = [2]bool{true, true}
	}
	return own
}

// takes reports whether b, which is for all addresses, takes that of c.
func (b binding) takes(c binding) bool {
	if !b.all || b.port != c.port {
		return false
	}
	// A name that may have either takes one of them.
	for i, is := range c.families {
		if is && !b.families[i] && !c.all {
			return false
		}
	}
	return b.families[0] && c.families[0] || b.families[1] && c.families[1]
}

// checkConnectAddresses reports connectors that cannot be told apart. Several
// connections to one place are fine if the connectors have names.
func (b *builder) checkConnectAddresses() {
	seen := map[string]Position{}
	for _, c := range b.config.Connectors {
		if c.Name != "" {
			continue
		}
		key := strings.ToLower(net.JoinHostPort(c.Host, dialPort(c.Port)))
		if first, twice := seen[key]; twice {
			b.mistake(c.Pos, "this connector and the one %[2]s both go to %[1]s; set a name in each of them to tell them apart", c.Address(), refer(c.Pos, first))
			continue
		}
		seen[key] = c.Pos
	}
}

// checkOwnDoors warns of connectors that lead to a listener of the same router:
// routers are in files of their own.
func (b *builder) checkOwnDoors() {
	for i := range b.config.Connectors {
		c := &b.config.Connectors[i]
		if !loopback(c.Host) {
			continue
		}
		to := bindingOf(&Listener{Host: c.Host, Port: c.Port, Family: c.Family})
		for j := range b.config.Listeners {
			l := &b.config.Listeners[j]
			own := bindingOf(l)
			if own.port != to.port || own.port == 0 || !strings.EqualFold(own.host, to.host) && !own.takes(to) {
				continue
			}
			b.warn(c.Pos, "the router would connect to itself: %s is its own listener %s; correct host or port. If you mean two routers, write a file for each",
				c.Address(), refer(c.Pos, l.Pos))
			break
		}
	}
}

// checkGeneratedID warns of an interior router without an id.
func (b *builder) checkGeneratedID() {
	if b.generated && b.config.Router.Mode == Interior {
		b.warn(b.config.Router.Pos, "the router has no id, so other routers take it for a new router after each start; set id in the router section")
	}
}

// checkRoutes warns of link routes and auto-links to containers that cannot connect, and of
// auto-links that clients do not get to because of a link route.
func (b *builder) checkRoutes() {
	if len(b.config.Listeners)+len(b.config.Connectors) == 0 {
		return
	}
	roles := make(map[string]Role) // by name
	any := false
	for i := range b.config.Listeners {
		l := &b.config.Listeners[i]
		roles[l.Name], any = l.Role, any || l.Role == RoleRouteContainer
	}
	for i := range b.config.Connectors {
		c := &b.config.Connectors[i]
		roles[c.Name], any = c.Role, any || c.Role == RoleRouteContainer
	}
	check := func(pos Position, what, connection, containerID string) {
		role, known := roles[connection]
		switch {
		case connection != "" && !known:
			b.warn(pos, "there is no listener or connector %s, so this %s has no effect; correct the attribute connection", quoted(connection), what)
		case connection != "" && role != RoleRouteContainer:
			b.warn(pos, "the listener or connector %s must have role: route-container for this %s, but has role: %s", quoted(connection), what, role)
		case containerID != "" && !any:
			b.warn(pos, "no listener or connector has role: route-container, so container %s of this %s cannot connect", quoted(containerID), what)
		}
	}
	var receive, send address.Tree[*LinkRoute] // clients that do
	for i := range b.config.LinkRoutes {
		l := &b.config.LinkRoutes[i]
		check(l.Pos, "linkRoute", l.Connection, l.ContainerID)
		if l.Direction == "in" {
			send.Insert(l.Match, l)
		} else {
			receive.Insert(l.Match, l)
		}
	}
	for i := range b.config.AutoLinks {
		l := &b.config.AutoLinks[i]
		check(l.Pos, "autoLink", l.Connection, l.ContainerID)
		routes, use := &send, "send to"
		if l.In {
			routes, use = &receive, "receive from"
		}
		if r, ok := routes.Match(address.Parse(l.Address, address.Identity{}).Text); ok {
			b.warn(l.Pos, "clients that %s %s do not use this autoLink, because the %s of the linkRoute %s also matches; change the address here, or the linkRoute", use, quoted(l.Address), r.spelling(), refer(l.Pos, r.Pos))
		}
	}
}
