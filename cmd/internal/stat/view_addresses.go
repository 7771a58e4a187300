package stat

import "slices"

var addresses = &View{
	Name: "addresses", Also: []string{"address", "addrs"}, About: "addresses in use, and their messages",
	typ:    "router.address",
	names:  []string{"key", "name"},
	topics: true,
	order:  []string{"address", "class"},
	few:    []string{"class", "address", "distribution", "senders", "local", "remote", "in", "out", "waiting", "state", "reason"},
	columns: slices.Concat(keyColumns("key"), []Column{
		of(text, "distribution", "distribution").rank(2).formerly("distrib"),
		made(count, "priority", priority, "priority").onlyWide().formerly("pri"),
		of(count, "senders", "senderCount").rank(3),
		of(count, "local", "subscriberCount"),
		of(count, "remote", "remoteCount"),
		of(count, "in", "deliveriesIngress").counting(),
		of(count, "out", "deliveriesEgress").counting(),
		of(count, "transit", "deliveriesTransit").rank(3).counting().formerly("thru"),
		of(count, "waiting", "waitingCount"),
		of(size, "held", "waitingBytes").rank(2),
		of(text, "state", "gate").marks(oneOf("full")).formerly("gate"),
		total(count, "dropped", "droppedNoDestination", "droppedExpired", "droppedSlow").rank(1).counting(),
		of(count, "unmatched", "unmatchedCount").onlyWide().counting(),
		of(count, "redelivered", "redelivered").rank(4).counting().formerly("again"),
		of(count, "full", "fullCount").rank(4),
		of(count, "granted", "creditGranted").rank(4),
		of(count, "from-routers", "waitingForOthers").rank(4).formerly("guests"),
		of(count, "rerouted", "takenBack").rank(5).counting().formerly("back"),
		of(count, "fallback", "deliveriesRedirectedToFallback").rank(5),
		of(count, "in-proc", "inProcess").onlyWide(),
		of(count, "to-proc", "deliveriesToContainer").onlyWide(),
		of(count, "from-proc", "deliveriesFromContainer").onlyWide(),
		of(size, "retained", "retainedBytes").onlyWide(),
		of(count, "no-dest", "droppedNoDestination").onlyWide(),
		of(count, "expired", "droppedExpired").onlyWide(),
		of(count, "slow", "droppedSlow").onlyWide(),
		of(text, "at", "remoteHostRouters").onlyWide(),
		of(text, "reason", "waitReason"),
	}),
}

// priority is one that was set.
func priority(r *Record) any {
	if n, ok := r.number("priority"); ok && n >= 0 {
		return n
	}
	return nil
}
