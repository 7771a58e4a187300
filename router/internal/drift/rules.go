package drift

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/router/address"
)

const (
	maxRulesBytes  = 2 << 20 // of encoded rules; larger sets are not compared
	maxPattern     = 1 << 10 // bytes of a pattern that is compared
	maxNewTokens   = 1 << 15 // in a neighbour's patterns that this router lacks; each costs about 300 bytes
	maxName        = 64      // bytes of a distribution, which every difference may repeat
	maxDifferences = 100     // per neighbour
)

// Default is the pattern of the addresses that match no other.
const Default = ""

// withheld is sent in place of rules that the peer does not get.
const withheld = "null"

// A Rule is what all routers must agree on for an address.
type Rule struct {
	Distribution string `json:"d"`
	Ingress      int    `json:"i,omitempty"`
	Egress       int    `json:"e,omitempty"`
}

func (r Rule) String() string {
	switch {
	case r.Ingress == 0 && r.Egress == 0:
		return r.Distribution
	case r.Ingress == 0 && r.Egress == 1:
		return "a " + r.Distribution + " waypoint"
	}
	return fmt.Sprintf("%s with ingressPhase %d and egressPhase %d", r.Distribution, r.Ingress, r.Egress)
}

// A snapshot is an encoded set of rules. Its text is empty if only the digest is known.
type snapshot struct {
	digest uint64
	text   string
}

func newSnapshot(text string) snapshot {
	sum := sha256.Sum256([]byte(text))
	return snapshot{binary.BigEndian.Uint64(sum[:]), text}
}

func encode(rules map[string]Rule) snapshot {
	b, _ := json.Marshal(rules) // which sorts the keys, and cannot fail
	if len(b) > maxRulesBytes {
		return newSnapshot(withheld)
	}
	return newSnapshot(string(b))
}

// A ruleSet is a decoded snapshot.
type ruleSet struct {
	rules  map[string]Rule
	tree   address.Tree[string] // the keys of rules
	excess string               // the pattern that exceeded maxNewTokens, at which decoding stopped
}

// decode returns nil if there are no usable rules. For a neighbour's snapshot, local is this router's
// rules: only the patterns that it lacks are limited, so that large sets compare as long as they are similar.
func (s snapshot) decode(local *ruleSet) *ruleSet {
	d := json.NewDecoder(strings.NewReader(s.text))
	if open, _ := d.Token(); open != json.Delim('{') {
		return nil
	}
	set, newTokens := &ruleSet{rules: map[string]Rule{}}, 0
	for d.More() {
		key, err := d.Token()
		var rule Rule
		if err != nil || d.Decode(&rule) != nil || len(rule.Distribution) > maxName {
			return nil
		}
		text, _ := key.(string)
		if len(text) > maxPattern {
			continue
		}
		p, err := address.ParsePattern(text)
		if err != nil && text != Default {
			continue
		}
		if local != nil && text != Default {
			if _, shared := local.rules[text]; !shared {
				newTokens += 1 + strings.Count(p.String(), "/")
			}
		}
		if newTokens > maxNewTokens {
			return &ruleSet{excess: text}
		}
		if set.rules[text] = rule; err == nil {
			set.tree.Insert(p, text)
		}
	}
	if _, err := d.Token(); err != nil {
		return nil
	}
	return set
}

// A Difference is a pattern whose addresses two routers treat differently.
type Difference struct {
	Pattern       string
	Local, Remote Rule
}

// notCompared stands for the rule of a neighbour whose patterns exceed maxNewTokens.
var notCompared = Rule{Distribution: "one of too many extra rules to compare"}

// compare looks up examples of each pattern in both sets, so rules that are written differently but
// have the same effect are equal. When ctx is done, it returns what it has found so far.
func compare(ctx context.Context, local *ruleSet, neighbour snapshot) (list []Difference) {
	if local == nil {
		return nil
	}
	remote := neighbour.decode(local)
	if remote == nil {
		return nil
	}
	if remote.excess != "" {
		here, _ := local.tree.Match(remote.excess)
		return []Difference{{remote.excess, local.rules[here], notCompared}}
	}
	patterns := slices.AppendSeq(slices.Collect(maps.Keys(local.rules)), maps.Keys(remote.rules))
	slices.Sort(patterns)
	reported := map[[2]string]bool{}
	for _, pattern := range slices.Compact(patterns) {
		if ctx.Err() != nil || len(list) == maxDifferences {
			break
		}
		for _, example := range examples(pattern) {
			here, _ := local.tree.Match(example)
			there, _ := remote.tree.Match(example)
			pair := [2]string{here, there}
			if example != "" && slices.Contains(pair[:], pattern) && !reported[pair] && local.rules[here] != remote.rules[there] {
				list, reported[pair] = append(list, Difference{pattern, local.rules[here], remote.rules[there]}), true
				break
			}
		}
	}
	return list
}

// examples returns addresses that match a pattern, with various numbers of tokens for "#". The token
// "*" stands for any, since only a wildcard matches it.
func examples(pattern string) (list []string) {
	if pattern == Default {
		pattern = address.AnyTokens
	}
	for _, n := range []int{0, 1, 2, 8} {
		var tokens []string
		for token := range strings.SplitSeq(pattern, "/") {
			if token == address.AnyTokens {
				tokens = append(tokens, slices.Repeat([]string{address.AnyToken}, n)...)
			} else {
				tokens = append(tokens, token)
			}
		}
		list = append(list, strings.Join(tokens, "/"))
	}
	return slices.Compact(list)
}
