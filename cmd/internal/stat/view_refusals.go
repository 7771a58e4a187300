package stat

var refusals = &View{
	Name: "refusals", Also: []string{"refusal"},
	About: "connections, logins, links, messages and sites that were refused lately, and why",
	typ:   "refusal",
	names: []string{"kind", "user", "host", "container", "vhost", "address", "rule"},
	order: []string{"count"},
	columns: []Column{
		of(text, "kind", "kind"),
		of(text, "user", "user").displays(orOthers("user")).cut(10),
		of(text, "host", "host").displays(orOthers("host")).cut(15).rank(1),
		of(text, "address", "address").displays(orOthers("address")).cut(16),
		of(count, "count", "count"),
		of(moment, "last", "last").rank(2),
		of(text, "rule", "rule").wrap(16),
		of(text, "reason", "reason").wrap(20),
		of(moment, "since", "since").onlyWide(),
		of(text, "container", "container").onlyWide(),
		of(text, "vhost", "vhost").onlyWide(),
		of(flagged, "others", "others").onlyWide(),
	},
	empty:   saying("has refused nothing in the last ten minutes"),
	none:    "no router has refused anything in the last ten minutes",
	unknown: "this router keeps no record of refusals; use \"sluice stat log refused\"",
}

// orOthers returns a display function for an attribute. It shows "(others)" if the attribute is empty in a row that sums up
// refusals, because that row does not distinguish them by this attribute.
func orOthers(attribute string) func(*Record) any {
	return func(r *Record) any {
		if r.text(attribute) == "" && r.yes("others") {
			return "(others)"
		}
		return words(r.get(attribute))
	}
}
