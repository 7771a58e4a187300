package store

import (
	"fmt"
	"slices"
	"strings"
)

// counted maps the section types that can have many entities to their plurals. The log only counts their changes.
var counted = map[string]string{"address": "addresses", "autoLink": "autoLinks", "exchange": "exchanges", "binding": "bindings", "vhost": "vhosts"}

// Summary describes a transaction for the log. It lists the replaced and removed entities, dependents first, then the added
// entities, then the totals of the counted types, and then the notes.
func (tx *Tx) Summary() []string {
	changes := tx.Changes
	var stopped, added, totals []string
	for len(changes) > 0 {
		section := changes[0].Kind
		count := map[Op]int{}
		lines := []string(nil)
		for ; len(changes) > 0 && changes[0].Kind == section; changes = changes[1:] {
			switch c := changes[0]; {
			case section == "router", section == "log": // in the transaction's notes
			case section == "policy":
				totals = append(totals, "policy changed")
			case counted[section] != "":
				count[c.Op]++
			case c.Op == Added:
				added = append(added, fmt.Sprintf("%s %q added", section, c.Key))
			default:
				lines = append(lines, fmt.Sprintf("%s %q %s", section, c.Key, c.Op))
			}
		}
		stopped = append(lines, stopped...)
		lines = nil
		for i, op := range []Op{Added, Replaced, Removed} {
			if count[op] > 0 {
				lines = append(lines, fmt.Sprint(count[op], []string{" added", " changed", " removed"}[i]))
			}
		}
		if lines != nil {
			totals = append(totals, counted[section]+": "+strings.Join(lines, ", "))
		}
	}
	return slices.Concat(stopped, added, totals, tx.Notes)
}
