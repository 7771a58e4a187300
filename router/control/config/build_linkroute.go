package config

import (
	"fmt"
	"strings"

	"sluice/router/address"
	"sluice/router/address/reserved"
)

// LinkRoute is a linkRoute entity.
type LinkRoute struct {
	Pos               Position
	Name              string          // as given; empty if not
	Prefix, Pattern   string          `attr:",address"` // one of them is empty
	Match             address.Pattern `attr:"-"`
	Direction         string          // in or out
	ContainerID       string          // of the containers that it leads to; may be empty
	Connection        string          // name of the listener or connector that they are connected by; may be empty
	AddExternalPrefix string
	DelExternalPrefix string
}

// Text is the pattern as it was given, or that of the prefix.
func (l *LinkRoute) Text() string {
	if l.Pattern != "" {
		return l.Pattern
	}
	return strings.TrimRight(l.Prefix, "./") + "/" + address.AnyTokens
}

// Key identifies a link route in changes: its name, or else what it says.
func (l *LinkRoute) Key() string {
	if l.Name != "" {
		return l.Name
	}
	to := ""
	if l.ContainerID+l.Connection != "" {
		to = " to " + l.ContainerID + l.Connection
	}
	return l.Match.String() + " " + l.Direction + to
}

func (b *builder) addLinkRoute(e *entity) {
	l := decode(e, LinkRoute{Pos: e.pos})
	match, ok := b.matchOf(e, "linkRoute")
	if !ok {
		return
	}
	l.Match = match
	if l.ContainerID != "" && l.Connection != "" {
		b.mistake(e.posOf("connection"), "both containerId and connection are given; use one of them")
		return
	}
	b.warnReserved(&l)
	b.config.LinkRoutes = append(b.config.LinkRoutes, l)
}

// warnReserved warns of a route that names one of the routers' own addresses.
func (b *builder) warnReserved(l *LinkRoute) {
	for _, text := range []string{l.Prefix + l.Pattern, l.Text(), strings.TrimSuffix(l.Pattern, address.AnyTokens)} {
		if !reserved.Routable(address.Parse(text, address.Identity{})) {
			b.warn(l.Pos, "link routes do not apply to %s, which is reserved for the router; to reach a broker's node of that name, route another prefix and set delExternalPrefix",
				quoted(l.Prefix+l.Pattern))
			return
		}
	}
}

// checkSharedTokens warns of routes that put the tokens of several clients on one connection.
// Routes are those with direction in; shared names the endpoints whose connections carry the tokens of all clients.
func (b *builder) checkSharedTokens(routes *address.Tree[*LinkRoute], shared map[string]bool) {
	best, _ := routes.Match(address.CBS)
	for i := range b.config.LinkRoutes {
		l := &b.config.LinkRoutes[i]
		tokens := strings.Contains(l.Text(), address.CBS) || best != nil && l.Match == best.Match && l.AddExternalPrefix == ""
		if l.Direction != "in" || l.Connection+l.ContainerID == "" || !tokens {
			continue
		}
		// A container-id can turn up on any connection.
		if shared[l.Connection] || l.Connection == "" && len(shared) > 0 {
			b.warn(l.Pos, "all clients share the rights of every token sent to $cbs, because they share a connection to the broker; use a connector with connectionPerClient: yes")
		}
	}
}

// RefusesTokens reports whether the connector keeps clients from sending tokens to its broker's $cbs. A token gives its rights
// to a connection, and so to all clients that share it.
func (c *Connector) RefusesTokens() bool {
	return c.Role == RoleRouteContainer && !c.ConnectionPerClient && !c.SharedTokens
}

// checkRefusedTokens reports each connector that would refuse the links of a route for $cbs.
func (b *builder) checkRefusedTokens() {
	routes := map[string]*LinkRoute{} // by connection
	for i := range b.config.LinkRoutes {
		if l := &b.config.LinkRoutes[i]; l.Direction == "in" && l.Connection != "" && strings.Contains(l.Text(), address.CBS) {
			routes[l.Connection] = l
		}
	}
	for i := range b.config.Connectors {
		c := &b.config.Connectors[i]
		if l := routes[c.Name]; l != nil && c.RefusesTokens() {
			b.refuseUnsafe(Problem{
				Pos: c.Pos,
				Text: fmt.Sprintf("the linkRoute %s leads to this connector, where all clients would share the rights of every token sent to $cbs; "+
					"set connectionPerClient: yes, or connectionPerClient: no if this is intended", refer(c.Pos, l.Pos)),
				Repair: &Repair{Pos: c.Pos, Add: "connectionPerClient: no", Why: "all clients share the rights of every token sent to $cbs"},
			}, l.Pos)
		}
	}
}

// matchOf returns the pattern that an entity gives with its prefix or its pattern.
func (b *builder) matchOf(e *entity, section string) (address.Pattern, bool) {
	name, parse := "prefix", address.ParsePrefix
	if e.text("pattern") != "" {
		name, parse = "pattern", address.ParsePattern
	}
	switch {
	case e.text("prefix") != "" && e.text("pattern") != "":
		b.mistake(e.posOf("pattern"), "both prefix and pattern are given; use one of them")
		return address.Pattern{}, false
	case e.text(name) == "":
		if g := e.given[name]; g == nil || !g.bad {
			b.mistake(e.posOf(name), "%s has neither the attribute prefix nor pattern; add one of them", section)
		}
		return address.Pattern{}, false
	}
	match, err := parse(e.text(name))
	if err != nil {
		b.mistake(e.posOf(name), "%s", emptyWord(name, e.text(name)))
		return address.Pattern{}, false
	}
	// A final /# is how a prefix is shown.
	text := strings.TrimSuffix(strings.Trim(e.text(name), "./"), "/"+address.AnyTokens)
	if _, rest, _ := strings.Cut(text, "://"); strings.Contains(rest, "/") {
		b.mistake(e.posOf(name), "%s %s is a URL, of which only the path counts as the address; write that path, or separate the words with dots",
			name, quoted(e.text(name)))
		return address.Pattern{}, false
	}
	return match, true
}

// emptyWord says what is wrong with a prefix or a pattern that has an empty word.
func emptyWord(attribute, text string) string {
	if strings.Trim(text, "./") == "" {
		return fmt.Sprintf("%s must have a word, but is %s", attribute, quoted(text))
	}
	return fmt.Sprintf("%s must have only one . or / between words, but is %s", attribute, quoted(text))
}
