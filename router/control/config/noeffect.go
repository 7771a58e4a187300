package config

// warnMeaningless warns of attributes of an address that its distribution makes
// meaningless.
func (b *builder) warnMeaningless(e *entity, d Distribution) {
	for _, name := range map[Distribution][]string{
		Unavailable: {"redeliver", "unsettledTimeoutSeconds", "multicastPatienceSeconds"},
		Multicast:   {"redeliver"},
		Topic:       {"redeliver"},
		Balanced:    {"multicastPatienceSeconds"},
		Closest:     {"multicastPatienceSeconds"},
	}[d] {
		if g := e.get(name); g != nil && !g.isDefault() {
			b.needless(g.pos, "%s has no effect with distribution: %s", name, d)
		}
	}
}
