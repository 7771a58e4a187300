package edge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/router/peer/uplink"
)

// A Refusal is a proxy that clients need and the interior router does not allow.
type Refusal struct {
	uplink.Proxy
	Reason string
	// Forbidden is when the policy first refused the link. It is zero for any other reason, such as a limit.
	Forbidden time.Time
}

// Refusals returns the refused proxies of the active uplink, sorted by address.
func (a *Agent) Refusals() (list []Refusal) {
	a.mu.Lock()
	for _, r := range a.refusals {
		list = append(list, r)
	}
	a.mu.Unlock()
	slices.SortFunc(list, func(a, b Refusal) int { return cmp.Compare(a.Key, b.Key) })
	return list
}

// trackRefusal updates a.refusals for an event. It is called before the engine handles the event.
func (a *Agent) trackRefusal(n news) {
	a.mu.Lock()
	defer a.mu.Unlock()
	event := n.event
	switch ev := event.(type) {
	case noRoom:
		event, a.noRoom = ev.Lost, reason(n.refusal)
	case denied:
		event = ev.Lost
	}
	switch ev := event.(type) {
	case Lost:
		if s := a.engine.proxy(ev.Uplink, ev.Proxy); s != nil && s.here[ev.Proxy.Direction] && n.refusal != nil {
			r := Refusal{Proxy: ev.Proxy, Reason: reason(n.refusal)}
			if _, byPolicy := n.event.(denied); byPolicy {
				r.Forbidden = cmp.Or(a.refusals[ev.Proxy].Forbidden, time.Now())
			}
			a.refusals[ev.Proxy] = r
		}
	case Answered:
		delete(a.refusals, ev.Proxy)
	case Down:
		if ev.Uplink == a.engine.active {
			clear(a.refusals)
		}
	}
}

func reason(refusal *amqp.Error) string {
	return fmt.Sprintf("%.400s", cmp.Or(refusal.Description, string(refusal.Condition)))
}

// keepReason stores the reason for a refusal with the backoff that the engine has just begun for it.
func (a *Agent) keepReason(n news) {
	lost, isLost := n.event.(Lost)
	if ev, ok := n.event.(denied); ok {
		lost = ev.Lost
		isLost = true
	}
	if s := a.engine.proxy(lost.Uplink, lost.Proxy); isLost && s != nil && n.refusal != nil {
		s.backoff[lost.Proxy.Direction].reason = reason(n.refusal)
	}
}

// recallRefusal lists a proxy as refused again if a client needs it during its backoff. Otherwise the refusal would stay hidden
// until the next attempt, which a short-lived client never sees.
func (a *Agent) recallRefusal(p uplink.Proxy) {
	b := a.engine.addresses[p.Key].backoff[p.Direction]
	if b == nil || b.reason == "" {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	r := Refusal{Proxy: p, Reason: b.reason}
	if b.denied {
		r.Forbidden = cmp.Or(a.refusals[p].Forbidden, time.Now())
	}
	a.refusals[p] = r
}

func (a *Agent) forgetRefusal(p uplink.Proxy) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.refusals, p)
}
