package main

import (
	"bytes"
	"io"
	"os/exec"
	"regexp"
	"runtime"
	"testing"
	"time"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
)

// NATS takes part if nats-server is in PATH.
func TestWorkloadsDeliverEverything(t *testing.T) {
	o := smoke(t)
	o.nats, _ = exec.LookPath("nats-server")
	servers, err := o.servers()
	if err != nil {
		t.Fatal(err)
	}
	b := &bench{dir: t.TempDir(), divide: 100}
	for _, w := range workloads(b.divide) {
		t.Run(w.name, func(t *testing.T) {
			for i, r := range b.measureWorkload(t.Context(), w, servers, 2, time.Second) {
				s := servers[i]
				if r.err != nil || s.supports(w) != (len(r.rounds) > 0) {
					t.Fatalf("%s: %d rounds, error %v", s.name, len(r.rounds), r.err)
				}
				for _, o := range r.rounds {
					if (o.Messages == 0) != (w.pattern == idle) || (o.P50 > 0) != w.measuresLatency() ||
						!s.presettled && o.Elapsed < w.rtt || runtime.GOOS == "linux" && o.Peak == 0 {
						t.Errorf("%s: %+v", s.name, o)
					}
				}
			}
		})
	}
}

func TestReportWithBaselineAndFailingPeer(t *testing.T) {
	o := smoke(t)
	o.workloads, o.round, o.only, o.scale = true, time.Second, "sender, batched|1 KiB", false
	o.baseline, o.qdrouterd = harness.Path(t), "false"
	var out bytes.Buffer
	if err := run(t.Context(), &out, io.Discard, o); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`sluice \| +baseline \| Qpid Dispatch`, `batched( \| +[\d.,]+){2} \| +failed`, `1 KiB( +\| +[\d.,]+){4} ×`} {
		if !regexp.MustCompile(want).Match(out.Bytes()) {
			t.Errorf("no match for %s in\n%s", want, &out)
		}
	}
}

func TestDuplicateDoesNotHideLoss(t *testing.T) {
	load := newTraffic(t.Context(), workload{}, &deployment{server: server{presettled: true}})
	load.sent.Store(3)
	for _, sequence := range []uint64{1, 2, 2} {
		load.record(0, stamp{sequence: sequence})
	}
	if load.awaitDelivery() == nil {
		t.Error("messages 1, 2, 2 passed for 1, 2, 3")
	}
}

func TestMessageHasAllSections(t *testing.T) {
	sent := message{to: "a", replyTo: "b", size: 100, stamp: stamp{7, 8, 9}}
	m, err := messaging.DecodeMessage(sent.appendAMQP(nil, false))
	if err != nil {
		t.Fatal(err)
	}
	if s, _ := parseStamp(m.Data[0]); s != sent.stamp || len(m.Data[0]) != 100 || m.Header.TTL != messageTTL ||
		len(m.MessageAnnotations) != 2 || m.Properties.ReplyTo != "b" || len(m.ApplicationProperties) != 3 {
		t.Errorf("decoded %+v", m)
	}
}

func TestClientAnswersDrain(t *testing.T) {
	l := &clientLink{deliveryCount: 3}
	c := &amqpClient{sender: l, attached: map[uint32]*clientLink{0: l}}
	f := frames.Flow{IncomingWindow: 10, HasHandle: true, HasDeliveryCount: true, LinkCredit: 250, HasLinkCredit: true, Drain: true}
	if err := c.handleFlowLocked(f.Append(nil)); err != nil || len(c.out) == 0 {
		t.Fatalf("no answer, error %v", err)
	}
	if _, err := f.Decode(c.out[frames.HeaderSize:]); err != nil || f.DeliveryCount != 250 || f.LinkCredit != 0 || c.canSendLocked() {
		t.Errorf("answer %+v, error %v", f, err)
	}
}
