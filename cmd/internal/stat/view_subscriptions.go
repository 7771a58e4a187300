package stat

import "cmp"

var subscriptions = &View{
	Name: "subscriptions", Also: []string{"subscription", "subs"}, About: "filters, wildcards and named subscriptions, and what they match",
	typ:   "subscription",
	names: []string{"address", "share", "container", "filter"},
	extra: []string{"key", "holdsPublishers"}, topics: true,
	order: []string{"address", "share", "filter"},
	columns: []Column{
		of(text, "address", "address").cut(16).formerly("addr"),
		of(text, "share", "share").cut(8),
		of(text, "container", "container").cut(12),
		of(count, "local", "receiverCount").rank(2),
		of(count, "matched", "matchedCount").counting(),
		of(count, "unmatched", "unmatchedCount").rank(1).counting(),
		of(count, "lost", "lostCount").counting(),
		of(count, "waiting", "waitingCount"),
		made(text, "kind", func(r *Record) any { return words(r.get("kind")) }, "kind").displays(subscriptionKind).rank(3).
			meaning("address or wildcard for one receiver. shared, durable, exclusive, closed or declared for a subscription that has a name."),
		of(text, "conn", "connectionId").onlyWide(),
		of(flagged, "no-local", "noLocal").rank(4),
		of(flagged, "withheld", "summaryWithheld").onlyWide(),
		of(text, "filter", "filter").wrap(12),
		of(age, "absent", "absentSeconds").marks(some),
		of(age, "ends-in", "endsInSeconds"),
		of(text, "lifetime", "lifetime").onlyWide(),
		of(flagged, "exclusive", "exclusive").onlyWide(),
		of(flagged, "closed", "closed").onlyWide(),
	},
	empty:   saying("has no subscriptions"),
	none:    "no router has subscriptions",
	unknown: "this router does not support subscriptions",
}

// subscriptionKind tells the named subscriptions apart, all of which have the kind "shared" in JSON and CSV.
func subscriptionKind(r *Record) any {
	switch {
	case r.get("closed") == true:
		return "closed"
	case r.get("exclusive") == true && r.text("lifetime") == "durable":
		return "exclusive"
	}
	return words(cmp.Or(r.text("lifetime"), r.text("kind")))
}
