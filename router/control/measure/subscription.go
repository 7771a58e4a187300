package measure

import "sluice/router/address/subscription"

// A Subscription is a shared subscription, or one local receiver that has a
// filter or receives from a topic or wildcard.
type Subscription struct {
	ID        string // constant for the lifetime of the subscription
	Kind      string // address, wildcard or shared
	Key       string // of its address
	Address   string // or pattern
	Temporary bool   // the address is a reply address
	Share     string

	Filter          string
	NoLocal         bool
	SummaryWithheld bool

	Container  string
	Connection uint64 // 0 if it is shared

	Receivers, Waiting int
	Matched, Unmatched uint64
	Lost               uint64
}

// SubscriptionSource returns the source that a client would write, if key is that
// of the hidden address of a wildcard or shared subscription.
func SubscriptionSource(key string) (source string, ok bool) {
	spec, ok := subscription.ParseKey(key)
	if !ok {
		return "", false
	}
	if spec.Share != "" {
		source = "$share/" + spec.Share + "/"
	}
	return source + spec.Source(), true
}

// Subscribes reports whether the receivers at the address with this key subscribe to topic. If topic is a pattern, only a
// subscription to that same pattern counts.
func Subscribes(key, topic string) bool {
	spec, hidden := subscription.ParseKey(key)
	if !hidden {
		return key == "M0"+topic
	}
	return spec.Source() == topic || (!subscription.IsPattern(topic) && spec.Matches(topic))
}
