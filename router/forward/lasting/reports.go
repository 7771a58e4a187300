package lasting

// Reports holds what the router at the other end of one edge connection has said, so that it can be withdrawn when the connection
// ends. It has no lock.
type Reports struct {
	From Source
	// Hear applies a change to the subscription with this hidden address.
	Hear func(name string, from Source, old, now Status)

	said map[string]Status
}

// Set replaces the status of a subscription.
func (r *Reports) Set(name string, now Status) {
	old := r.said[name]
	switch {
	case now == old:
		return
	case now == 0:
		delete(r.said, name)
	case r.said == nil:
		r.said = map[string]Status{name: now}
	default:
		r.said[name] = now
	}
	r.Hear(name, r.From, old, now)
}

// Has reports whether the other router says anything about a subscription.
func (r *Reports) Has(name string) bool { return r.said[name] != 0 }

// Len returns the number of subscriptions about which the other router says anything.
func (r *Reports) Len() int { return len(r.said) }

// Withdraw takes back all that the other router has said.
func (r *Reports) Withdraw() {
	for name := range r.said {
		r.Set(name, 0)
	}
}
