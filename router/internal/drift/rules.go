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
	rules map[string]Rule
	tree  address.Tree[string] // the keys of rules
}

// decode returns nil if there are no usable rules.
func (s snapshot) decode() *ruleSet {
	set := new(ruleSet)
	if json.Unmarshal([]byte(s.text), &set.rules) != nil || set.rules == nil {
		return nil
	}
	maps.DeleteFunc(set.rules, func(pattern string, _ Rule) bool { return len(pattern) > maxPattern })
	for text, rule := range set.rules {
		if len(rule.Distribution) > maxName {
			return nil
		}
		if p, err := address.ParsePattern(text); err == nil {
			set.tree.Insert(p, text)
		}
	}
	return set
}

// A Difference is a pattern whose addresses two routers treat differently.
type Difference struct {
	Pattern       string
	Local, Remote Rule
}

// compare looks up examples of each pattern in both sets, so rules that are written differently but
// have the same effect are equal. When ctx is done, it returns what it has found so far.
func compare(ctx context.Context, local, remote *ruleSet) (list []Difference) {
	if local == nil || remote == nil {
		return nil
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
