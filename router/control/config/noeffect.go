package config

// meaningless lists the attributes of an address that each distribution ignores.
var meaningless = map[Distribution][]string{
	Unavailable: {"redeliver", "unsettledTimeoutSeconds", "multicastPatienceSeconds", "withoutReceiver", "keepSubscriptionSeconds", "ttlSeconds"},
	Multicast:   {"redeliver", "keepSubscriptionSeconds"},
	Topic:       {"redeliver", "withoutReceiver"},
	Balanced:    {"multicastPatienceSeconds", "keepSubscriptionSeconds"},
	Closest:     {"multicastPatienceSeconds", "keepSubscriptionSeconds"},
}

// warnMeaningless warns of attributes of an address that its distribution makes
// meaningless.
func (b *builder) warnMeaningless(e *entity, d Distribution) {
	for _, name := range meaningless[d] {
		if g := e.get(name); g != nil && !g.isDefault() {
			b.needless(g.pos, "%s has no effect with distribution: %s", name, d)
		}
	}
}
