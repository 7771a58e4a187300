package live

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/router/control/measure"
)

// unsettledLimits reports the links that get no credit because receivers have left too many of their messages
// unsettled. It is called with looking held.
func (f *finding) unsettledLimits() {
	var list []*knownLink
	for _, k := range f.seen.active {
		// A link at its limit is normal while outcomes keep coming.
		if k.unsettledLimit > 0 && k.tally.Old > 0 && k.rate == 0 {
			list = append(list, k)
		}
	}
	slices.SortFunc(list, func(a, b *knownLink) int { return cmp.Compare(a.id, b.id) })
	for _, k := range list[:min(len(list), mostProblems)] {
		key, name, sender := fmt.Sprint("L", k.id), sourceOf(k.key()), told(k.conn.name())
		f.add(measure.Problem{
			Kind: measure.UnsettledLimit, Type: "connection", Entity: fmt.Sprint(k.conn.ID), Name: name, Key: key, Peers: []string{sender},
			Since: f.began(measure.UnsettledLimit, key, 0),
			Text: fmt.Sprintf("%s gets no credit for %q at router %s, because receivers have not settled %d of its messages, which is the limit of a link",
				sender, told(name), f.Router.ID, k.unsettledLimit),
			Advice:  "Have the receivers acknowledge in smaller batches, or raise or remove linkCapacity if the sender's listener or connector sets it. See the links",
			Command: "sluice stat links",
		})
	}
	if n := len(list) - mostProblems; n > 0 {
		f.others(measure.UnsettledLimit, n, f.began(measure.UnsettledLimit, "", 0),
			"other links at router "+f.Router.ID+" have reached their limit of unsettled messages", "sluice stat links")
	}
}
