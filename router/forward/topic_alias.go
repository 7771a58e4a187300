package forward

// At an edge router whose login may not share subscriptions, a subscription with a client ID can have two names. The plain name is that
// of the site's own, private subscription. The same name with a mark is that of the interior router's (subscription.Namespace).
//
// A declaration has the plain name, because the edge router may start offline, but it means the interior router's subscription. So the
// marked name is an alias of the declared one. Only the declared subscription makes jobs, and its link tells the interior router
// whom they are for (wire.CapDeclared).

// updateAlias records whether the marked name of a named subscription is its alias. That lasts for as long as the subscription exists,
// even if its declaration is removed.
func (a lockedAddress) updateAlias(exists bool) {
	switch {
	case a.topic.uplinkHop == nil || a.subscriber().spec.ClientID() == "":
	case a.Declared:
		a.topic.aliased.Store(a.name(), nil)
	case !exists:
		a.topic.aliased.Delete(a.name())
	}
}

// HasAlias reports whether the marked form of this hidden address is its alias. It needs no lock.
func (t *Topics) HasAlias(name string) bool {
	_, has := t.aliased.Load(name)
	return has
}
