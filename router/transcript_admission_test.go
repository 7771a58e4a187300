package router

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/forward/quota"
	"sluice/router/peer/tap"
)

const hubYAML = `
router: {id: A, mode: interior}
listener: [{host: 127.0.0.1, port: 5672}, {host: 127.0.0.1, port: 5674, role: edge}]
`

const edgeOfHubYAML = `
router: {id: E, mode: edge}
listener: [{host: 127.0.0.1, port: 7672}]
connector: [{host: 127.0.0.1, port: 5674, role: edge}]
`

func TestTranscriptQuotas(t *testing.T) {
	playScene(t, func(s *scene) {
		s.run(hubYAML + "address: [{prefix: news, distribution: topic}]")
		time.Sleep(time.Second)
		ledger := s.state.Shared.Quota
		p := s.client("c", "5672")
		p.receiveFrom("a", 0)
		second := p.receiveFrom("b", 0)
		time.Sleep(2 * time.Second)
		ledger.SetLimit(quota.Addresses, 1)
		s.skip()
		p.receiveFrom("c", 0)
		s.noteLines("a receiver of a new address", "<- detach", "refusal")
		p.sendTo("d")
		p.receiver(messaging.Source{Dynamic: true})
		s.noteLines("senders and reply addresses are not announced", "<- detach", "refusal")
		ledger.SetLimit(quota.Addresses, 1000)
		p.Write(amqptest.Detach(second, true))
		s.skip()
		p.receiveFrom("c", 0)
		s.noteLines("a higher limit", "<- detach", "refusal")
		p.receiveFrom("news/*", 0)
		ledger.SetLimit(quota.Subscriptions, 1)
		p.receiveFrom("news/*/b", 0)
		s.noteLines("a second subscription", "<- detach", "refusal")
	})
}

func TestTranscriptAnonymousMessagesAtAnEdge(t *testing.T) {
	const addresses = "address: [{prefix: f, enableFallback: true}]"
	playScene(t, func(s *scene) {
		s.run(hubYAML + addresses)
		s.run(edgeOfHubYAML + addresses)
		far, near, spare := s.client("far", "5672"), s.client("near", "7672"), s.client("fallback", "7672")
		far.receiveFrom("remote", 10)
		far.receiveFrom("f/remote", 10)
		near.receiveFrom("local", 10)
		near.receiveFrom("f/local", 10)
		for _, address := range []string{"f/local", "f/nobody"} {
			spare.Write(amqptest.Flow(spare.receiver(messaging.Source{Address: address, Capabilities: symbols("qd.fallback")}), 0, 10))
		}
		time.Sleep(2 * time.Second)
		p := s.client("c", "7672")
		anonymous := p.sendTo("")
		for _, to := range []string{"local", "remote", "f/local", "f/remote", "f/nobody", "nobody"} {
			s.skip()
			p.send(anonymous, messaging.Properties{To: to})
			time.Sleep(100 * time.Millisecond)
			s.noteLines("to "+to, "<- transfer", "<- disposition")
		}
		for _, each := range s.peers {
			each.Drop()
		}
	})
}

func TestTranscriptCallersOfTaps(t *testing.T) {
	playScene(t, func(s *scene) {
		s.writeFile("users", "alice:{plain}a\nops:{plain}o\n")
		s.run(`
router: {id: A, mode: interior}
listener: [{name: l, host: 127.0.0.1, port: 5672, authenticatePeer: true, saslMechanisms: PLAIN, saslUsersFile: DIR/users, policyVhost: acme}]
linkRoute: [{prefix: in, direction: in, containerId: b}, {prefix: out, direction: out, containerId: b}]
policy: {enableVhostPolicy: true}
vhost:
  - hostname: acme
    groups:
      staff: {users: alice, remoteHosts: 192.0.2.7, sources: q}
      admins: {users: ops, remoteHosts: "*", sources: "*", targets: "*", allowDynamicSource: true}`)
		s.user("alice", "a", "5672")
		s.user("ops", "o", "5672")
		time.Sleep(time.Second)
		logins, err := managed{Router: s.Router}.LoginsJSON()
		noError(s.t, err)
		s.note("%s", strings.ReplaceAll(string(logins), "},{", "},\n{"))

		var taps *tap.Taps
		callers := map[string]tap.Caller{}
		for _, c := range s.state.All() {
			c.Driver.Do(func(conn *transport.Conn) {
				peer := conn.Handler().(*tap.Peer)
				taps, callers[peer.Container] = peer.Taps, peer.Caller()
			})
		}
		elsewhere := callers["alice"]
		elsewhere.Host = elsewhere.Host.Next()
		for _, c := range []tap.Caller{callers["alice"], callers["ops"], elsewhere, {User: "eve", Vhost: "acme"}} {
			p, enabled, refusal := taps.Decide(c)
			if refusal == "" {
				refusal = fmt.Sprintf("admitted as %s by %s", p.User, p.Rights.By)
			}
			s.note("%s of %s at %v: policy=%v: %s", c.User, c.Vhost, c.Host, enabled, refusal)
		}
		s.note("policy=%v", taps.HasPolicy())
		s.note("link-routed: in=%v out=%v q=%v any pattern=%v",
			taps.LinkRouted("in", false), taps.LinkRouted("out", false), taps.LinkRouted("q", false), taps.LinkRouted("q/#", true))
	})
}
