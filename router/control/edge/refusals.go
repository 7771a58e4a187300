package edge

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/amqp"
	"sluice/router/uplink"
)

// A Refusal is a proxy that clients need and the interior router does not allow.
type Refusal struct {
	uplink.Proxy
	Reason string
}

// Refusals returns the refused proxies of the active uplink, sorted by address.
func (a *Agent) Refusals() (list []Refusal) {
	a.mu.Lock()
	for p, reason := range a.refusals {
		list = append(list, Refusal{p, reason})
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
			a.refusals[ev.Proxy] = reason(n.refusal)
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

func (a *Agent) forgetRefusal(p uplink.Proxy) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.refusals, p)
}
