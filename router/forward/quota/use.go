package quota

// A Use says how much an address of another router is needed here. An address that is needed less is evicted first.
type Use uint8

// The uses.
const (
	Unused     Use = iota // it is dormant, or not known yet
	Awake                 // it has receivers here, or may have had messages recently
	Pinned                // it cannot be dormant (a subscription, for example), and is never evicted
	HasSenders            // a link here sends to it
)
