package pressure

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// Eight streams of 100 MB to receivers that do not read cost a session window and
// an outgoing threshold each. A session with one sending link gets no overflow.
func TestStalledStreamsStayWithinTheirWindows(t *testing.T) {
	rig.Parallel(t)
	t.Run("frames of 16 KiB", func(t *testing.T) { stallStreams(t, smallFrames, 16<<10, 64<<20) })
	t.Run("chosen frames", func(t *testing.T) {
		config := strings.Replace(harness.Loopback, "id: test", "id: test\n memoryLimit: 2Gi", 1)
		stallStreams(t, config, 47<<10, 192<<20) // as above, twice the eight windows
	})
}

// streamAll is the section for tests whose bounds are those of streamed messages.
const streamAll = "address {\n pattern: #\n wholeBytes: 0\n}\n"

// stallStreams checks the formula of sizing.md, in which a session's first window has 256 frames.
func stallStreams(t *testing.T, config string, frameSize, maxBuffers int64) {
	const streams, size = 8, 100_000_000
	window := 256 * frameSize
	const inSessions = `sluice_stage_bytes{stage="session"}`
	b := harness.Start(t, config+streamAll)
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	var conns []*raw.Conn
	for i := range streams {
		address := fmt.Sprint("stalled.", i)
		in := dial(t, b.Addr(), raw.Options{ReadBuffer: 64 << 10})
		receiver(t, in.MustSession(), address, raw.ReceiverOptions{Credit: 10})
		in.Pause()
		c := dial(t, b.Addr(), raw.Options{})
		if got := int64(c.Remote().MaxFrameSize); got != frameSize {
			t.Fatalf("the router takes frames of %d bytes, want %d", got, frameSize)
		}
		out := sender(t, c.MustSession(), address, raw.SenderOptions{})
		conns = append(conns, c, in)
		wg.Go(func() {
			if out.Stream(size, raw.NewNoise(uint32(i)), false) == nil {
				t.Errorf("stream %d was taken in full", i)
			}
		})
	}
	b.WaitMetric("sluice_links_held", "8", is(streams))
	last := -1.0
	b.WaitMetric(inSessions, "a steady value", func(v float64) bool {
		time.Sleep(200 * time.Millisecond)
		steady := v > 0 && v == last
		last = v
		return steady
	})
	s := b.Sample()
	windows := int64(s.Metrics[inSessions])
	staged := windows + int64(s.Metrics[`sluice_stage_bytes{stage="content"}`]+s.Metrics[`sluice_stage_bytes{stage="outgoing"}`])
	limit := bound(streams, streams, 2*streams) + streams*(window-sessionBytes+frameSize-maxFrameSize)
	report(t, "%d stalled streams of 100 MB: stages %s, buffers %s, peak RSS %s; formula %s",
		streams, mib(staged), mib(int64(s.Metrics["sluice_buffer_bytes"])), mib(s.Peak), mib(limit))
	if windows > streams*window || staged > limit {
		t.Errorf("%s in sessions and %s in all stages, want at most %s and %s", mib(windows), mib(staged), mib(streams*window), mib(limit))
	}
	// Without paced writes, the receiver's socket takes megabytes, so the stream stalls at any point of a later window.
	if windows <= streams*window/2 && !harness.Portable {
		t.Errorf("only %s in sessions, so the first windows have fewer than 256 frames of %d bytes", mib(windows), frameSize)
	}
	b.CheckBuffers(t, maxBuffers)
	rig.RecordMemory(t, "peak RSS", s.Peak)
	for _, c := range conns {
		c.Abort()
	}
	b.WaitMetric(inSessions, "0", is(0))
	b.WaitMetric(`sluice_stage_bytes{stage="outgoing"}`, "0", is(0))
	b.WaitMetric("sluice_buffer_bytes", "nearly nothing", func(v float64) bool { return v < 2<<20 })
}
