package autolinks

import (
	"maps"
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/containers"
	"sluice/router/control/config"
)

// A queueKey is what an auto-link serves.
type queueKey struct {
	name address.Address
	in   bool
}

// index enters an auto-link in a.queues, or takes it out. It is called with mu held. Readers have the lock of a
// connection and cannot take mu, so a stored map is never changed.
func (a *Agent) index(id uint64, cfg *config.AutoLink, present bool) {
	key, next := queueKey{cfg.Serves(a.identity), cfg.In}, map[uint64]config.AutoLink{}
	maps.Copy(next, a.serving(key))
	if delete(next, id); present {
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
		if !(containers.Selector{ID: cfg.ContainerID, Name: cfg.Connection}).Selects(at) {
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

// kindAt is what the last probe of an auto-link has found, if the container needs one.
func (a *Agent) kindAt(at *containers.Container, id uint64, cfg *config.AutoLink) nodeKind {
	if kind, known := a.kinds.Load(id); known && needsProbe(at.Conn, cfg) {
		return kind.(nodeKind)
	}
	return nodeUnknown
}
