package management

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management/trace"
	"sluice/router/control/measure"
	"sluice/router/control/policy"
	"sluice/router/control/store"
	"sluice/router/control/tlsprofile"
	"sluice/router/forward/traffic"
)

// A fake is a Router that is only what a test says.
type fake struct {
	forgotten string
	*policy.Book
	self        config.Router
	connections map[uint64]Connection
	links       map[uint64]Link
	addresses   map[string]Address
	nodes       []Node
	listeners   []config.Listener
	connectors  []config.Connector
	profiles    []config.SSLProfile
	proxies     []config.ProxyProfile
	services    []config.AuthService
	providers   []Provider
	configured  map[uint64]config.Address
	linkRoutes  []LinkRoute
	next        uint64
	autoLinks   []AutoLink
	exchanges   []Exchange
	bindings    []Binding
	closed      []uint64
	refuse      error // what CreateListener and DeleteSSLProfile answer
	logs        *logging.Logs
	lists       int // lists of all listeners, connectors or profiles that were made
	looked      int // rows of links and addresses that were looked at
}

func newFake(t testing.TB) *fake {
	pattern := func(text string) address.Pattern {
		p, err := address.ParsePrefix(text)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	mc := config.DefaultAddress()
	mc.Name, mc.Prefix, mc.Distribution, mc.Match = "mc", "multicast", config.Multicast, pattern("multicast")
	f := &fake{
		self: config.Router{ID: "A", Mode: config.Interior, Metadata: "test router", WorkerThreads: 4},
		connections: map[uint64]Connection{5: {
			ID: 5, Host: "127.0.0.1:36690", Container: "B", Role: config.RoleInterRouter, In: true, Active: true, Opened: true, Authenticated: true,
			User: "anonymous", SASL: "ANONYMOUS", Started: time.Now().Add(-25500 * time.Millisecond), LastDelivery: time.Now().Add(-1500 * time.Millisecond),
			Properties: encoding.Map{{Key: "product", Value: "qpid-dispatch-router"}, {Key: "qd.conn-id", Value: int32(2)}, {Key: "list", Value: []any{}}},
		}},
		links: map[uint64]Link{10: {
			ID: 10, Connection: 5, Name: "qdlink.q", Type: "endpoint", In: true, Counted: true, Capacity: 250, Priority: -1, Credit: 250, Deliveries: 3,
		}},
		addresses: map[string]Address{
			"M0$management": {Key: "M0$management", Distribution: "closest", Priority: -1, InProcess: 1, Gate: "open"},
			"Lqdhello":      {Key: "Lqdhello", Distribution: "multicast", Priority: -1, InProcess: 1, Gate: "open"},
		},
		nodes: []Node{
			{ID: "A", Self: true, Instance: 1796011658, Neighbors: []string{"B"}, ValidOrigins: []string{}, Link: -1, Changed: time.Unix(1796011666, 0)},
			{ID: "B", Cost: 3, Link: 0, Index: 1, ValidOrigins: []string{}},
		},
		listeners:  []config.Listener{{Name: "amqp-in", Host: "127.0.0.1", Port: "22010", Role: config.RoleNormal}, {Name: "web", Host: "127.0.0.1", Port: "22011", HTTP: true}},
		connectors: []config.Connector{{Name: "brk", Host: "127.0.0.1", Port: "22090", Role: config.RoleRouteContainer, SASLUsername: "fred", SASLPassword: "secret"}},
		configured: map[uint64]config.Address{1: mc},
		next:       1,
		logs:       logging.Discard(),
	}
	f.loadPolicy(t, config.Default("h"))
	t.Cleanup(f.logs.Close)
	return f
}

func (f *fake) AutoLinks() []AutoLink { return f.autoLinks }
func (f *fake) Create(section string, entity any) (uint64, error) {
	switch e := entity.(type) {
	case config.AutoLink:
		f.autoLinks = append(f.autoLinks, AutoLink{AutoLink: e, ID: uint64(len(f.autoLinks) + 1), Oper: "inactive"})
		return uint64(len(f.autoLinks)), nil
	case config.Exchange:
		f.exchanges = append(f.exchanges, Exchange{Exchange: e, ID: uint64(len(f.exchanges) + 1)})
		return uint64(len(f.exchanges)), nil
	case config.Binding:
		f.bindings = append(f.bindings, Binding{Binding: e, ID: uint64(len(f.bindings) + 1)})
		return uint64(len(f.bindings)), nil
	}
	return 0, fmt.Errorf("cannot create a %s from a %T", section, entity)
}

// indexes holds an entity's value for each index of package store. An empty value is not indexed.
type indexes struct {
	id                 uint64
	name, key, address string
}

// search returns the first entity that has a value in the index by.
func search[T any](list []T, by, value string, of func(*T) indexes) (any, bool) {
	for i := range list {
		x := of(&list[i])
		if value != "" && value == map[string]string{"id": identityOf(x.id), "name": x.name, "key": x.key, "address": x.address}[by] {
			return list[i], true
		}
	}
	return nil, false
}

func (f *fake) Find(section, by, value string) (any, bool) {
	switch section {
	case "listener":
		return search(f.listeners, by, value, func(l *config.Listener) indexes { return indexes{name: l.Name, key: l.Key()} })
	case "connector":
		if c, ok := search(f.connectors, by, value, func(c *config.Connector) indexes { return indexes{name: c.Name, key: c.Key()} }); ok {
			return connecting(c.(config.Connector)), true
		}
		return nil, false
	case "proxyProfile":
		return search(f.proxies, by, value, func(p *config.ProxyProfile) indexes { return indexes{key: p.Name} })
	case "vhost":
		return search(f.Vhosts(), by, value, func(v *config.Vhost) indexes { return indexes{key: v.Hostname} })
	case "autoLink":
		return search(f.autoLinks, by, value, func(l *AutoLink) indexes { return indexes{id: l.ID, name: l.Name} })
	case "exchange":
		return search(f.exchanges, by, value, func(x *Exchange) indexes { return indexes{id: x.ID, name: x.Name, address: x.Address} })
	case "linkRoute":
		configured := slices.DeleteFunc(slices.Clone(f.linkRoutes), func(l LinkRoute) bool { return l.Client != 0 })
		return search(configured, by, value, func(l *LinkRoute) indexes { return indexes{id: l.ID, name: l.Name} })
	}
	panic("the fake has no index for " + section)
}

// A fake has nothing to report and no files. See the type reporting for one that has.

func (f *fake) Memory() *buffers.Pool                                { return nil }
func (f *fake) Confined() bool                                       { return false }
func (f *fake) Refusals() []measure.Refusal                          { return nil }
func (f *fake) LoadedCertificates() []tlsprofile.Loaded              { return nil }
func (f *fake) StoppedRouters() []measure.StoppedRouter              { return nil }
func (f *fake) UnreachableRouters() []string                         { return nil }
func (f *fake) LoginsJSON() ([]byte, error)                          { return []byte("[]"), nil }
func (f *fake) Trace(*trace.Query, *trace.Arrival, *trace.Step, int) {}
func (f *fake) ReloadFiles(bool) *ReloadResult                       { return nil }
func (f *fake) SectionDigests() map[string]string                    { return nil }
func (f *fake) PendingAddresses([]string) (_, _ []string, err error) { return nil, nil, nil }
func (f *fake) StopAddresses([]string) ([]int64, bool, error)        { return nil, false, nil }
func (f *fake) CountJobs([]string) int64                             { return 0 }
func (f *fake) SwitchAddresses([]string) error                       { return nil }
func (f *fake) ResumeAddresses([]string) error                       { return nil }

// loadPolicy replaces the fake's policy and vhosts with those of c.
func (f *fake) loadPolicy(t testing.TB, c *config.Config) {
	t.Helper()
	s := store.New()
	f.Book = policy.NewBook(s)
	if _, err := s.Load(c, s.Policy, s.Vhosts); err != nil {
		t.Fatal(err)
	}
}

func connecting(c config.Connector) Connector {
	return Connector{Connector: c, Status: "CONNECTING", Message: "refused", FailoverURLs: []string{"amqp://127.0.0.1:22090"}}
}

func (f *fake) Exchanges() []Exchange       { return f.exchanges }
func (f *fake) Bindings() []Binding         { f.lists++; return f.bindings }
func (f *fake) DeleteExchange(uint64) error { return ErrNotFound }
func (f *fake) DeleteBinding(uint64) error  { return ErrNotFound }
func (f *fake) Binding(id uint64) (b Binding, ok bool) {
	if ok = id > 0 && id <= uint64(len(f.bindings)); ok {
		b = f.bindings[id-1]
	}
	return b, ok
}
func (f *fake) BindingNamed(name string) (id uint64, ok bool) {
	i := slices.IndexFunc(f.bindings, func(b Binding) bool { return name != "" && b.Name == name })
	return uint64(i + 1), i >= 0
}
func (f *fake) Bound(config.Binding) bool { return false }
func (f *fake) DeleteAutoLink(id uint64) error {
	n := len(f.autoLinks)
	if f.autoLinks = slices.DeleteFunc(f.autoLinks, func(l AutoLink) bool { return l.ID == id }); len(f.autoLinks) == n {
		return ErrNotFound
	}
	return nil
}
func (f *fake) Self() config.Router { return f.self }
func (f *fake) Changes() []string   { return nil }

func (f *fake) Overview() measure.Snapshot {
	return measure.Snapshot{Version: "1", Started: time.Now(), Totals: &measure.Totals{
		Addresses: 99, Links: 99, Connections: len(f.connections), Outcomes: measure.Outcomes{Accepted: 6},
	}}
}

func keysOf[K interface{ ~uint64 | ~string }, V any](m map[K]V) []K {
	var list []K
	for k := range m {
		list = append(list, k)
	}
	slices.Sort(list)
	return list
}

func (f *fake) Connections() []uint64 { return keysOf(f.connections) }
func (f *fake) Connection(id uint64) (Connection, bool) {
	c, ok := f.connections[id]
	return c, ok
}
func (f *fake) CloseConnection(id uint64) error {
	c, ok := f.connections[id]
	if !ok {
		return badRequest("there is no connection %d", id)
	}
	if c.Role == config.RoleInterRouter {
		return ErrForbidden
	}
	c.Closing = true
	f.connections[id] = c
	f.closed = append(f.closed, id)
	return nil
}
func (f *fake) TraceConnection(id uint64, on bool) error {
	c, ok := f.connections[id]
	if !ok {
		return badRequest("there is no connection %d", id)
	}
	c.Traced = on
	f.connections[id] = c
	return nil
}
func (f *fake) LogsChanged()  {}
func (f *fake) Pools() []Pool { return []Pool{{256, 8, 3}, {262144, 2, 0}} }
func (f *fake) Problems() []measure.Problem {
	if f.forgotten != "" {
		return nil
	}
	return []measure.Problem{{
		Kind: measure.LostRouter, Type: "router.node", Entity: "router.node/B", Name: "B", Key: "B", Since: time.Unix(1_800_000_000, 0),
		Text: "router B is lost", Advice: "Restart it on its machine, or take it off the list", Command: "sluice manage forget B",
	}}
}
func (f *fake) Unsubscribe(string) error  { return nil }
func (f *fake) Forget(router string) bool { f.forgotten = router; return true }
func (f *fake) Link(id uint64) (Link, bool) {
	f.looked++
	l, ok := f.links[id]
	return l, ok
}
func (f *fake) DetachLink(id uint64) error { delete(f.links, id); return nil }
func (f *fake) Address(key string) (Address, bool) {
	f.looked++
	a, ok := f.addresses[key]
	return a, ok
}
func (f *fake) Nodes() []Node { return f.nodes }
func (f *fake) Listeners() []config.Listener {
	f.lists++
	return f.listeners
}
func (f *fake) ListenerWhere(match func(*config.Listener) bool) (config.Listener, bool) {
	for i := range f.listeners {
		if match(&f.listeners[i]) {
			return f.listeners[i], true
		}
	}
	return config.Listener{}, false
}
func (f *fake) CreateListener(l config.Listener) error {
	if f.refuse == nil {
		f.listeners = append(f.listeners, l)
	}
	return f.refuse
}
func (f *fake) DeleteListener(l config.Listener) error {
	f.listeners = slices.DeleteFunc(f.listeners, func(o config.Listener) bool { return o.Name == l.Name && o.Address() == l.Address() })
	return nil
}
func (f *fake) ConnectorWhere(match func(*config.Connector) bool) (Connector, bool) {
	for i, c := range f.connectors {
		if match(&f.connectors[i]) {
			return connecting(c), true
		}
	}
	return Connector{}, false
}
func (f *fake) Connectors() (list []Connector) {
	f.lists++
	for _, c := range f.connectors {
		list = append(list, connecting(c))
	}
	return list
}
func (f *fake) CreateConnector(c config.Connector) error {
	f.connectors = append(f.connectors, c)
	return nil
}
func (f *fake) DeleteConnector(c config.Connector) error {
	f.connectors = slices.DeleteFunc(f.connectors, func(o config.Connector) bool { return o.Name == c.Name })
	return nil
}
func (f *fake) ProxyProfiles() []config.ProxyProfile { return f.proxies }
func (f *fake) CreateProxyProfile(p config.ProxyProfile) error {
	f.proxies = append(f.proxies, p)
	return nil
}
func (f *fake) DeleteProxyProfile(name string) error {
	f.proxies = slices.DeleteFunc(f.proxies, func(p config.ProxyProfile) bool { return p.Name == name })
	return nil
}

func (f *fake) AuthServices() []config.AuthService { return f.services }
func (f *fake) AuthService(name string) (config.AuthService, bool) {
	i := slices.IndexFunc(f.services, func(s config.AuthService) bool { return s.Name == name })
	if i < 0 {
		return config.AuthService{}, false
	}
	return f.services[i], true
}
func (f *fake) CreateAuthService(s config.AuthService) error {
	f.services = append(f.services, s)
	return nil
}
func (f *fake) DeleteAuthService(name string) error {
	f.services = slices.DeleteFunc(f.services, func(s config.AuthService) bool { return s.Name == name })
	return nil
}
func (f *fake) Providers() []Provider            { return f.providers }
func (f *fake) SSLProfiles() []config.SSLProfile { f.lists++; return f.profiles }
func (f *fake) SSLProfile(name string) (config.SSLProfile, bool) {
	for _, p := range f.profiles {
		if p.Name == name {
			return p, true
		}
	}
	return config.SSLProfile{}, false
}
func (f *fake) CreateSSLProfile(p config.SSLProfile) error {
	f.profiles = append(f.profiles, p)
	return nil
}
func (f *fake) DeleteSSLProfile(name string) error {
	if f.refuse == nil {
		f.profiles = slices.DeleteFunc(f.profiles, func(p config.SSLProfile) bool { return p.Name == name })
	}
	return f.refuse
}
func (f *fake) ConfigAddresses() []uint64 { return keysOf(f.configured) }
func (f *fake) ConfigAddress(id uint64) (config.Address, bool) {
	a, ok := f.configured[id]
	return a, ok
}
func (f *fake) ConfigAddressNamed(name string) (uint64, bool) {
	for id, a := range f.configured {
		if a.Name == name {
			return id, true
		}
	}
	return 0, false
}
func (f *fake) CreateAddress(a config.Address) (uint64, error) {
	for _, o := range f.configured {
		if o.Match == a.Match {
			return 0, badRequest("Already exists")
		}
	}
	f.next++
	f.configured[f.next] = a
	return f.next, nil
}
func (f *fake) DeleteAddress(id uint64) error { delete(f.configured, id); return nil }
func (f *fake) Logs() *logging.Logs           { return f.logs }

// m makes a map of names and values.
func m(kv ...any) encoding.Map {
	out := encoding.Map{}
	for i := 0; i < len(kv); i += 2 {
		out = append(out, encoding.MapEntry{Key: kv[i], Value: kv[i+1]})
	}
	return out
}

// properties makes application properties of "name=value, name=value".
func properties(text string) encoding.Map {
	out := encoding.Map{}
	for _, item := range strings.Split(text, ", ") {
		k, v, _ := strings.Cut(item, "=")
		out = append(out, encoding.MapEntry{Key: k, Value: strings.ReplaceAll(v, "...", "org.apache.qpid.dispatch.")})
	}
	return out
}

// message encodes a request.
func message(t testing.TB, ap encoding.Map, body any) []byte {
	t.Helper()
	b, err := (&messaging.Message{
		Properties: &messaging.Properties{ReplyTo: "amqp:/_topo/0/A/temp.1", CorrelationID: uint64(7)}, ApplicationProperties: ap, Body: body,
	}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// ask has a desk answer a request.
func ask(t testing.TB, d *Desk, ap encoding.Map, body any) (status int32, text string, answer any) {
	t.Helper()
	q, err := decode(message(t, ap, body))
	if err != nil {
		t.Fatal(err)
	}
	got, err := messaging.DecodeMessage(d.answer(q).message(q))
	if err != nil {
		t.Fatal(err)
	}
	if p := got.Properties; p.To != "amqp:/_topo/0/A/temp.1" || p.CorrelationID != uint64(7) || p.MessageID != nil {
		t.Errorf("the reply's properties are %+v", p)
	}
	if got.Header == nil || got.Header.Durable {
		t.Errorf("the reply's header is %+v", got.Header)
	}
	for _, e := range got.ApplicationProperties {
		switch e.Key {
		case "statusCode":
			status = e.Value.(int32)
		case "statusDescription":
			text = e.Value.(string)
		case "warnings":
		default:
			t.Errorf("the reply's application properties are %v", got.ApplicationProperties)
		}
	}
	return status, text, got.Body
}

// show writes a value with the types of its integers, as examples have them.
func show(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		return fmt.Sprintf("%q", strings.ReplaceAll(v, "org.apache.qpid.dispatch.", "..."))
	case int32:
		return fmt.Sprintf("int(%d)", v)
	case int64:
		return fmt.Sprintf("long(%d)", v)
	case uint32:
		return fmt.Sprintf("uint(%d)", v)
	case uint64:
		return fmt.Sprintf("ulong(%d)", v)
	case []any:
		var parts []string
		for _, e := range v {
			parts = append(parts, show(e))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case encoding.Map:
		var parts []string
		for _, e := range v {
			parts = append(parts, fmt.Sprintf("%v:%s", strings.ReplaceAll(fmt.Sprint(e.Key), "org.apache.qpid.dispatch.", "..."), show(e.Value)))
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	return fmt.Sprint(v)
}

// loggedOnce returns logs with one line in them.
func loggedOnce(t testing.TB) *logging.Logs {
	l := logging.New(logging.Options{Stderr: io.Discard, Stdout: io.Discard})
	t.Cleanup(l.Close)
	log := l.Logger(logging.Agent)
	log.Info().Int("n", 1).Msg("something")
	return l
}

func (f *fake) LinkRoutes() []LinkRoute { return f.linkRoutes }

func (f *fake) CreateLinkRoute(l config.LinkRoute) (uint64, error) {
	f.next++
	f.linkRoutes = append(f.linkRoutes, LinkRoute{LinkRoute: l, ID: f.next})
	return f.next, nil
}

func (f *fake) DeleteLinkRoute(id uint64) error {
	i := slices.IndexFunc(f.linkRoutes, func(l LinkRoute) bool { return l.ID == id })
	if i < 0 {
		return ErrNotFound
	}
	f.linkRoutes = slices.Delete(f.linkRoutes, i, i+1)
	return nil
}

func (f *fake) CreateClientRoute(replyTo string, l config.LinkRoute) (uint64, error) {
	id, err := f.CreateLinkRoute(l)
	f.linkRoutes[len(f.linkRoutes)-1].Client = 5
	return id, err
}

func (f *fake) ClientOf(string) uint64 { return 5 }

func (f *fake) FindTraffic(NameFilter) (rows []traffic.Address, total links.BalanceCounts) {
	return nil, total
}

func (f *fake) FindAddresses(filter NameFilter) []string {
	return slices.DeleteFunc(keysOf(f.addresses), func(key string) bool { return !filter.Passes(key) })
}

func (f *fake) FindLinks(r LinkRange) (ids []uint64, more bool) {
	ids = slices.DeleteFunc(keysOf(f.links), func(id uint64) bool {
		l := f.links[id]
		return id <= r.After || (r.Match != nil && !r.Match(LinkNames{l.Name, l.Key, l.Container}))
	})
	if r.Count > 0 && len(ids) >= r.Count {
		return ids[:r.Count], true
	}
	return ids, false
}

func filterTraffic(rows []traffic.Address, f NameFilter) []traffic.Address {
	return slices.DeleteFunc(slices.Clone(rows), func(a traffic.Address) bool { return !f.Passes(a.Name) })
}

func (f *fake) FindSubscriptions(func(*measure.Subscription) bool) []measure.Subscription { return nil }
