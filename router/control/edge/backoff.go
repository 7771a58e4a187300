package edge

import (
	"time"

	"sluice/router/peer/uplink"
)

// A backoff delays the next attach of a proxy (a link on the uplink that stands in for local clients) that was refused or
// lost. Each direction has its own backoff, because a policy may allow sending to an address and forbid receiving from it.
type backoff struct {
	until  time.Time
	delay  time.Duration
	denied bool   // the interior router's policy has refused the proxy
	reason string // why the interior router has refused the proxy; empty if it has not. The Agent sets it.
}

// denied is the Lost event for a proxy that the interior router's policy forbids.
type denied struct{ Lost }

// policyChanged is the event that the interior router may now allow proxies that it has denied.
type policyChanged struct{}

func (policyChanged) event() {}

// RetryDenied shortens the backoff of the links that the interior router's policy has refused. Call it when that policy may
// have changed.
func (a *Agent) RetryDenied() { a.tell(news{event: policyChanged{}}) }

// restartDeniedBackoffs gives each denied proxy the shortest delay again. If the interior router gets the new policy later
// than this router, a further attempt follows soon.
func (e *Engine) restartDeniedBackoffs() {
	for key, s := range e.addresses {
		for d, b := range s.backoff {
			if b != nil && b.denied && e.backsOff(s, uplink.Direction(d)) {
				b.until = e.now.Add(lostTime)
				b.delay = lostTime
				e.awaitBackoffs(key, s)
			}
		}
	}
}

// endDiscovery is the action that notifies an address that no receivers behind the uplink will be reported, so that its
// senders need not wait.
type endDiscovery struct{ key string }

func (endDiscovery) action() {}

func (e *Engine) lost(ev Lost, isDenied bool) {
	s := e.proxy(ev.Uplink, ev.Proxy)
	d := ev.Proxy.Direction
	if s == nil {
		return
	}
	e.answered(s, d)
	e.gone(s, d)
	e.setRoom(s, d, needsNone)
	delay := lostTime
	if last := s.backoff[d]; last != nil {
		delay = min(2*last.delay, lostMost)
	}
	s.backoff[d] = &backoff{until: e.now.Add(delay), delay: delay, denied: isDenied}
	e.awaitBackoffs(ev.Proxy.Key, s)
}

// backsOff reports whether a proxy was refused or lost not long ago.
func (e *Engine) backsOff(s *state, d uplink.Direction) bool {
	return s.backoff[d] != nil && e.now.Before(s.backoff[d].until)
}

// awaitBackoffs schedules another check of an address for the time when its next backoff ends. Meanwhile, senders do not
// wait for a proxy that was denied.
func (e *Engine) awaitBackoffs(key string, s *state) {
	for _, d := range [...]uplink.Direction{uplink.In, uplink.Out} {
		if !e.backsOff(s, d) {
			if !s.want[d] {
				s.backoff[d] = nil // the next client starts with the shortest delay
			}
			continue
		}
		b := s.backoff[d]
		if _, due := e.again[key]; !due || b.until.Before(s.at) {
			s.at, e.again[key] = b.until, struct{}{}
		}
		if d == uplink.Out && b.denied && s.want[d] {
			e.do(endDiscovery{key})
		}
	}
}
