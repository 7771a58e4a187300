package config

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"sluice/router/address"
)

// checkTogether checks what concerns several entities.
func (b *builder) checkTogether() {
	b.checkPolicy()
	b.checkProfiles()
	b.checkProxyEncryption()
	b.checkSites()
	b.checkReferences()
	b.checkRoles()
	b.checkConnectAddresses()
	b.checkOwnDoors(b.checkListenAddresses())
	b.checkGeneratedID()
	b.checkSpool()
	b.checkRoutes()
	b.checkAutoLinks()
	b.checkBindings()
	b.checkDeadLetters()
	b.checkNestedSections()
	b.checkDeclaredTopics()
	if len(b.config.Listeners) == 0 && len(b.config.Connectors) == 0 && len(b.mistakes) == 0 {
		b.warn(b.config.Router.Pos, "there is neither a listener nor a connector, so nobody can connect")
	}
}

// checkListenAddresses reports listeners that cannot both bind, and returns the bindings of the others.
func (b *builder) checkListenAddresses() map[hostPort][]binding {
	byHost, byPort := map[hostPort][]binding{}, map[int][]binding{}
	for i := range b.config.Listeners {
		own := bindingOf(&b.config.Listeners[i])
		rivals := byPort[own.port]
		if !own.all {
			rivals = own.candidates(byHost)
		}
		if j := slices.IndexFunc(rivals, own.conflicts); j >= 0 {
			b.mistake(own.pos, "listener %s conflicts with listener %s %s; use another port", own.address, rivals[j].address, refer(own.pos, rivals[j].pos))
		} else if own.port != 0 {
			byHost[own.hostPort], byPort[own.port] = append(byHost[own.hostPort], own), append(byPort[own.port], own)
		}
	}
	return byHost
}

type hostPort struct {
	host string // in lower case; empty for all addresses
	port int    // 0: any that is free, or not known
}

// A binding is what a listener takes of the host's ports.
type binding struct {
	hostPort
	pos      Position
	address  string
	all      bool    // all addresses of the families
	families [2]bool // IPv4, IPv6
}

func bindingOf(l *Listener) binding {
	own := binding{pos: l.Pos, address: l.Address(), hostPort: hostPort{host: strings.ToLower(l.Host)}}
	own.port, _ = net.LookupPort("tcp", dialPort(l.Port))
	if l.Host == "localhost" && l.Family != "IPv6" {
		own.host = "127.0.0.1" // which net.Listen prefers
	}
	ip, err := netip.ParseAddr(own.host)
	if own.all = own.host == "" || err == nil && ip.IsUnspecified(); own.all {
		own.host = ""
	}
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

// candidates returns the bindings on the port of b that are for its host or for all.
func (b binding) candidates(byHost map[hostPort][]binding) []binding {
	return slices.Concat(byHost[b.hostPort], byHost[hostPort{port: b.port}])
}

func (b binding) conflicts(c binding) bool {
	return b.hostPort == c.hostPort && b.families == c.families || b.takes(c) || c.takes(b)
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
	for _, c := range b.config.Connectors {
		if c.Name != "" {
			continue
		}
		key := strings.ToLower(net.JoinHostPort(c.Host, dialPort(c.Port)))
		if first, twice := b.claim("connector.address", key, c.Pos); twice {
			b.mistake(c.Pos, "this connector and the one %[2]s both go to %[1]s; set a name in each of them to tell them apart", c.Address(), refer(c.Pos, first))
		}
	}
}

// checkOwnDoors warns of connectors that lead to a listener of the same router:
// routers are in files of their own.
func (b *builder) checkOwnDoors(listeners map[hostPort][]binding) {
	for i := range b.config.Connectors {
		c := &b.config.Connectors[i]
		if !IsLoopback(c.Host) {
			continue
		}
		to := bindingOf(&Listener{Host: c.Host, Port: c.Port, Family: c.Family})
		for _, own := range to.candidates(listeners) {
			if own.host != to.host && !own.takes(to) {
				continue
			}
			b.warn(c.Pos, "the router would connect to itself: %s is its own listener %s; correct host or port. If you mean two routers, write a file for each",
				c.Address(), refer(c.Pos, own.pos))
			break
		}
	}
}

// checkGeneratedID warns of an interior router without an id.
func (b *builder) checkGeneratedID() {
	if b.config.GeneratedID && b.config.Router.Mode == Interior {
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
	shared, any := make(map[string]bool), false
	endpoint := func(name string, role Role, sharesTokens bool) {
		roles[name], any = role, any || role == RoleRouteContainer
		if role == RoleRouteContainer && sharesTokens {
			shared[name] = true
		}
	}
	for _, l := range b.config.Listeners {
		endpoint(l.Name, l.Role, true)
	}
	for _, c := range b.config.Connectors {
		endpoint(c.Name, c.Role, c.SharedTokens)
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
	b.checkSharedTokens(&send, shared)
	b.checkRefusedTokens()
	for i := range b.config.AutoLinks {
		l := &b.config.AutoLinks[i]
		check(l.Pos, "autoLink", l.Connection, l.ContainerID)
		routes, use := &send, "send to"
		if l.In {
			routes, use = &receive, "receive from"
		}
		if r, ok := routes.Match(address.Parse(l.Address, address.Identity{}).Text); ok && l.Subscription() == "" {
			b.warn(l.Pos, "clients that %s %s do not use this autoLink, because the %s of the linkRoute %s also matches; change the address here, or the linkRoute", use, quoted(l.Address), spelling(r.Prefix, r.Pattern), refer(l.Pos, r.Pos))
		}
	}
}
