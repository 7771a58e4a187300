package management

import (
	"cmp"
	"fmt"
	"strings"

	"sluice/router/control/config"
)

func (d *Desk) listenerKind() *kind {
	return endpoints[config.Listener, config.Listener]{
		section: "listener", all: d.router.Listeners, where: d.router.ListenerWhere, create: d.router.CreateListener, remove: d.router.DeleteListener,
		loaded: func(c *config.Config) config.Listener { return c.Listeners[0] },
		key:    func(l *config.Listener) (host, port, name string) { return l.Host, l.Port, l.Name },
		config: func(l *config.Listener) *config.Listener { return l },
		status: func(l *config.Listener) map[string]any {
			return map[string]any{
				"fixedLimits": orNil(l.Fixed.String()), "maxFrameSizeOmitted": l.ChoosesFrameSize(), "authenticatePeerOmitted": l.HidesNames(),
				"maxFrameSize": config.AMQPValue(int64(l.FrameSize(d.router.Memory().Promises()))),
			}
		},
	}.kind(d)
}

func (d *Desk) connectorKind() *kind {
	return endpoints[config.Connector, Connector]{
		section: "connector", all: d.router.Connectors, where: d.router.ConnectorWhere, create: d.router.CreateConnector, remove: d.router.DeleteConnector,
		loaded: func(c *config.Config) config.Connector { return c.Connectors[0] },
		key:    func(c *config.Connector) (host, port, name string) { return c.Host, c.Port, c.Name },
		config: func(c *Connector) *config.Connector { return &c.Connector },
		status: func(c *Connector) map[string]any {
			return map[string]any{
				"fixedLimits": orNil(c.Fixed.String()), "failoverUrls": orNil(strings.Join(c.FailoverURLs, ", ")),
				"connectionStatus": orNil(c.Status), "connectionMsg": orNil(c.Message), "remoteContainer": orNil(c.RemoteContainer),
				"connectionPerClientOmitted": !c.ConnectionPerClient && !c.SharedTokens,
			}
		},
	}.kind(d)
}

// endpoints are the listeners or the connectors. C is the configuration of one, and T adds its status.
type endpoints[C, T any] struct {
	section        string
	router         Entities
	all            func() []T
	where          func(match func(*C) bool) (T, bool)
	create, remove func(C) error
	loaded         func(*config.Config) C
	key            func(*C) (host, port, name string)
	config         func(*T) *C
	status         func(*T) map[string]any
}

// An endpoint is a listener or connector with its identity.
type endpoint[T any] struct {
	identity string
	entity   *T
}

func (s endpoints[C, T]) identity(c *C) string {
	host, port, name := s.key(c)
	return endpointIdentity(s.section, host, port, name)
}

func endpointIdentity(kind, host, port, name string) string {
	if name == "" {
		return config.Unnamed(kind, host, port)
	}
	return config.Unnamed(kind, host, port) + ":" + name
}

// endpointKey returns the store's key for a name or an identity: the name, or else the address.
func endpointKey(kind, text string) string {
	rest, isIdentity := strings.CutPrefix(text, kind+"/")
	if !isIdentity {
		return text
	}
	separator := ":"
	if strings.HasPrefix(rest, "[") {
		rest, separator = rest[1:], "]:"
	}
	var l config.Listener
	l.Host, rest, _ = strings.Cut(rest, separator)
	l.Port, l.Name, _ = strings.Cut(rest, ":")
	return l.Key()
}

// list returns all endpoints. An identity that occurs again gets a number.
func (s endpoints[C, T]) list() (list []endpoint[T]) {
	seen := map[string]int{}
	for _, e := range s.all() {
		id := s.identity(s.config(&e))
		if seen[id]++; seen[id] > 1 {
			id = fmt.Sprintf("%s:%d", id, seen[id])
		}
		list = append(list, endpoint[T]{id, &e})
	}
	return list
}

// first returns the first endpoint that matches, whose identity therefore has no number.
func (s endpoints[C, T]) first(nameOrIdentity string, match func(host, port, name string) bool) (endpoint[T], bool) {
	v, found := s.router.Find(s.section, "key", endpointKey(s.section, nameOrIdentity))
	indexed, _ := v.(T)
	if !found {
		_, found = s.router.Find(s.section, "name", nameOrIdentity)
	}
	if c := s.config(&indexed); !found || v != nil && match(s.key(c)) {
		return endpoint[T]{s.identity(c), &indexed}, found
	}
	e, ok := s.where(func(c *C) bool { return match(s.key(c)) })
	return endpoint[T]{s.identity(s.config(&e)), &e}, ok
}

func (s endpoints[C, T]) find(id string) (endpoint[T], bool) {
	if e, ok := s.first(id, func(host, port, name string) bool { return identified(s.section, host, port, name, id) }); ok {
		return e, true
	}
	for _, e := range s.list() {
		if e.identity == id {
			return e, true
		}
	}
	return endpoint[T]{}, false
}

func (s endpoints[C, T]) values(e *endpoint[T]) map[string]any {
	v := configured(s.section, s.config(e.entity), s.status(e.entity))
	if v["name"] == nil {
		v["name"] = s.identity(s.config(e.entity))
	}
	return v
}

func (s endpoints[C, T]) kind(d *Desk) *kind {
	s.router = d.router
	k := listedKind(s.section, s.list, func(e *endpoint[T]) string { return e.identity }, s.values)
	lookUp(k, s.find, s.values)
	k.named = func(name string) (string, bool) {
		e, ok := s.first(name, func(host, port, n string) bool {
			return n == name && n != "" || n == "" && identified(s.section, host, port, "", name)
		})
		return e.identity, ok
	}
	k.create = func(name string, a attributes) (string, error) {
		if err := roleAllowed(d.router.Self(), s.section, a); err != nil {
			return "", err
		}
		loaded, err := d.load(s.section, a)
		if err != nil {
			return "", err
		}
		c := s.loaded(loaded)
		id := s.identity(&c)
		if other, taken := s.first(cmp.Or(name, id), func(host, port, n string) bool {
			return n == name && n != "" || identified(s.section, host, port, n, id)
		}); taken {
			return "", duplicate(s.section, cmp.Or(name, id), other.identity)
		}
		return id, s.create(c)
	}
	k.remove = func(identity string) error {
		e, ok := s.find(identity)
		if !ok {
			return ErrNotFound
		}
		return s.remove(*s.config(e.entity))
	}
	return k
}

// roleAllowed checks the role of a listener or connector against the mode of the
// router.
func roleAllowed(self config.Router, entity string, a attributes) error {
	role, _ := a["role"].(string)
	joins := role == string(config.RoleInterRouter) || role == string(config.RoleEdge)
	switch {
	case joins && self.Mode == config.Standalone:
		return badRequest("role='standalone' not allowed to connect to or accept connections from other routers. The mode of this router is standalone, so a %s cannot have role='%s'", entity, role)
	case role == string(config.RoleInterRouter) && self.Mode != config.Interior:
		return badRequest("role='inter-router' only allowed with router mode='interior'")
	case entity == "listener" && role == string(config.RoleEdge) && self.Mode != config.Interior:
		return badRequest("role='edge' only allowed with router mode='interior'")
	}
	return nil
}

// identified tells, without making it, whether an identity is that of the first
// listener or connector with these attributes. There may be thousands to look through.
func identified(kind, host, port, name, identity string) bool {
	before, behind, colon := "", "", ""
	if strings.Contains(host, ":") { // as config.Unnamed writes it
		before, behind = "[", "]"
	}
	if name != "" {
		colon = ":"
	}
	for _, part := range [...]string{kind, "/", before, host, behind, ":", port, colon, name} {
		rest, ok := strings.CutPrefix(identity, part)
		if !ok {
			return false
		}
		identity = rest
	}
	return identity == ""
}
