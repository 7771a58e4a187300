package e2e

import (
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A producer that sends a batch and closes at once gets no second window.
func TestFirstWindow(t *testing.T) {
	for _, c := range []struct {
		name                       string
		frame, sessionBytes, limit int64
		maxFrames, want            uint32
	}{
		{name: "default frames", frame: 16 << 10, want: 256},
		{name: "larger frames", frame: 64 << 10, want: 256},
		{name: "at most four budgets", frame: 1 << 20, want: 16},
		{name: "configured budget", frame: 64 << 10, sessionBytes: 2 << 20, want: 32},
		{name: "configured frames", frame: 64 << 10, maxFrames: 100, want: 100},
		{name: "large memory limit", frame: 64 << 10, limit: 2 << 30, want: 256},
		{name: "small memory limit", frame: 64 << 10, limit: 64 << 20, want: 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := bubble.Options{Limits: config.Default("test").Listeners[0].Limits, MemoryLimit: c.limit}
				o.Limits.MaxFrameSize, o.Limits.MaxSessionFrames = uint32(c.frame), c.maxFrames
				if c.sessionBytes != 0 {
					o.Limits.SessionBytes = c.sessionBytes
				}
				p := bubble.New(t, o).Dial()
				p.Handshake(Open("c"))
				if got := p.BeginSession(0, Begin()).IncomingWindow; got != c.want {
					t.Errorf("the first window has %d frames, want %d", got, c.want)
				}
			})
		})
	}
}
