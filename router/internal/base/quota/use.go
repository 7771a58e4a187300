package quota

// A Use says how much an address of another router is needed here. One that is needed less gives way first.
type Use uint8

// The uses.
const (
	Unused     Use = iota // it is dormant, or not known yet
	Awake                 // it has receivers here, or may have had messages of late
	Pinned                // it cannot be dormant, as a subscription, and never gives way
	HasSenders            // a link here sends to it
)
