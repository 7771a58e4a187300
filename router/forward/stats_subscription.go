package forward

import "sluice/router/address/subscription"

// Subscription is like subscription.ParseKey of the address's key, but normally does not have to decode it.
func (a *Address) Subscription() (subscription.Spec, bool) {
	if s := a.subscriber(); s != nil {
		return s.spec, true
	}
	return subscription.ParseKey(a.Key)
}
