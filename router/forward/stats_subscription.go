package forward

import (
	"strings"

	"sluice/router/address/subscription"
)

// Subscription is like subscription.ParseKey of the address's key, but normally does not have to decode it.
func (a *Address) Subscription() (subscription.Spec, bool) {
	if !strings.HasPrefix(a.Key, "M0"+subscription.Prefix) {
		return subscription.Spec{}, false
	}
	if s := a.subscriber(); s != nil {
		return s.spec, true
	}
	return subscription.ParseKey(a.Key)
}
