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
	formatEdge     format = iota // the address rules and link routes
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
