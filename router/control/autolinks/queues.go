package autolinks

import (
	"maps"
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/broker/containers"
	"sluice/router/control/config"
)

// A queueKey is the address and the direction that an auto-link serves.
type queueKey struct {
	name address.Address
	in   bool
}

// index adds an auto-link to a.queues, or removes it if present is false. The caller holds a.mu. Readers hold the lock of a
// connection and so cannot take a.mu, which is why a stored map is replaced and never changed.
func (a *Agent) index(id uint64, cfg *config.AutoLink, present bool) {
	key := queueKey{cfg.Serves(a.identity), cfg.In}
	next := map[uint64]config.AutoLink{}
	maps.Copy(next, a.serving(key))
	delete(next, id)
	if present {
		next[id] = *cfg
	} else {
		a.kinds.Delete(id)
	}
	if len(next) == 0 {
		a.queues.Delete(key)
	} else {
		a.queues.Store(key, next)
	}
}

func (a *Agent) serving(key queueKey) map[uint64]config.AutoLink {
	v, _ := a.queues.Load(key)
	byID, _ := v.(map[uint64]config.AutoLink)
	return byID
}

// Queue returns the attach of the auto-link that serves an address at a container, for a transacted client that needs its
// own link to the same queue. Both results are nil if there is no such auto-link. It takes no lock.
func (a *Agent) Queue(at *containers.Container, name address.Address, in bool) (*frames.Attach, *amqp.Error) {
	byID := a.serving(queueKey{name, in})
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		cfg := byID[id]
		if !selector(&cfg).Selects(at) {
			continue
		}
		if refusal := at.Authorize(in, cfg.Address); refusal != nil {
			return nil, refusal
		}
		attach, err := attachFrame(&cfg, a.identity.ID, a.kindAt(at, id, &cfg))
		if err != nil {
			return nil, amqp.Errorf(amqp.CondInternalError, "%v", err)
		}
		if in && slices.Contains(attach.Source.Capabilities, "topic") {
			return nil, amqp.Errorf(amqp.CondNotImplemented, "the autoLink of the waypoint %.256q is a subscription, which a transacted receiver cannot share; use a queue", cfg.Address)
		}
		return attach, nil
	}
	return nil, nil
}

// kindAt returns the result of the last probe of an auto-link, or nodeUnknown if there is none or the container needs no
// probe.
func (a *Agent) kindAt(at *containers.Container, id uint64, cfg *config.AutoLink) nodeKind {
	if kind, known := a.kinds.Load(id); known && needsProbe(at.Conn, cfg) {
		return kind.(nodeKind)
	}
	return nodeUnknown
}
