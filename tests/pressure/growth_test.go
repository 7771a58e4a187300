package pressure

import (
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// A sender earns credit with small messages and then sends large ones to an
// address whose receiver takes nothing. The credit stands, so the session window
// and the link's byte budget are what bounds the memory.
func TestGrowth_CreditEarnedWithSmallMessages(t *testing.T) {
	rig.Parallel(t)
	const large = 100_000      // bytes, less than unboundBytes
	const elasticWindow = 2048 // frames
	b := harness.Start(t, smallFrames)
	in := receiver(t, session(t, b.Addr()), "q", raw.ReceiverOptions{})
	in.AddCredit(1000)
	conn := dial(t, b.Addr(), raw.Options{})
	out := sender(t, conn.MustSession(), "q", raw.SenderOptions{})
	for range 1000 {
		must(t, out.Send(raw.Data(make([]byte, small)), false))
	}
	must(t, out.WaitSettled(1000))
	must(t, out.WaitCredit(100)) // it is topped up when half has been used
	go func() {
		message := raw.Data(make([]byte, large))
		for out.Send(message, false) == nil {
		}
	}()
	last := -1.0
	var m map[string]float64
	harness.Eventually(harness.Patience, func() bool {
		time.Sleep(200 * time.Millisecond)
		m = b.Metrics()
		v := m["sluice_buffer_bytes"]
		same := v == last
		last = v
		return same
	})
	session, content := int64(m[`sluice_stage_bytes{stage="session"}`]), int64(m[`sluice_stage_bytes{stage="content"}`])
	buffers := int64(m["sluice_buffer_bytes"])
	report(t, "messages grow from %d to %d bytes: session %s, content %s, buffers %s", small, large, mib(session), mib(content), mib(buffers))
	// Small frames have widened the window, and large ones may fill it once.
	if limit := int64(elasticWindow * maxFrameSize); session > limit {
		t.Errorf("%s in the session, the formula allows %s", mib(session), mib(limit))
	}
	if limit := int64(linkBytes + unboundBytes); content > limit {
		t.Errorf("%s of content, the formula allows %s", mib(content), mib(limit))
	}
	// What is held is counted, or else the high mark would mean little.
	if waiting := m["sluice_deliveries_waiting"]; float64(content) < waiting*large {
		t.Errorf("%d bytes are counted for %v waiting messages of %d", content, waiting, large)
	}
	if full := m["sluice_addresses_full"]; (content >= waitingHigh) != (full == 1) {
		t.Errorf("%s wait, and %v addresses are full", mib(content), full)
	}
	if err := conn.Err(); err != nil || out.Detached() != nil {
		t.Errorf("the sender was punished: %v", err)
	}
	conn.Abort()
}
