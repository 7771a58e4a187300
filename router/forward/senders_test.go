package forward

import (
	"testing"

	"sluice/amqp/transport"
	"sluice/links"
)

type wakeCounter int

func (n *wakeCounter) GateChanged(*transport.Conn) { *n++ }

func TestSenders_WaiterIsWokenOnce(t *testing.T) {
	var s senders
	var woken wakeCounter
	if full, _ := s.await(&woken); full {
		t.Error("it waits at an open gate")
	}
	s.set(links.GateFull, nil)
	_, first := s.await(&woken)
	_, second := s.await(&woken)
	s.set(links.GateFull, nil)
	if !first || second || woken != 0 {
		t.Errorf("added: %v, then %v; woken %d times at the full gate", first, second, woken)
	}
	s.reopen(nil)
	s.reopen(nil)
	if woken != 1 {
		t.Errorf("woken %d times", woken)
	}
}
