package e2e

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// liveCounters names the fields of a snapshot that count connections, links and messages.
const liveCounters = `Connections ConnectionsTotal Links Dormant ContentBytes LinksHeld LinksNoCredit AddressesFull GateClosedTotal
	Waiting OldestUnsettled Accepted Rejected Released Modified Presettled DroppedPresettled Delayed VeryDelayed Ingress Egress
	DroppedNoDestination DroppedTTL DroppedSlow DroppedAstray DroppedUnread DroppedFailed SentBack ToFallback Redelivered TimedOut
	ContainerIn ContainerOut Stuck LinksStuck Unmatched MemoryWaits Shortage`

func liveMobile(list []measure.Address) []measure.Address {
	return slices.DeleteFunc(list, func(a measure.Address) bool { return a.Temporary || strings.Contains(a.Name, "$") })
}

// liveOutcomes has a producer send 13 messages of 15 bytes at 1 s, to a worker with credit for 11. The worker accepts four,
// rejects three, releases two, modifies one, and keeps one.
func liveOutcomes(t *testing.T) (r *bubble.Router, worker, producer *peer.Peer) {
	r = bubble.New(t, bubble.Options{LogLevels: logging.AtLeast(logging.Warning)})
	r.Inside().StuckAfter(10 * time.Second)
	worker, producer = r.Receiver("worker", "q", 11), r.Sender("producer", "q")
	wait(1)
	sendSized(producer, 13, 10)
	worker.Write(
		peer.Disposition(amqp.RoleReceiver, 0, 3, true, messaging.Accepted),
		peer.Disposition(amqp.RoleReceiver, 4, 6, true, messaging.Rejected(amqp.Errorf(amqp.CondDecodeError, "bad order"))),
		peer.Disposition(amqp.RoleReceiver, 7, 8, true, messaging.Released),
		peer.Settle(9, messaging.Modified(true, false, nil)))
	synctest.Wait()
	return r, worker, producer
}

func TestLive_ViewsOfOneQueue(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r, _, _ := liveOutcomes(t)
		wait(20)
		st := r.Inside()
		p.clientLinks(r, "- ID Window")
		p.addresses(r, "M0q", "M0other", "")
		for _, id := range st.Connections() {
			c, _ := st.Connection(id)
			p.add("connection", c, "- Host MemoryBytes StalledBytes BytesIn BytesOut FramesOut Flow")
			p.add("flow", c.Flow, "ID Peer Role RateIn RateOut")
		}
		p.add("traffic", st.Traffic(), "- LastFailure")
		p.add("balance", st.Balance(), "")
		p.note("undelivered", st.Undelivered())
		p.note("keys", slices.DeleteFunc(st.Addresses(), func(key string) bool { return key[0] != 'M' && key[0] != 'L' }))
		p.problems(st)
		p.logged(r, "stuck")
		p.want(`
			link {Connection=1 Name=worker Type=endpoint Key=M0q TrafficAddress=q Container=worker Priority=-1 Capacity=250 Counted=true Accepted=4 Rejected=3 Released=2 Modified=1 Deliveries=11 TransferredBytes=165 Unsettled=1 Stuck=1 NoCredit=15s WaitReason=no-credit WaitsFor=outcome WaitsForPeer=[worker] WaitsForAddress=M0q Waits=20s Oldest=@1s}
			link {Connection=2 Name=producer Type=endpoint In=true Key=M0q TrafficAddress=q Container=producer Priority=-1 Capacity=250 Credit=237 Counted=true Accepted=4 Rejected=3 Released=2 Modified=1 Deliveries=13 TransferredBytes=195 Unsettled=3 Stuck=3 MessageBytes=30 WaitsFor=credit WaitsForPeer=[worker] WaitsForAddress=M0q Waits=20s Oldest=@1s}
			address {Key=M0q Distribution=balanced Subscribers=1 Senders=1 Ingress=13 Egress=11 Waiting=2 WaitingBytes=30 RetainedBytes=15 Gate=open}
			no address M0other
			no address
			connection {ID=1 Container=worker Role=normal In=true Opened=true Active=true User=anonymous Started=@0s LastDelivery=@1s Links=1 FramesIn=8}
			flow {ID=1 Peer=worker Role=normal}
			connection {ID=2 Container=producer Role=normal In=true Opened=true Active=true User=anonymous Started=@0s LastDelivery=@1s Links=1 FramesIn=16}
			flow {ID=2 Peer=producer Role=normal}
			traffic {FromClients=13 ToClients=11 Name=q Distribution=balanced Senders=1 Receivers=1 Waiting=2 Unsettled=1 StuckReceivers=1 Balance={Received=13 Ended=[0 0 2 0 1 0 4 3] FailedAttempts=6 Messages={Received=13 Ended=[0 0 2 0 1 0 4 3]}}}
			balance {Received=13 Ended=[0 0 2 0 1 0 4 3] FailedAttempts=6 Messages={Received=13 Ended=[0 0 2 0 1 0 4 3]}}
			undelivered map[q:2]
			keys [M0$management M0q L$management]
			problem {Kind=stuck-receiver Peers=[worker] Text=worker (pipe) has 1 message from "q" and does not settle it}
			log warning a message is stuck: the receiver has not settled it conn=C1 peer=pipe:other-than-b container=worker user=anonymous link=worker address=q age=10s unsettled=1 unsent=0`)
	})
}

// Counters keep their values when the connections end.
func TestLive_SnapshotOfOneQueue(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r, worker, producer := liveOutcomes(t)
		snapshot := func() measure.Snapshot {
			s := r.Inside().Snapshot()
			p.add("router", s, liveCounters)
			p.add("class", s.ByClass[0], "")
			p.add("address", liveMobile(s.ByAddress), "")
			p.add("peer", s.ByPeer, "- BytesIn BytesOut")
			p.add("all peers", s.PeersAll, "- BytesIn BytesOut")
			p.note("balances", s.Balances, s.Balance.Received)
			return s
		}
		wait(20)
		before := snapshot()
		p.add("totals", before.Totals, "- Addresses")
		worker.Write(peer.Flow(0, 11, 2))
		synctest.Wait()
		worker.Write(peer.Disposition(amqp.RoleReceiver, 10, 12, true, messaging.Accepted))
		synctest.Wait()
		p.add("totals when all is settled", r.Inside().Overview().Totals, "Stuck Blocked Accepted Egress")
		open := r.Inside().Snapshot().PeersAll
		producer.Drop()
		worker.Drop()
		wait(5)
		if all := snapshot().PeersAll; all.BytesIn != open.BytesIn || all.BytesOut < open.BytesOut || open.BytesIn == 0 || open.BytesOut == 0 {
			t.Errorf("open connections counted %+v, and ended ones %+v", open, all)
		}
		p.note("links", r.Inside().Links())
		wait(301)
		r.Inside().Snapshot() // which is the last to show the peers
		p.note("peers after five minutes", r.Inside().Snapshot().ByPeer)
		p.want(`
			router {Connections=2 Links=2 ConnectionsTotal=2 ContentBytes=45 Waiting=2 OldestUnsettled=20s Accepted=4 Rejected=3 Released=2 Modified=1 Ingress=13 Egress=11 Stuck=1 LinksStuck=1}
			class {Name=endpoint LinksIn=1 LinksOut=1 In={Deliveries=13 Bytes=195} Out={Deliveries=11 Bytes=165}}
			address {Name=q In=13 Out=11 Waiting=2 WaitingBytes=30 Consumers=1 Producers=1 Outstanding=1}
			peer {Container=producer User=anonymous Role=normal Open=1 Links=1 DeliveriesIn=13}
			peer {Container=worker User=anonymous Role=normal Open=1 Links=1 DeliveriesOut=11}
			all peers {Open=2 Links=2 DeliveriesIn=13 DeliveriesOut=11}
			balances [{q [0 0 2 0 1 0 4 3]}] 13
			totals {Connections=2 Links=2 Stuck=4 Accepted=4 Rejected=3 Released=2 Modified=1 Ingress=13 Egress=11}
			totals when all is settled {Accepted=7 Egress=13}
			router {ConnectionsTotal=2 Accepted=7 Rejected=3 Released=2 Modified=1 VeryDelayed=3 Ingress=13 Egress=13}
			class {Name=endpoint In={Deliveries=13 Bytes=195} Out={Deliveries=13 Bytes=195}}
			peer {Container=producer User=anonymous Role=normal DeliveriesIn=13}
			peer {Container=worker User=anonymous Role=normal DeliveriesOut=13}
			all peers {DeliveriesIn=13 DeliveriesOut=13}
			balances [{q [0 0 2 0 1 0 7 3]}] 13
			links []
			peers after five minutes []`)
	})
}

func TestLive_ViewsOfALinkRoute(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "orders", ContainerID: "broker", Direction: "in"}}})
		r.Inside().StuckAfter(10 * time.Second)
		b, client := r.Broker("broker"), r.Connect("client")
		client.Write(peer.Sending("out", 0, "orders"))
		attach := append(answer(b), answer(b)...)[0]
		b.Write(peer.On(attach.Channel, peer.Flow(0, 0, 5)))
		synctest.Wait()
		sendSized(client, 3, 10)
		wait(21)
		p.problems(r.Inside())
		p.clientLinks(r, "ID Peer Container Type In TrafficAddress Deliveries Unsettled Stuck WaitsFor WaitsForPeer")
		p.addresses(r, "Corders")
		p.add("traffic", r.Inside().Traffic(), "")
		s := r.Inside().Snapshot()
		p.add("totals", s.Totals, "- Addresses")
		p.add("flow", s.Flows, "ID Peer Role")
		client.Drop()
		b.Drop()
		wait(1)
		s = r.Inside().Snapshot()
		p.add("afterwards", s, "ContainerIn ContainerOut")
		p.add("class", s.ByClass[0], "")
		p.want(`
			problem {Kind=stuck-receiver Peers=[broker] Text=broker (pipe) has 3 messages from "orders" and does not settle them}
			link {ID=1 Type=endpoint TrafficAddress=orders Container=broker Peer=2 Deliveries=3 Unsettled=3 Stuck=3 WaitsFor=outcome WaitsForPeer=[broker]}
			link {ID=2 Type=endpoint In=true TrafficAddress=orders Container=client Peer=1 Deliveries=3 Unsettled=3 Stuck=3 WaitsFor=outcome WaitsForPeer=[broker]}
			address {Key=Corders Distribution=linkBalanced Containers=1 Gate=open}
			traffic {FromClients=3 ToBrokers=3 Name=orders Routed=true Senders=1 BrokerReceivers=1 Unsettled=3 StuckReceivers=1 Balance={Received=3 Messages={Received=3}}}
			totals {Connections=2 Links=2 LinkRoutes=1 Stuck=6 Ingress=3 Egress=3 ContainerOut=3}
			flow {ID=1 Peer=broker Role=route-container}
			afterwards {ContainerOut=3}
			class {Name=endpoint In={Deliveries=3 Bytes=45} Out={Deliveries=3 Bytes=45}}`)
	})
}

// liveMesh is A - B - C, with the costs 1 and 5, and the edge router E at A.
func liveMesh(t *testing.T, o bubble.Options) (m *bubble.Mesh, toC, toE *bubble.Cable) {
	m = bubble.NewMesh(t, o, "A", "B", "C")
	m.Join("A", "B", 1)
	toC = m.Join("B", "C", 5)
	toE = m.AddEdge(o, "E").Join(m.Router("A"))
	m.Settle()
	return m, toC, toE
}

func TestLive_ViewsOfAMesh(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m, _, _ := liveMesh(t, bubble.Options{})
		a, b, e := m.Router("A"), m.Router("B"), m.Router("E")
		in := m.Router("C").Receiver("in", "q", 10)
		m.Router("C").Receiver("idle", "unused", 10)
		m.Settle()
		out := publishOn(e.Connect("out"), "q")
		sendSized(out.Peer, 3, 10)
		m.Soon()
		in.Write(peer.Disposition(amqp.RoleReceiver, 0, 2, true, messaging.Accepted))
		m.Soon()
		for _, r := range []*bubble.Router{a, b} {
			p.note("router", r.ID)
			p.add("node", r.Inside().Nodes(), "ID Self NextHop Cost ValidOrigins")
			p.addresses(r, "M0q", "M0unused")
			s := r.Inside().Snapshot()
			p.add("mesh", s.Mesh, "Joined Radius")
			p.add("route", s.Mesh.Routers, "")
			p.add("neighbor", s.Mesh.Neighbors, "ID Cost Lost Streams")
			p.add("edge", s.Edge, "Uplink Active Interior For In Out Tracked Edges Idle")
			p.add("measured", liveMobile(s.ByAddress), "Name In Gate NextHops")
			p.note("lists the dormant address:", slices.Contains(r.Inside().Addresses(), "M0unused"))
			var types []string
			for _, l := range liveLinks(r) {
				types = append(types, l.Type)
			}
			p.note("link types", slices.Compact(slices.Sorted(slices.Values(types))))
		}
		p.note("router E")
		p.addresses(e, "M0q")
		edge := e.Inside().Snapshot().Edge
		p.add("edge", edge, "Uplink Active Interior Tracked")
		p.note("has been active for a while:", edge.For > time.Second, "nodes:", e.Inside().Nodes())
		p.want(`
			router A
			node {ID=A Self=true}
			node {ID=B Cost=1}
			node {ID=C NextHop=B Cost=6}
			address {Key=M0q Distribution=balanced Remotes=1 RemoteRouters=[C] Senders=1 Ingress=3 Transit=3 Gate=open}
			address {Key=M0unused Distribution=balanced Remotes=1 RemoteRouters=[C] Gate=open}
			mesh {Joined=true Radius=2}
			route {ID=B NextHop=B Cost=1 Hops=1}
			route {ID=C NextHop=B Cost=6 Hops=2}
			neighbor {ID=B Cost=1}
			edge {Edges=1}
			measured {Name=q In=3 NextHops=1}
			measured {Name=unused NextHops=1}
			lists the dormant address: true
			link types [edge-downlink endpoint inter-router router-control]
			router B
			node {ID=A ValidOrigins=[C] Cost=1}
			node {ID=B Self=true}
			node {ID=C ValidOrigins=[A] Cost=5}
			address {Key=M0q Distribution=balanced Remotes=1 RemoteRouters=[C] Gate=open}
			address {Key=M0unused Distribution=balanced Remotes=1 RemoteRouters=[C] Gate=open}
			mesh {Joined=true Radius=1}
			route {ID=A NextHop=A Cost=1 Hops=1}
			route {ID=C NextHop=C Cost=5 Hops=1}
			neighbor {ID=A Cost=1}
			neighbor {ID=C Cost=5}
			edge {}
			measured {Name=q NextHops=1}
			measured {Name=unused NextHops=1}
			lists the dormant address: true
			link types [inter-router router-control]
			router E
			address {Key=M0q Distribution=balanced Senders=1 Ingress=3 Egress=3 Gate=open}
			edge {Uplink=true Active=true Interior=A Tracked=1}
			has been active for a while: true nodes: []`)

		nodes := a.Inside().Nodes()
		for _, n := range nodes {
			if (n.Link >= 0) != (n.ID == "B") {
				t.Errorf("router %s has link %d, but only B is a neighbour", n.ID, n.Link)
			}
		}
		if self := nodes[0]; !slices.Equal(self.Neighbors, []string{"B"}) || self.Changed.IsZero() || time.Since(self.Changed) < 2*time.Second {
			t.Errorf("the topology has not changed since the start, but the router says %+v", self)
		}
		for _, f := range a.Inside().Snapshot().Flows {
			if f.Peer == "E" && (f.RateIn < 10 || f.RateOut < 10) {
				t.Errorf("the edge router's connection has carried messages, but its flow is %+v", f)
			}
		}
	})
}

func TestLive_ManagementCannotCutRoutersApart(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		for _, r := range m.Routers() {
			st := r.Inside()
			p.note(st.All()[0].Dir(), st.CloseConnection(st.Connections()[0]))
			p.note(st.DetachLink(st.Links()[0]))
		}
		p.want(`
			in You are not allowed to perform this operation. No request can close a connection between routers. To close the connection to router B, delete its connector at router B.
			You are not allowed to perform this operation. Nobody can close a link between routers. To close the connection to router B, delete its connector at router B.
			out You are not allowed to perform this operation. No request can close a connection between routers. To close the connection to router A, delete the connector "cable0".
			You are not allowed to perform this operation. Nobody can close a link between routers. To close the connection to router A, delete the connector "cable0".`)
	})
}

func TestLive_ManagementEndsLinksAndConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		st, in := r.Inside(), r.Receiver("in", "q", 1)
		id := st.Links()[0]
		if err := st.DetachLink(id + 1); !errors.Is(err, management.ErrNotFound) {
			t.Errorf("detaching an unknown link: %v", err)
		}
		if err := st.DetachLink(id); err != nil {
			t.Fatal(err)
		}
		in.Want("the link is closed", "detach closed ~amqp:link:detach-forced")
		in.Write(peer.Detach(0, true))
		if list := liveLinks(r); len(list) > 0 || len(st.Links()) > 0 {
			t.Errorf("the link is still listed: %v", list)
		}
		if _, ok := st.Link(id); ok {
			t.Error("the link can still be read")
		}
		if err := st.CloseConnection(1); err != nil {
			t.Fatal(err)
		}
		in.Want("the connection is closed", "close ~amqp:connection:forced")
		time.Sleep(150 * time.Millisecond)
		if r.Connections() != 0 {
			t.Error("the router waits for a peer that does not answer")
		}
		for id, known := range []bool{false, true, false} {
			if err := st.CloseConnection(uint64(id)); (err == nil) != known {
				t.Errorf("closing connection %d: %v", id, err)
			}
		}
		if st.TraceConnection(1, true) == nil {
			t.Error("a connection that has ended can be traced")
		}
	})
}

func TestLive_TracesFramesAndMessages(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{LogLevels: logging.AtLeast(logging.Info)})
		st, in, out := r.Inside(), r.Receiver("in", "q", 10), &topicSender{Peer: r.Sender("out", "q")}
		publish := func(subject string) {
			out.send(true, &messaging.Message{Properties: &messaging.Properties{Subject: subject}})
		}
		trace := func(on bool) {
			if err := st.TraceConnection(1, on); err != nil {
				t.Fatal(err)
			}
			if c, _ := st.Connection(1); c.Traced != on {
				t.Errorf("Traced is %v", c.Traced)
			}
		}
		enable := func(m logging.Module) {
			if err := r.Logs().Set(logging.Setting{Module: m, Enable: new(logging.AtLeast(logging.Trace))}); err != nil {
				t.Fatal(err)
			}
			r.LogsChanged()
		}
		st.Find(1).LogMessages = 1 << slices.Index(config.ComponentNames, "subject")
		trace(true)
		publish("frame")
		enable(logging.Message)
		publish("both")
		trace(false)
		publish("message")
		enable(logging.Protocol)
		in.Write(peer.Detach(0, false))
		synctest.Wait()
		for _, l := range r.Logs().Recent(100) {
			if words := strings.Fields(l.Text); strings.HasPrefix(l.Text, "[C1]:") {
				p.note(l.Level, strings.Join(words[:min(len(words), 5)], " "))
			}
		}
		p.want(`
			info [C1]:FRAME: 0 -> [0] transfer
			info [C1]:FRAME: 0 -> [0] transfer
			trace [C1]: Sent Message{subject='both'}
			trace [C1]: Sent Message{subject='message'}
			trace [C1]:FRAME: 0 <- [0] detach
			trace [C1]:FRAME: 0 -> [0] detach`)
	})
}

func TestLive_ListsPoolsAndReplyAddresses(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{})
		st := r.Inside()
		pools := st.Pools()
		if !slices.EqualFunc(pools, buffers.Classes(), func(p management.Pool, c buffers.Class) bool { return p.Size == c.Size }) {
			t.Errorf("the pools are %+v", pools)
		}
		operator, _ := requester(r, "operator", 10, 100)
		operator.Attach(peer.Sending("requests", 1, "$management"))
		_, replyTo := requester(r, "client", 10, 100)
		publishOn(r.Connect("service"), "").send(true, addressedTo(replyTo, replyTo)...)
		if c := st.Receiving(replyTo); c == nil || c.ID != 2 || st.Receiving(replyTo+"x") != nil {
			t.Errorf("the reply address belongs to %+v", c)
		}
		rows := st.Traffic()
		if len(rows) != 1 || rows[0].Name != replyTo {
			t.Errorf("got %+v, want only the client's reply address", rows)
		}
		p.add("traffic", rows, "- Name")
		p.note("balances", st.Snapshot().Balances)
		p.want(`
			traffic {FromClients=2 ToClients=2 Distribution=balanced Dynamic=true Receivers=1 Balance={Received=2 Ended=[0 0 0 0 0 2 0 0] Messages={Received=2 Ended=[0 0 0 0 0 2 0 0]}}}
			balances []`)
	})
}

func TestLive_Subscriptions(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}}})
		r.Receiver("exact", "t/a", 10)
		r.Receiver("wildcard", "t/#", 10)
		r.Receiver("member", "$share/team/t/a", 1)
		r.Receiver("worker", "q", 10)
		picky := peer.Receiving("picky", 0, "t/a")
		picky.Source.Filter = filterSetOf(jmsSelectorCode, "colour = 'red'")
		r.Connect("picky").Attach(picky)
		publishOn(r.Connect("out"), "t/a").send(true, addressedTo("t/a", "t/a", "t/a")...)
		wait(1)
		p.add("subscription", r.Inside().Snapshot().Subscriptions, "- ID Key")
		p.add("traffic", r.Inside().Traffic(), "- Balance")
		p.want(`
			subscription {Kind=address Address=t/a Container=exact Connection=1 Receivers=1 Matched=3}
			subscription {Kind=address Address=t/a Filter=colour = 'red' Container=picky Connection=5 Receivers=1 Unmatched=3}
			subscription {Kind=shared Address=t/a Share=team Receivers=1 Waiting=2 Matched=3 Lifetime=shared}
			subscription {Kind=wildcard Address=t/# Container=wildcard Connection=2 Receivers=1 Matched=3}
			traffic {FromClients=3 ToClients=3 Name=t/a Distribution=topic Senders=1 Receivers=2}
			traffic {Name=q Distribution=balanced Receivers=1}
			traffic {ToClients=1 Name=$share/team/t/a Distribution=topic Receivers=1 Waiting=2}
			traffic {ToClients=3 Name=t/# Distribution=topic Receivers=1}`)
	})
}
