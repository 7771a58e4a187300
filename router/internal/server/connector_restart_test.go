package server

import (
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/router/internal/shutdown"
)

func TestExpectRestarts(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	synctest.Test(t, func(t *testing.T) {
		expected := expectRestarts()
		for i, step := range []struct {
			after time.Duration
			err   error
			want  bool
		}{
			{0, &net.DNSError{IsNotFound: true}, true},
			{restartGrace - time.Second, refused, true},
			{time.Second, refused, false},
			{time.Hour, shutdown.Error(amqp.CondConnectionForced), true},
			{time.Second, refused, true},
			{time.Second, io.EOF, false}, // a crash
			{time.Second, refused, false},
			{0, amqp.Errorf(amqp.CondConnectionForced, "closed by management"), false},
		} {
			time.Sleep(step.after)
			if got := expected(step.err); got != step.want {
				t.Errorf("step %d, %v: expected is %v", i, step.err, got)
			}
		}
	})
}
