package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"reflect"
	"syscall"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/control/policy"
	"sluice/router/control/store"
	"sluice/router/internal/shutdown"
	"sluice/router/listen"
	"sluice/router/peer/tap"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\ngot  %+v\nwant %+v", what, got, want)
	}
}

func TestFailoverList(t *testing.T) {
	host, port, scheme := amqp.Symbol("network-host"), amqp.Symbol("port"), amqp.Symbol("scheme")
	equal(t, "entries", failoverList([]string{"amqps://a:5671", "b", "[::1]"}), []any{
		encoding.Map{{Key: host, Value: "a"}, {Key: port, Value: "5671"}, {Key: scheme, Value: "amqps"}},
		encoding.Map{{Key: host, Value: "b"}, {Key: port, Value: "5672"}},
		encoding.Map{{Key: host, Value: "::1"}, {Key: port, Value: "5672"}},
	})
}

func TestWhyAConnectionEnded(t *testing.T) {
	naming := func(condition amqp.Condition, field string) error {
		info, _ := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("invalid-field"), Value: amqp.Symbol(field)}})
		return &amqp.Error{Condition: condition, Info: info}
	}
	equal(t, "a duplicate container-id", idTaken(naming(amqp.CondInvalidField, "container-id")), true)
	equal(t, "another field", idTaken(naming(amqp.CondInvalidField, "hostname")), false)
	equal(t, "another condition", idTaken(naming(amqp.CondNotAllowed, "container-id")), false)
	equal(t, "a shutdown that detaches", isShutdown(shutdown.Error(amqp.CondDetachForced)), false)

	refusal := amqp.Errorf(amqp.CondNotAllowed, "no")
	equal(t, "the router's refusal", closedFor(&transport.CloseCause{Err: refusal}), true)
	for name, cause := range map[string]*transport.CloseCause{
		"no cause": nil, "no error": {}, "the peer's error": {Err: refusal, Remote: true},
		"a forced close": {Err: shutdown.Error(amqp.CondConnectionForced)},
	} {
		equal(t, name, closedFor(cause), false)
	}
	equal(t, "a stranger without an error", stranger(&transport.Conn{Strange: []byte("GET ")}, new(transport.CloseCause)), "")
	equal(t, "a stranger without a cause", stranger(&transport.Conn{Strange: []byte("GET ")}, nil), "")
}

func TestRolesOfConnections(t *testing.T) {
	for _, c := range []struct {
		role    config.Role
		in      bool
		vhost   string
		holder  buffers.Kind
		subject bool
	}{
		{config.RoleNormal, true, "", buffers.Client, true},
		{config.RoleEdge, true, "", buffers.Edge, true},
		{config.RoleEdge, false, "v", buffers.Interior, false},
		{config.RoleInterRouter, true, "v", buffers.Interior, false},
		{config.RoleRouteContainer, false, "", buffers.Client, false},
		{config.RoleRouteContainer, false, "v", buffers.Client, true},
	} {
		conn := &connection{Connection: live.Connection{Role: c.role, In: c.in}, policyVhost: c.vhost}
		equal(t, fmt.Sprint("holder of ", c), holderKind(conn), c.holder)
		equal(t, fmt.Sprint("policy for ", c), conn.subject(), c.subject)
		equal(t, fmt.Sprint("verified ID of ", c), conn.verifiesID(), false)
	}
	equal(t, "verified by peerIds", (&connection{peerIDs: []string{"a"}}).verifiesID(), true)
	for role, want := range map[config.Role]tap.Peer{config.RoleNormal: {}, config.RoleEdge: {Kind: tap.Edge}, config.RoleInterRouter: {Kind: tap.Interior}} {
		equal(t, "taps of "+string(role), new(Server).tapPeer(&connection{Connection: live.Connection{Role: role}}).Kind, want.Kind)
	}
	plain := &listener{cfg: &config.Listener{Role: config.RoleInterRouter, AcceptEdges: true}}
	equal(t, "acceptEdges without a mesh", plain.roleFor(new(tls.ConnectionState)), config.RoleInterRouter)
}

// addressed is a socket of which only the addresses are used.
type addressed struct {
	net.Conn
	remote string
}

func (addressed) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5672} }
func (a addressed) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(a.remote), 1234))
}

func TestNearbyPeers(t *testing.T) {
	for remote, nearby := range map[string]bool{"127.0.0.1": true, "::1": true, "192.0.2.1": true, "127.0.0.6": false, "192.0.2.2": false} {
		c := new(connection)
		c.whereabouts(addressed{remote: remote}, false)
		equal(t, remote, fmt.Sprint(c.from, c.nearby), fmt.Sprint(remote, " ", nearby))
		c.whereabouts(addressed{remote: remote}, true)
		equal(t, remote+" behind a proxy", c.nearby, false)
	}
	for header, want := range map[string]bool{"Forwarded": true, "Via": true, "X-Real-IP": true, "X-Forwarded-For": true, "Origin": false} {
		r := &http.Request{Header: http.Header{}}
		r.Header.Set(header, "x")
		equal(t, header, proxied(r), want)
	}
}

func TestLimitsOfAConnection(t *testing.T) {
	s := &Server{taps: new(tap.Taps)}
	l := load(t, `listener {
host: localhost
linkCapacity: 10
initialCredit: 2
linkBytes: 400000
unboundBytes: 70000
outgoingHighBytes: 300000
outgoingLowBytes: 100000
maxMessageSize: 9000
}`).Listeners[0].Limits
	equal(t, "budgets", s.budgets(&l), links.Budgets{
		Tap: &s.taps.Switch, Capacity: 10, InitialCredit: 2, LinkBytes: 400000, UnboundBytes: 70000, OutgoingHigh: 300000, OutgoingLow: 100000, MaxMessageSize: 9000,
	})

	cfg := transport.Config{MaxFrameSize: 16384, ChannelMax: 99, SessionBytes: 1 << 20, TuneWindows: true}
	unchanged := cfg
	restrict(&cfg, nil, policy.Limits{MaxMessageSize: 1})
	equal(t, "a group without limits on the transport", cfg, unchanged)
	restrict(&cfg, nil, policy.Limits{MaxFrameSize: 100, MaxSessions: 3, SessionBytes: 5000})
	equal(t, "a group with limits", cfg, transport.Config{MaxFrameSize: 512, ChannelMax: 2, SessionBytes: 5000})
}

func TestListenersAcrossReloads(t *testing.T) {
	socket := func(name, port string) string {
		return (&listener{cfg: &config.Listener{Name: name, Host: "h", Port: port}}).socket()
	}
	equal(t, "a renamed listener keeps its port", socket("a", "1") == socket("b", "1"), true)
	equal(t, "listeners on free ports are apart", socket("a", "0") == socket("b", "0"), false)

	file := load(t, "listener {\nname: a\nhost: 127.0.0.1\n}\n")
	written, changed := file.Listeners[0], file.Listeners[0]
	changed.Cost++
	equal(t, "a listener of the file", inFiles(&store.Tx{File: file}, &written), true)
	equal(t, "one with other settings", inFiles(&store.Tx{File: file}, &changed), false)
	equal(t, "one from management", inFiles(new(store.Tx), &written), false)

	byDefault := config.Default("h").Listeners[0]
	equal(t, "a port that the router has", listenError(new(store.Tx), &byDefault, "a", syscall.EADDRINUSE).Error(),
		`cannot listen on 127.0.0.1:5672: the listener "a" of this router already uses the port`)
	equal(t, "another error at start-up", listenError(&store.Tx{Startup: true}, &byDefault, "", errors.New("no such host")).Error(),
		"the default configuration: cannot listen on 127.0.0.1:5672: no such host; use --listen HOST:PORT")
}

func TestProxyOfAProfile(t *testing.T) {
	e := &store.Entity[config.ProxyProfile]{Value: config.ProxyProfile{Host: "p", Port: "3128", Username: "u", Password: "secret"}}
	got, err := newProxy(nil, store.Step[config.ProxyProfile]{New: e})
	equal(t, "proxy", []any{got, err}, []any{&listen.HTTPProxy{Address: "p:3128", Username: "u", Password: "secret"}, nil})
}

func TestTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tasks Tasks
		events := make(chan string, 8)
		task := func(name string) func(context.Context) {
			return func(ctx context.Context) {
				events <- name + " runs"
				<-ctx.Done()
				events <- name + " ends"
			}
		}
		next := func(want string) {
			t.Helper()
			synctest.Wait()
			got := ""
			for len(events) > 0 {
				got += <-events
			}
			equal(t, "events", got, want)
		}
		owner := new(store.Entity[config.SSLProfile])
		equal(t, "queued", tasks.start(owner, task("a")), true)
		next("")
		tasks.Begin()
		next("a runs")
		equal(t, "started", tasks.Go(task("b")), true)
		next("b runs")
		stopTask[config.SSLProfile](&Server{Options: Options{Tasks: &tasks}})(owner)
		next("a ends")
		equal(t, "tasks left", len(tasks.close()), 1)
		equal(t, "started after the close", tasks.Go(task("c")), false)
		tasks.end()
		next("b ends")
	})
}
