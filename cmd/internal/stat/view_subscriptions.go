package stat

var subscriptions = &View{
	Name: "subscriptions", Also: []string{"subscription", "subs"}, About: "filters, wildcards and shared subscriptions, and what they match",
	typ:   "subscription",
	names: []string{"address", "share", "container", "filter"},
	extra: []string{"key"}, topics: true,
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
		of(text, "kind", "kind").onlyWide(),
		of(text, "conn", "connectionId").onlyWide(),
		of(flagged, "no-local", "noLocal").rank(4),
		of(flagged, "withheld", "summaryWithheld").onlyWide(),
		of(text, "filter", "filter").wrap(12),
	},
	empty:   saying("has no subscriptions"),
	none:    "no router has subscriptions",
	unknown: "this router does not support subscriptions",
}
