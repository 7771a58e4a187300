package treatment

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/forward"
	"sluice/router/qd"
)

// Rules say how addresses are treated. They come from files, and from management
// while the router runs. They are asked when an address comes into being, not for
// every message.
type Rules struct {
	mu       sync.RWMutex // guards the fields below
	tree     *address.Tree[forward.Treatment]
	fallback forward.Treatment
	entities map[uint64]*addressEntity
	byName   map[string]uint64
	byMatch  map[address.Pattern]uint64
	next     uint64
	removed  map[address.Pattern]config.Address // by management, of those in files
}

// addressEntity is an address entity.
type addressEntity struct {
	config.Address
	managed bool // made by management
}

// New returns the rules of a configuration.
func New(c *config.Config) *Rules {
	r := &Rules{removed: make(map[address.Pattern]config.Address)}
	r.Load(c)
	return r
}

// Load puts the address entities of files into force. An entity that management has made
// stays, unless the files have one with the same pattern now. One that management has
// removed stays removed, unless the files have changed it. Entities keep their numbers.
func (r *Rules) Load(c *config.Config) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old, numbers := r.entities, r.byMatch
	r.tree = new(address.Tree[forward.Treatment])
	r.entities, r.byName, r.byMatch = make(map[uint64]*addressEntity), make(map[string]uint64), make(map[address.Pattern]uint64)
	fallback := config.DefaultAddress()
	fallback.Distribution = c.Router.DefaultDistribution
	r.fallback = treatment(&fallback)
	add := func(e *addressEntity) {
		id, known := numbers[e.Match]
		if !known {
			r.next++
			id = r.next
		}
		r.insert(id, e)
	}
	for i := range c.Addresses {
		a := c.Addresses[i]
		if was, gone := r.removed[a.Match]; gone {
			if a.Pos = was.Pos; reflect.DeepEqual(a, was) {
				continue
			}
			delete(r.removed, a.Match)
		}
		add(&addressEntity{Address: c.Addresses[i]})
	}
	for _, e := range old {
		if _, taken := r.byMatch[e.Match]; e.managed && !taken {
			if _, taken := r.byName[e.Name]; taken {
				e.Name = ""
			}
			add(e)
		}
	}
}

func (r *Rules) insert(id uint64, e *addressEntity) {
	r.tree.Insert(e.Match, treatment(&e.Address))
	r.entities[id], r.byMatch[e.Match] = e, id
	if e.Name != "" {
		r.byName[e.Name] = id
	}
}

// Of returns how an address is treated. Names that only this router has, such
// as those of dynamic sources, are always balanced.
func (r *Rules) Of(a address.Address) forward.Treatment {
	found, _ := r.Explicit(a)
	return found
}

// Explicit also tells whether the configuration speaks of the address.
func (r *Rules) Explicit(a address.Address) (forward.Treatment, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	own := r.fallback
	own.Distribution = forward.Balanced
	switch {
	case a.Text == address.Management: // whatever the configuration says
		own.Distribution = forward.Closest
	case a.Text == qd.Lookup, a.Text == qd.Tracking, a.Text == qd.Heartbeat: // services for edge routers
	case a.Class == address.Mobile:
		found, ok := r.tree.Match(a.Text)
		if !ok {
			found = r.fallback
		}
		if a.Phase == address.PhaseFallback { // for the receivers of which the rest says nothing
			found.Fallback = false
			if found.Distribution == forward.Multicast {
				found.Distribution = forward.Balanced
			}
		}
		return found, ok
	}
	return own, false
}

// ConfigAddresses are the numbers of the entities, ascending.
func (r *Rules) ConfigAddresses() []uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	list := make([]uint64, 0, len(r.entities))
	for id := range r.entities {
		list = append(list, id)
	}
	slices.Sort(list)
	return list
}

// ConfigAddress returns the entity with this number.
func (r *Rules) ConfigAddress(id uint64) (config.Address, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	e := r.entities[id]
	if e == nil {
		return config.Address{}, false
	}
	return e.Address, true
}

// ConfigAddressNamed returns the number of the entity with this name.
func (r *Rules) ConfigAddressNamed(name string) (uint64, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	id, ok := r.byName[name]
	return id, ok
}

// CreateAddress makes an entity. It holds for addresses that come into use afterwards.
func (r *Rules) CreateAddress(a config.Address) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if id, taken := r.byMatch[a.Match]; taken {
		return 0, &management.Status{Code: 400, Text: "Already exists: " + described(id, &r.entities[id].Address)}
	}
	r.next++
	r.insert(r.next, &addressEntity{Address: a, managed: true})
	return r.next, nil
}

// described names an address entity.
func described(id uint64, a *config.Address) string {
	text := fmt.Sprintf("another address entity, with the identity %d", id)
	if a.Name != "" {
		text += " and the name '" + a.Name + "'"
	}
	if a.Prefix != "" {
		return text + ", has the prefix '" + a.Prefix + "'"
	}
	return text + ", has the pattern '" + a.Pattern + "'"
}

// DeleteAddress removes an entity.
func (r *Rules) DeleteAddress(id uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entities[id]
	if e == nil {
		return management.ErrNotFound
	}
	if !e.managed {
		r.removed[e.Match] = e.Address
	}
	r.tree.Remove(e.Match)
	delete(r.entities, id)
	delete(r.byMatch, e.Match)
	if r.byName[e.Name] == id {
		delete(r.byName, e.Name)
	}
	return nil
}

// treatment is what an address entity says.
func treatment(a *config.Address) forward.Treatment {
	d := map[config.Distribution]forward.Distribution{
		config.Balanced:    forward.Balanced,
		config.Closest:     forward.Closest,
		config.Multicast:   forward.Multicast,
		config.Unavailable: forward.Unavailable,
	}[a.Distribution]
	return forward.Treatment{
		Distribution:     d,
		Priority:         a.Priority,
		Ingress:          uint8(a.IngressPhase),
		Egress:           uint8(a.EgressPhase),
		Fallback:         a.Fallback,
		HighBytes:        a.WaitingHighBytes,
		LowBytes:         a.WaitingLowBytes,
		HighCount:        a.WaitingHighCount,
		LowCount:         a.WaitingLowCount,
		Redeliver:        a.Redeliver,
		UnsettledTimeout: int64(a.UnsettledTimeout),
		Patience:         int64(a.MulticastPatience),
		StallTimeout:     int64(a.StallTimeout),
	}
}
