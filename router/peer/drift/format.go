package drift

import (
	"encoding/json"
	"slices"
)

// A relation says how a neighbour is related to this router.
type relation int

const (
	betweenInteriors relation = iota
	toEdge                    // this router is the interior one
	toInterior                // this router is the edge router
)

// A format is a selection of the settings. Both ends of a connection use the same.
type format int

const (
	formatRules    format = iota // distributions and phases, which is all that earlier versions know
	formatEdge                   // also the Options of rules, and link routes
	formatInterior               // also the policy and vhosts
	formats
)

func (r relation) format() format {
	if r == betweenInteriors {
		return formatInterior
	}
	return formatEdge
}

// separator separates the rules from the sections. The JSON that this package writes contains no newline.
const separator = "\n"

func (f format) encode(rules map[string]Rule, sections []Section) snapshot {
	if f == formatRules {
		plain := make(map[string]Rule, len(rules))
		for pattern, r := range rules {
			plain[pattern] = r.withoutOptions()
		}
		return encode(plain)
	}
	selected := []Section{}
	for _, s := range sections {
		if f == formatInterior || s.Kind == LinkRoute {
			selected = append(selected, s)
		}
	}
	slices.SortFunc(selected, func(a, b Section) int { return compareKeys(a.Key, b.Key) })
	text, _ := json.Marshal(slices.CompactFunc(selected, func(a, b Section) bool { return a.Key == b.Key })) // cannot fail
	first := encode(rules).text
	if len(first)+len(text) > maxRulesBytes {
		text = []byte(withheld)
	}
	return newSnapshot(first + separator + string(text))
}
