package raw

import (
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

// stalled returns a session whose peer reads nothing.
func stalled(t *testing.T) *Session {
	near, _ := net.Pipe()
	c := &Conn{nc: near}
	c.cond = sync.NewCond(&c.mu)
	c.wg.Go(c.write)
	t.Cleanup(c.Abort)
	return &Session{c: c}
}

func TestEndedConnectionBuffersNothing(t *testing.T) {
	s := stalled(t)
	in := s.MustReceiver("q", ReceiverOptions{Async: true})
	s.c.Abort()
	if _, err := s.Receiver("q", ReceiverOptions{Async: true}); err == nil {
		t.Error("a receiver was attached")
	}
	if _, err := s.Sender("q", SenderOptions{Async: true}); err == nil {
		t.Error("a sender was attached")
	}
	in.AddCredit(1)
	s.c.Write([]byte("bytes"))
	if len(s.c.out) != 0 || len(s.unanswered) != 1 {
		t.Errorf("%d bytes and %d attaches wait, want 0 and 1", len(s.c.out), len(s.unanswered))
	}
}

func TestAttachesWaitForAPeerThatDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stalled(t)
		name := strings.Repeat("n", outLimit/10)
		for range 100 {
			if _, err := s.Receiver("q", ReceiverOptions{Name: name, Async: true}); err != nil {
				return
			}
		}
		t.Error("ten times the output limit was buffered")
	})
}
