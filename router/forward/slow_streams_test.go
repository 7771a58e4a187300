package forward

import (
	"testing"
	"time"
)

// Two routers that sweep at the same moment do so in either order.
func TestNoticeOfStreamOutlastsTheNextSweep(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Second: true, 1100 * time.Millisecond: true, 2 * time.Second: false} {
		s := &subscriber{a: NewAddress("M0topic", Treatment{}, Hooks{})}
		s.a.lock()
		s.handleStreamingNotice(nil)
		if got := s.sweepStreaming(now(nil)+int64(age), nil); got != want {
			t.Errorf("%v after a notice, the worker counts as busy: %v, want %v", age, got, want)
		}
		s.a.release()
	}
}
