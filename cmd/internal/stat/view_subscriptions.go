package stat

var subscriptions = &View{
	Name: "subscriptions", Also: []string{"subscription", "subs"}, About: "filters, wildcards and shared subscriptions, and what they match",
	typ:   "subscription",
	names: []string{"address", "share", "container", "filter"},
	order: []string{"addr", "share", "filter"},
	columns: []Column{
		of(text, "addr", "address").cut(16),
		of(text, "share", "share").cut(10),
		of(text, "container", "container").cut(12).rank(3),
		of(count, "local", "receiverCount").rank(2),
		of(count, "matched", "matchedCount").counting(),
		of(count, "unmatched", "unmatchedCount").counting(),
		of(count, "lost", "lostCount").counting(),
		of(count, "waiting", "waitingCount").rank(1),
		of(text, "kind", "kind").onlyWide(),
		of(text, "conn", "connectionId").onlyWide(),
		of(flagged, "no-local", "noLocal").rank(4),
		of(flagged, "withheld", "summaryWithheld").onlyWide(),
		of(text, "filter", "filter").cut(16),
	},
	empty:   saying("has no subscriptions"),
	unknown: "this router does not support subscriptions",
}
