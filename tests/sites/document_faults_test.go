package sites

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

// A faultyMesh can cut sites off, and carries traffic to one balanced address.
type faultyMesh struct {
	*mesh

	mu       sync.Mutex
	conns    map[net.Conn][2]string // to the hosts at their ends
	isolated map[string]bool
	accepted []string
	received map[string]bool
}

// socketsOf are the sockets of one host.
type socketsOf struct {
	*faultyMesh
	host string
}

func (s socketsOf) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	to, _, _ := strings.Cut(address, ":")
	s.mu.Lock()
	defer s.mu.Unlock()
	if to != s.host && (s.isolated[s.host] || s.isolated[to]) {
		return nil, syscall.EHOSTUNREACH
	}
	c, err := s.mesh.Dial(ctx, network, address)
	if err == nil {
		s.conns[c] = [2]string{s.host, to}
	}
	return c, err
}

// isolate breaks a site's connections to others without a goodbye, and with kill also those of its clients.
func (f *faultyMesh) isolate(site string, kill bool) {
	f.mu.Lock()
	f.isolated[site] = true
	for c, ends := range f.conns {
		if slices.Contains(ends[:], site) && (kill || ends[0] != ends[1]) {
			_ = c.Close()
			delete(f.conns, c)
		}
	}
	f.mu.Unlock()
	if kill {
		f.ports.Delete(site + ":2")
		f.stop(site)
		delete(f.routers, site)
	}
}

func (f *faultyMesh) heal(site string) {
	f.mu.Lock()
	delete(f.isolated, site)
	f.mu.Unlock()
	if f.routers[site] != nil {
		return
	}
	clients := "listener: [{host: " + site + ", allowInsecure: true, port: 2}"
	edits := []string{"listener: [", clients + ", "}
	if site == "shop" {
		edits = localSections(clients + "]")
	}
	c, problems := f.load(site, config.Options{}, append(edits, "peerIds:", "discoverSites: true, peerIds:")...)
	if c == nil {
		f.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c, Sockets: socketsOf{f, site}})
	f.ok(err)
	f.routers[site] = r
	f.Cleanup(func() { _ = r.Close() })
}

// client runs use on one session after another, until ctx is done.
func (f *faultyMesh) client(ctx context.Context, site string, use func(*goamqp.Session)) {
	for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
		socket, err := socketsOf{f, site}.Dial(ctx, "tcp", site+":2")
		if err != nil {
			continue
		}
		if conn, err := goamqp.NewConn(ctx, socket, nil); err == nil {
			if session, err := conn.NewSession(ctx, nil); err == nil {
				use(session)
			}
			_ = conn.Close()
		}
		_ = socket.Close()
	}
}

func (f *faultyMesh) send(ctx context.Context, site string) {
	n := 0
	f.client(ctx, site, func(session *goamqp.Session) {
		sender, err := session.NewSender(ctx, "work", nil)
		for ; err == nil; time.Sleep(100 * time.Millisecond) {
			n++
			id := fmt.Sprint(site, n)
			var receipt goamqp.SendReceipt
			if receipt, err = sender.SendWithReceipt(ctx, goamqp.NewMessage([]byte(id)), nil); err != nil {
				return
			}
			state, _ := receipt.Wait(ctx)
			if _, ok := state.(*goamqp.StateAccepted); ok {
				f.mu.Lock()
				f.accepted = append(f.accepted, id)
				f.mu.Unlock()
			}
		}
	})
}

func (f *faultyMesh) receive(ctx context.Context, site string) {
	f.client(ctx, site, func(session *goamqp.Session) {
		receiver, err := session.NewReceiver(ctx, "work", &goamqp.ReceiverOptions{Credit: 10})
		for err == nil {
			var message *goamqp.Message
			if message, err = receiver.Receive(ctx, nil); err == nil {
				f.mu.Lock()
				f.received[string(message.GetData())] = true
				f.mu.Unlock()
				err = receiver.AcceptMessage(ctx, message)
			}
		}
	})
}

// changedRules differ in the address that carries the traffic, in the policy, and in the users.
func changedRules(n int) string {
	return fmt.Sprintf(`address: [{prefix: work, distribution: balanced, waitingHighCount: %d}, {prefix: news%[1]d, distribution: multicast}]
policy: {enableVhostPolicy: %v}
vhost: [{hostname: $default, groups: {all: {users: "*", remoteHosts: "*", sources: "*", targets: "*", maxSenders: %[1]d,
  allowDynamicSource: true, allowAnonymousSender: true}}}]
user: [{name: u%[3]d, password: secret}]`, 10000+n, n%3 > 0, n/10)
}

func TestHundredChangesUnderFaults(t *testing.T) {
	slow.Test(t)
	const seed = 1
	sites := []string{"paris", "rome", "oslo", "shop"}
	withMesh(t, func(m *mesh) {
		f := &faultyMesh{mesh: m, conns: map[net.Conn][2]string{}, isolated: map[string]bool{}, received: map[string]bool{}}
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris")))
		m.ok(m.join(m.invite("oslo", enroll.Interior, "paris")))
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris")))
		f.isolate("paris", true)
		ctx, stop := context.WithCancel(m.Context())
		var clients sync.WaitGroup
		defer clients.Wait()
		defer stop()
		for _, site := range sites {
			f.heal(site)
		}
		for _, site := range []string{"paris", "shop"} {
			clients.Go(func() { f.send(ctx, site) })
		}
		for _, site := range []string{"rome", "oslo"} {
			clients.Go(func() { f.receive(ctx, site) })
		}
		random, version, seen := rand.New(rand.NewPCG(seed, seed)), int64(0), map[string]int64{}
		for n := range 100 {
			switch site, fault := sites[random.IntN(len(sites))], random.IntN(8); {
			case fault < 2 && f.routers[site] != nil:
				f.isolate(site, fault == 0)
			default:
				f.heal(site)
			}
			var err error
			version, err = m.dir("paris").Publish(m.draft(changedRules(n)))
			m.ok(err)
			time.Sleep(time.Duration(100+random.IntN(2000)) * time.Millisecond)
			for site, r := range f.routers {
				now := r.Inside().Snapshot().MeshConfigVersion
				if now < seen[site] {
					t.Fatalf("change %d: %s went back from version %d to %d", n, site, seen[site], now)
				}
				seen[site] = now
			}
		}
		for _, site := range sites {
			f.heal(site)
		}
		time.Sleep(40 * time.Second) // connectors back off
		m.inForce(version, sites...)
		for _, site := range sites {
			r := m.routers[site]
			if texts := m.outdatedSites(site); texts != nil || r.Policies().Vhosts()[0].Groups[0].MaxSenders != 10099 {
				t.Errorf("%s reports %q, and has %v", site, texts, r.Policies().Vhosts())
			}
		}
		stop()
		clients.Wait()
		if lost := slices.DeleteFunc(slices.Clone(f.accepted), func(id string) bool { return f.received[id] }); len(lost) > 0 || len(f.accepted) < 500 {
			t.Errorf("of %d accepted messages, these are lost: %v", len(f.accepted), lost)
		}
		t.Logf("%d messages were accepted", len(f.accepted))
	})
}
