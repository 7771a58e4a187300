package measure

import (
	"time"

	"sluice/router/address/subscription"
)

// A Lifetime says for how long a named subscription outlives its workers, and whether publishers wait for it meanwhile.
type Lifetime string

// The lifetimes.
const (
	Shared   Lifetime = "shared"   // for keepSubscriptionSeconds; publishers do not wait
	Durable  Lifetime = "durable"  // for keepSubscriptionSeconds; publishers wait
	Declared Lifetime = "declared" // for as long as a configuration declares it
)

// A Subscription is a named (shared or durable) subscription, or one local receiver that has a
// filter or receives from a topic or wildcard.
type Subscription struct {
	ID        string // constant for the lifetime of the subscription
	Kind      string // address, wildcard, or shared for every named subscription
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

	// These fields are set only for a named subscription.
	Lifetime  Lifetime
	Exclusive bool // it has one worker at a time
	Closed    bool // it is durable and absent, but its last worker has closed its link, so no publisher waits for it
	Absent    bool // it has no worker that this router can reach
	Holds     bool // it is absent, and publishers at this router wait for it
	AbsentFor time.Duration
	EndsIn    time.Duration // 0 unless it is absent and its time is running
}

// SubscriptionSource returns the source that a client would write, if key is that
// of the hidden address of a wildcard or shared subscription.
func SubscriptionSource(key string) (source string, ok bool) {
	spec, ok := subscription.ParseKey(key)
	if !ok {
		return "", false
	}
	return spec.Public(), true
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
