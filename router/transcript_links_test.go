package router

import (
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/broker/transaction"
)

func TestTranscriptAttaches(t *testing.T) {
	playScene(t, func(s *scene) {
		s.run(`
listener: [{host: 127.0.0.1, port: 5672, localTransactions: false}]
address: [{prefix: news, distribution: topic}, {prefix: gone, distribution: unavailable}]`)
		s.net.local = true
		p := s.client("c", "5672")
		s.skip()
		for _, c := range []struct {
			title  string
			source messaging.Source
		}{
			{"a durable subscription", messaging.Source{Address: "q", Durable: 2, ExpiryPolicy: "never", DistributionMode: "copy"}},
			{"a durable source that expires", messaging.Source{Address: "q", Durable: 2}},
			{"a queue browser", messaging.Source{Address: "q", ExpiryPolicy: "never", DistributionMode: "copy"}},
			{"no address", messaging.Source{}},
			{"the uplink", messaging.Source{Address: "_local/_edge"}},
			{"a JMS subscriber", messaging.Source{Address: "news/a", Capabilities: symbols("topic", "other")}},
			{"a shared subscription", messaging.Source{Address: "news/*", DistributionMode: "copy", Capabilities: symbols("shared")}},
			{"an edge router at the wrong listener", messaging.Source{Address: "E", Capabilities: symbols("qd.router-edge-downlink")}},
			{"its next link is not logged", messaging.Source{Address: "E", Capabilities: symbols("qd.router-edge-downlink")}},
		} {
			p.receiver(c.source)
			s.step(c.title)
		}
		p.sendTo("gone")
		s.step("a sender to an unavailable address")
		p.attach(&frames.Attach{HasInitialDeliveryCount: true})
		s.step("a sender without a target")
		p.coordinator()
		s.step("a coordinator without localTransactions")
		anonymous := p.sendTo("")
		s.skip()
		for _, to := range []string{"gone", "nobody"} {
			p.send(anonymous, messaging.Properties{To: to})
			s.step("an anonymous message to " + to)
		}
		p.Goodbye()
		s.step("the client leaves")
	})
}

const tenantsYAML = `
listener: [{host: 127.0.0.1, port: 5672, authenticatePeer: true, saslMechanisms: PLAIN, saslUsersFile: DIR/users, policyVhost: acme}]
address: [{prefix: acme/news, distribution: topic}]
policy: {enableVhostPolicy: true}
vhost:
  - hostname: acme
    tenant: true
    groups:
      staff: {users: alice, remoteHosts: "*", allowDynamicSource: true, allowAnonymousSender: true, allowSharedSubscriptions: false, `

func TestTranscriptRights(t *testing.T) {
	playScene(t, func(s *scene) {
		s.writeFile("users", "alice:{plain}a\n")
		s.run(tenantsYAML + `sources: "q, news/*", targets: "q, r, $coordinator"}`)
		p := s.user("alice", "a", "5672")
		s.skip()
		p.receiveFrom("q", 0)
		p.receiveFrom("news/*", 0)
		p.sendTo("r")
		anonymous := p.sendTo("")
		s.step("links that the group allows")
		p.receiver(messaging.Source{Address: "secret"})
		p.sendTo("secret")
		s.step("links that it does not allow")
		p.receiver(messaging.Source{Address: "$share/all/news/a"})
		s.step("a shared subscription")
		p.send(anonymous, messaging.Properties{To: "secret"})
		s.step("a message to a forbidden address")
		named := p.sendTo("q")
		s.skip()
		p.send(named, messaging.Properties{UserID: []byte("bob")})
		s.step("a message in another user's name")
		coordinator := p.coordinator()
		s.skip()
		p.sendIn(p.declare(coordinator), anonymous, messaging.Properties{To: "secret"})
		s.step("a forbidden address in a transaction")
		p.sendIn(p.declare(coordinator), anonymous, messaging.Properties{To: "q", UserID: []byte("bob")})
		s.step("another user's name in a transaction")
		s.reload(tenantsYAML + `sources: "q, news/*", targets: "q, $coordinator"}`)
		s.step("a target is no longer allowed")
		logins, err := managed{Router: s.Router}.LoginsJSON()
		s.note("%s %v", logins, err)
	})
}

func (p *actor) coordinator() uint32 {
	a := amqptest.Sending("", 0, "")
	a.Target = messaging.TargetField{Coordinator: &messaging.Coordinator{}}
	return p.attach(a)
}

func (p *actor) declare(coordinator uint32) transaction.ID {
	p.transfer(coordinator, noState, []byte{0, 0x53, 0x77, 0, 0x53, encoding.DescDeclare, 0x45})
	var d frames.Disposition
	p.Until("the transaction is declared", "disposition").Decode(&d)
	return transaction.ID(messaging.AppendDeliveryState(nil, d.State)[8:]) // after the descriptor, and the headers of the list and the binary
}

func (p *actor) sendIn(id transaction.ID, handle uint32, properties messaging.Properties) {
	p.transfer(handle, transaction.State(id, noState), p.encode(messaging.Message{Properties: &properties, Body: "x"}))
}

func (p *actor) commit(coordinator uint32, id transaction.ID) {
	head := []byte{0, 0x53, 0x77, 0, 0x53, encoding.DescDischarge, 0xc0, byte(len(id) + 3), 1, 0xa0, byte(len(id))}
	p.transfer(coordinator, noState, append(head, id...))
}

func TestTranscriptTransactions(t *testing.T) {
	playScene(t, func(s *scene) {
		s.run(`
listener: [{host: 127.0.0.1, port: 5672}]
address: [{prefix: queue, waypoint: true}, {prefix: fan, waypoint: true, distribution: multicast}]
autoLink: [{address: queue, direction: out, containerId: broker}, {address: fan, direction: out, containerId: broker}]
linkRoute: [{prefix: routed, direction: in, containerId: broker}]`)
		worker, p := s.client("worker", "5672"), s.client("c", "5672")
		worker.receiveFrom("q", 0)
		coordinator, anonymous := p.coordinator(), p.sendTo("")
		s.skip()
		for _, to := range []string{"", "nobody", "routed", "queue", "fan"} {
			p.sendIn(p.declare(coordinator), anonymous, messaging.Properties{To: to})
			s.step("a message to " + to)
		}
		id := p.declare(coordinator)
		p.sendIn(id, anonymous, messaging.Properties{To: "q"})
		p.commit(coordinator, id)
		s.step("a commit while the receiver has no credit")
		worker.Write(amqptest.Flow(0, 0, 1))
		worker.Until("the committed message", "transfer")
		worker.Write(amqptest.Accept(0))
		s.step("the receiver accepts the message")
	})
}

func TestTranscriptSlowReceiver(t *testing.T) {
	playScene(t, func(s *scene) {
		s.run(`
listener: [{host: 127.0.0.1, port: 5672}]
address: [{prefix: timed, unsettledTimeoutSeconds: 2}]`)
		worker, p := s.client("worker", "5672"), s.client("c", "5672")
		worker.receiveFrom("timed", 1)
		p.send(p.sendTo("timed"), messaging.Properties{})
		s.skip()
		time.Sleep(4 * time.Second)
		s.step("the receiver does not settle")
	})
}

// The dead letters of a tenant's queue stay within the tenant.
func TestTranscriptFailedJobs(t *testing.T) {
	playScene(t, func(s *scene) {
		s.writeFile("users", "alice:{plain}a\n")
		s.run(`
listener: [{host: 127.0.0.1, port: 5672, authenticatePeer: true, saslMechanisms: PLAIN, saslUsersFile: DIR/users, policyVhost: acme}]
address:
  - {prefix: acme/jobs, workQueue: true, acceptWhen: queued, deadLetterAddress: failed}
  - {prefix: acme/failed, workQueue: true}
  - {prefix: acme/once, workQueue: true, acceptWhen: queued, retrySeconds: 1}
policy: {enableVhostPolicy: true}
vhost: [{hostname: acme, tenant: true, groups: {staff: {users: alice, remoteHosts: "*", sources: "*", targets: "*"}}}]`)
		p, worker := s.user("alice", "a", "5672"), s.user("alice", "a", "5672")
		worker.name = "worker"
		p.receiveFrom("failed", 5)
		worker.receiveFrom("jobs", 1)
		worker.receiveFrom("once", 1)
		jobs, once := p.sendTo("jobs"), p.sendTo("once")
		p.send(jobs, messaging.Properties{})
		p.send(once, messaging.Properties{})
		s.skip()
		worker.Write(amqptest.Settle(0, messaging.Rejected(nil)))
		s.step("the worker rejects a job")
		time.Sleep(3 * time.Second)
		worker.Write(amqptest.Settle(1, messaging.Rejected(nil)))
		s.step("it rejects one without a dead-letter address")
		p.transfer(jobs, noState, p.encode(messaging.Message{Header: &messaging.Header{Durable: true}, Body: "x"}))
		s.step("a durable job")
	})
}
