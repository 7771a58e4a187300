package e2e

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// subscribeDurably attaches the link "sub" of the container "client". The filters are pairs of a descriptor and a value.
func subscribeDurably(at *bubble.Router, topic string, filters ...encoding.Described) *Peer {
	in, a := at.Connect("client"), Receiving("sub", 0, topic)
	a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
	for _, f := range filters {
		a.Source.Filter, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("f"), Value: f}})
	}
	in.Attach(a)
	in.Write(Flow(0, 0, 10))
	wait(1)
	return in
}

// publishWhileAbsent has a durable subscriber come and go, and returns a publisher whose first message waits for it.
func publishWhileAbsent(p topicPath, filters ...encoding.Described) *topicSender {
	subscribeDurably(p.far, "t/a", filters...).Drop()
	wait(1)
	out := publishOn(p.near.Connect("out"), "t/a")
	out.send(false, &messaging.Message{Properties: &messaging.Properties{Subject: "x"}})
	wait(10)
	wantFrames(out.Peer, "disposition", 0)
	return out
}

func TestDurable_GetsWhatItHasMissed(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishWhileAbsent(p)
		in := subscribeDurably(p.far, "t/a")
		in.Until("", "transfer delivery-id=0")
		in.Write(Accept(0))
		wait(1)
		out.Until("", "disposition first=0 settled state=accepted")
	})
}

func TestDurable_AbandonmentRejects(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishWhileAbsent(p)
		time.Sleep(config.DefaultAddress().KeepSubscription)
		out.Until("", "disposition first=0 settled ~state=rejected[@29([sluice:subscription-abandoned")
		if lost := lostMessages(p.routers...); lost != 1 {
			p.Errorf("%d messages count as lost", lost)
		}
	})
}

// An edge router without an uplink cannot tell whether a subscription has workers, so it keeps the subscription until it can.
func TestDurable_OutlastsAnOutageOfTheUplink(t *testing.T) {
	keep := config.DefaultAddress().KeepSubscription
	for _, workerStays := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := bubble.NewMesh(t, topicOptions, "A")
			hub, site := m.Router("A"), m.AddEdge(topicOptions, "E")
			line := site.Join(hub)
			m.Settle()
			in := subscribeDurably(hub, "t/a")
			out := publishOn(site.Connect("out"), "t/a")
			line.Cut()
			if !workerStays {
				in.Drop()
			}
			out.send(false, addressedTo("")...)
			time.Sleep(3*keep - time.Second)
			out.send(false, addressedTo("")...)
			wantFrames(out.Peer, "disposition", 0)

			site.Join(hub)
			m.Settle()
			if workerStays {
				wantFrames(in, "transfer", 2)
				in.Write(Accept(0), Accept(1))
				wait(1)
				out.Until("", "disposition first=0 ~state=accepted")
				if lost := lostMessages(hub, site); lost != 0 {
					t.Errorf("%d messages count as lost", lost)
				}
				return
			}
			time.Sleep(keep - time.Minute)
			wantFrames(out.Peer, "disposition", 0)
			time.Sleep(time.Minute)
			out.Until("its time has run since the uplink returned", "disposition first=0 ~state=rejected[@29([sluice:subscription-abandoned")
		})
	}
}

// A JMS client looks the subscription up with an attach that has no source, and closes that link.
func TestDurable_Unsubscribe(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishWhileAbsent(p)
		for _, container := range []string{"stranger", "client"} {
			wantFrames(out.Peer, "disposition", 0)
			in, a := p.far.Connect(container), Receiving("sub", 0, "")
			a.Source = nil
			in.Write(a)
			in.Until("", "attach")
			in.Write(Detach(0, true))
			wait(5)
		}
		out.Until("", "disposition first=0 settled state=accepted")
	})
}

func TestDurable_NewSelectorReplacesTheSubscription(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishWhileAbsent(p, encoding.Described{Descriptor: jmsSelectorCode, Value: "JMSType = 'x'"})
		in := subscribeDurably(p.far, "t/a", encoding.Described{Descriptor: jmsSelectorCode, Value: "JMSType <> 'y'"})
		wait(5)
		out.Until("", "disposition first=0 settled state=accepted")
		wantFrames(in, "transfer", 0)
	})
}

func TestDurable_NoLocal(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		in := subscribeDurably(p.far, "t/a", encoding.Described{Descriptor: noLocalCode, Value: "x"})
		own := publishOn(p.near.Connect("client"), "t/a")
		own.send(false, &messaging.Message{})
		wait(2)
		own.Until("", "disposition first=0 settled state=accepted")
		wantFrames(in, "transfer", 0)
		publishOn(p.near.Connect("other"), "t/a").send(true, &messaging.Message{})
		wait(2)
		wantFrames(in, "transfer", 1)
	})
}

// Senders at Qpid Dispatch reach only the receivers of the topic itself.
func TestDurable_IsLiveIfNotKept(t *testing.T) {
	onTopicPaths(t, topicOptionsWithoutKeeping, func(p topicPath) {
		subscribeDurably(p.far, "t/a")
		var keys []string
		for _, row := range p.far.Inside().Subscriptions() {
			keys = append(keys, row.Key)
		}
		if !slices.Equal(keys, []string{"M0t/a"}) {
			p.Errorf("the subscriptions have the addresses %q", keys)
		}
	})
}

// A worker that closes its link while another is attached must not close the subscription when that one disconnects.
func TestDurable_CloseBesideAnotherWorker(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishOn(p.near.Connect("out"), "t/a")
		const source = "$share/s/t/a"
		closing, other := subscribeDurably(p.far, source), subscribeDurably(p.far, source)
		closing.Write(Detach(0, true))
		wait(1)
		other.Drop()
		wait(1)
		out.send(false, &messaging.Message{})
		wait(10)
		wantFrames(out.Peer, "disposition", 0)
		subscribeDurably(p.far, source).Until("", "transfer delivery-id=0")
	})
}

// All remote subscriptions are absent in a network outage. Only those with a backlog divide the watermarks.
func TestShared_ManyOutlastTheirWorkers(t *testing.T) {
	const subscriptions, backlog = 100, 200
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topicOptions)
		source := func(i int) string { return fmt.Sprintf("$share/s/t/%d", i) }
		for i := range subscriptions {
			r.Receiver("worker", source(i), 0).Drop()
			synctest.Wait()
		}
		out := publishOn(r.Connect("out"), "t/0")
		for range backlog {
			out.send(false, &messaging.Message{})
		}
		wait(1)
		in := r.Receiver("worker", source(0), 0)
		in.Write(Flow(0, 0, backlog))
		wait(1)
		wantFrames(in, "transfer", backlog)
	})
}

func TestDurable_UnsubscribeIsRefusedBesideAWorker(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		subscribeDurably(p.far, "t/a")
		for _, r := range p.routers {
			in, a := r.Connect("client"), Receiving("sub", 0, "")
			a.Source = nil
			in.Write(a)
			in.Until(r.ID, "detach closed ~condition=amqp:resource-locked")
		}
	})
}
