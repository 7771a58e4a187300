package pressure

import (
	"fmt"
	"net"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// brokers returns listeners for clients and a connector to each container, to which a link
// route leads that has its name.
func brokers(ports map[string]string) string {
	var more []string
	for name, port := range ports {
		more = append(more, fmt.Sprintf("connector {\n name: %[1]s\n host: 127.0.0.1\n port: %[2]s\n role: route-container\n}\n"+
			"linkRoute {\n prefix: %[1]s\n connection: %[1]s\n direction: in\n}\n"+
			"linkRoute {\n prefix: %[1]s\n connection: %[1]s\n direction: out\n}", name, port))
	}
	return harness.Listeners("maxSessions: 1000\n maxLinks: 100000", more...)
}

func port(t *testing.T, b *harness.Binary) string {
	_, port, err := net.SplitHostPort(b.Addr())
	must(t, err)
	return port
}

// Ten thousand routed links share one connection to a broker. Each carries messages, and what they have taken
// is given back when they go.
func TestRoutedLinksShareAConnection(t *testing.T) {
	rig.Parallel(t)
	n := sized(10_000, 1000)
	broker := harness.Start(t, harness.Listeners("maxSessions: 65535\n maxLinks: 100000"))
	b := harness.Start(t, brokers(map[string]string{"jobs": port(t, broker)}))
	b.WaitLog("Connection Opened", 1)
	in := receiver(t, session(t, broker.Addr()), "jobs", raw.ReceiverOptions{Credit: 1000})

	before, spent := b.Sample(), b.CPU()
	var links []*raw.Sender
	var s *raw.Session
	for i := range n {
		if i%1000 == 0 {
			s = session(t, b.Addr())
		}
		links = append(links, sender(t, s, "jobs", raw.SenderOptions{Name: fmt.Sprint(i)}))
	}
	attached, attaching := b.Sample(), b.CPU()-spent
	for range 3 {
		for _, l := range links {
			must(t, l.Send(raw.Data(make([]byte, small)), false))
		}
	}
	for _, l := range links {
		must(t, l.WaitSettled(3))
	}
	must(t, in.WaitMessages(3*n))
	report(t, "%d routed links over one connection: %d bytes and %v of processor time for each; %v for each message",
		n, (attached.RSS-before.RSS)/int64(n), attaching/time.Duration(n), (b.CPU()-spent-attaching)/time.Duration(3*n))
	if v := b.Metrics()["sluice_connections"]; v != float64(1+(n+999)/1000) {
		t.Errorf("there are %v connections", v)
	}
}

// A broker that stops reading holds up its own links, and nobody else: neither those of another broker, nor
// an address, though the client has some of them in one session.
func TestBrokerThatStopsReading(t *testing.T) {
	rig.Parallel(t)
	const large = 64 << 20
	stuck, well := harness.Start(t, harness.Loopback), harness.Start(t, harness.Loopback)
	b := harness.Start(t, brokers(map[string]string{"stuck": port(t, stuck), "well": port(t, well)}))
	b.WaitLog("Connection Opened", 2)
	lost := receiver(t, session(t, stuck.Addr()), "stuck", raw.ReceiverOptions{Credit: 10_000})
	others := []*raw.Receiver{
		receiver(t, session(t, well.Addr()), "well", raw.ReceiverOptions{Credit: 1000}),
		receiver(t, session(t, b.Addr()), "address", raw.ReceiverOptions{Credit: 1000}),
	}
	c := dial(t, b.Addr(), raw.Options{})
	up := sender(t, c.MustSession(), "stuck", raw.SenderOptions{Name: "stream"})
	s := c.MustSession()
	few := sender(t, s, "stuck", raw.SenderOptions{})
	out := []*raw.Sender{sender(t, s, "well", raw.SenderOptions{}), sender(t, s, "address", raw.SenderOptions{})}
	must(t, up.WaitCredit(1))
	must(t, few.WaitCredit(1))

	stuck.Pause()
	defer stuck.Resume()
	sent := make(chan error, 1)
	go func() { sent <- up.Stream(large, raw.NewNoise(1), false) }()
	b.WaitMetric(`sluice_stage_bytes{stage="session"}`, "something waits", func(v float64) bool { return v > 0 })
	given := few.Credit()
	for range given {
		must(t, few.Send(raw.Data(make([]byte, small)), false))
	}
	n := sized(200_000, 20_000)
	for range n {
		for _, l := range out {
			must(t, l.Send(raw.Data(make([]byte, small)), false))
		}
	}
	for i, r := range others {
		must(t, r.WaitMessages(n))
		must(t, out[i].WaitSettled(n))
	}
	b.CheckBuffers(t, compactRatio*bound(1, 1, 2))
	rss := b.RSS()
	report(t, "%d messages each to another broker and an address, beside a broker that does not read: RSS %s", n, mib(rss))
	rig.RecordMemory(t, "RSS", rss)
	stuck.Resume()
	must(t, <-sent)
	must(t, lost.WaitMessages(1+given))
	must(t, up.WaitSettled(1))
	must(t, few.WaitSettled(given))
}
