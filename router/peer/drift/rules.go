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
	maxDifferences = 100     // per neighbour, of addresses and of other sections

	maxExtraSections = 4096 // of a neighbour, that this router lacks
)

// Default is the pattern of the addresses that match no other.
const Default = ""

// withheld is sent in place of rules that the peer does not get.
const withheld = "null"

// A Rule holds the settings of an address on which all routers must agree.
type Rule struct {
	Distribution string `json:"d"`
	Ingress      int    `json:"i,omitempty"`
	Egress       int    `json:"e,omitempty"`
	// Options lists the attributes of Monitor.OptionNames that differ from their default, as in "priority=1 redeliver=yes".
	Options string `json:"o,omitempty"`
	// StreamAll stands for wholeBytes: 0. It is not among the Options, because 0.9 sends and expects it here.
	StreamAll bool `json:"s,omitempty"`
	// GathersByDefault is always set in the Default rule. Without it, 0.9 would not compare StreamAll or the settings of subscriptions.
	GathersByDefault bool `json:"g,omitempty"`
}

// Options returns Rule.Options, given the value of each of the named attributes that differs from its default.
func Options(names []string, value func(attribute string) string) string {
	var list []string
	for _, name := range names {
		if v := value(name); v != "" {
			list = append(list, name+"="+v)
		}
	}
	return strings.Join(list, " ")
}

// attributes parses Options into a map. It ignores attributes that are not among names, which only later versions know.
func (r Rule) attributes(names []string) map[string]string {
	values := map[string]string{}
	for _, name := range names {
		_, rest, _ := strings.Cut(" "+r.Options, " "+name+"=")
		values[name], _, _ = strings.Cut(rest, " ")
	}
	if r.StreamAll {
		values["wholeBytes"] = "0"
	}
	return values
}

func (r Rule) withoutOptions() Rule {
	return Rule{Distribution: r.Distribution, Ingress: r.Ingress, Egress: r.Egress}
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
	tenant string // the prefix that this router adds to the addresses of the neighbour whose rules these are, or ""
}

func newSnapshot(text string) snapshot {
	sum := sha256.Sum256([]byte(text))
	return snapshot{digest: binary.BigEndian.Uint64(sum[:]), text: text}
}

func encode(rules map[string]Rule) snapshot {
	b, _ := json.Marshal(rules) // which sorts the keys, and cannot fail
	if len(b) > maxRulesBytes {
		return newSnapshot(withheld)
	}
	return newSnapshot(string(b))
}

func (s snapshot) sections() string {
	_, text, _ := strings.Cut(s.text, separator)
	return text
}

// A ruleSet is a decoded snapshot.
type ruleSet struct {
	rules  map[string]Rule
	tree   address.Tree[string] // the keys of rules
	excess string               // the pattern that exceeded maxNewTokens, at which decoding stopped

	optionNames []string // Monitor.OptionNames, in the set of this router
}

// decode returns nil if there are no usable rules. For a neighbour's snapshot, local is this router's
// rules: only the patterns that it lacks are limited, so that large sets compare as long as they are similar.
func (s snapshot) decode(local *ruleSet) *ruleSet {
	d := json.NewDecoder(strings.NewReader(s.text))
	if open, _ := d.Token(); open != json.Delim('{') {
		return nil
	}
	set := &ruleSet{rules: map[string]Rule{}}
	newTokens := 0
	for d.More() {
		key, err := d.Token()
		var rule Rule
		if err != nil || d.Decode(&rule) != nil || len(rule.Distribution) > maxName || len(rule.Options) > maxPattern {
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
		set.rules[text] = rule
		if err == nil {
			set.tree.Insert(p, text)
		}
	}
	if _, err := d.Token(); err != nil {
		return nil
	}
	return set
}

// A Difference is a setting about which two routers disagree.
type Difference struct {
	Key
	// Attribute is empty for the distribution and phases of an address, and for a section that one router lacks.
	// It may list several.
	Attribute     string
	Local, Remote string
	// Tenant is the prefix of the neighbour's tenant, if it has one. Name is then as the neighbour has to write it.
	Tenant string
}

func addressKey(pattern string) Key { return Key{Kind: Address, Name: pattern} }

// notCompared stands for the rule of a neighbour whose patterns exceed maxNewTokens.
var notCompared = Rule{Distribution: "one of too many extra rules to compare"}

// compare looks up examples of each pattern in both sets, so rules that are written differently but
// have the same effect are equal. When ctx is done, it returns what it has found so far.
func compare(ctx context.Context, local *ruleSet, neighbour snapshot, r relation) (list []Difference) {
	if local == nil {
		return nil
	}
	remote := neighbour.decode(local)
	if remote == nil {
		return nil
	}
	if remote.excess != "" {
		here, _ := local.tree.Match(neighbour.tenant + remote.excess)
		return []Difference{{Key: addressKey(remote.excess), Local: local.rules[here].String(), Remote: notCompared.String()}}
	}
	patterns := slices.AppendSeq(slices.Collect(maps.Keys(local.rules)), maps.Keys(remote.rules))
	slices.Sort(patterns)
	reported := map[[2]string]bool{}
	for _, pattern := range slices.Compact(patterns) {
		if ctx.Err() != nil || len(list) >= maxDifferences {
			break
		}
		for _, example := range examplesWithin(neighbour.tenant, pattern) {
			here, _ := local.tree.Match(neighbour.tenant + example)
			there, _ := remote.tree.Match(example)
			pair := [2]string{here, there}
			if example == "" || !slices.Contains(pair[:], pattern) || reported[pair] {
				continue
			}
			if pattern == Default && neighbour.tenant != "" && here != Default { // a section covers the whole tenant
				continue
			}
			name := pattern
			if pattern != there {
				name, _ = cutTenant(neighbour.tenant, pattern)
			}
			if found := local.compareRules(name, local.rules[here], remote.rules[there], r.sharesOptions(pattern, here, there)); found != nil {
				list = append(list, found...)
				reported[pair] = true
				break
			}
		}
	}
	return list
}

// sharesOptions reports whether Options are compared for a pattern, given the patterns that match here and at the
// neighbour. They are not compared for the default rule, or where only an edge router has a section.
func (r relation) sharesOptions(pattern, here, there string) bool {
	return pattern != Default && (r != toEdge || here != Default) && (r != toInterior || there != Default)
}

// compareRules returns the differences between two rules. It ignores the Options while the distribution or phases differ,
// which usually means a missing section.
func (s *ruleSet) compareRules(pattern string, local, remote Rule, options bool) []Difference {
	switch {
	case local.withoutOptions() != remote.withoutOptions():
		return []Difference{{Key: addressKey(pattern), Local: local.String(), Remote: remote.String()}}
	case options && local != remote:
		return compareAttributes(addressKey(pattern), local.attributes(s.optionNames), remote.attributes(s.optionNames))
	}
	return nil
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

// examplesWithin returns examples of a pattern as the edge router of a tenant would name them. The pattern may be that of either router.
func examplesWithin(tenant, pattern string) []string {
	list := examples(pattern)
	if tenant == "" {
		return list
	}
	for _, example := range examples(pattern) {
		if short, ok := cutTenant(tenant, example); ok {
			list = append(list, short)
		}
	}
	return list
}

// cutTenant removes the tokens that match a tenant's prefix from the beginning of a pattern. A leading "#" matches the prefix, and
// stays. If the pattern matches nothing in the tenant, cutTenant returns it unchanged, and false.
func cutTenant(tenant, pattern string) (string, bool) {
	rest := pattern
	for want := range strings.FieldsFuncSeq(tenant, func(c rune) bool { return c == '.' || c == '/' }) {
		token, after, _ := strings.Cut(rest, "/")
		if token == address.AnyTokens {
			break
		}
		if after == "" || (token != want && token != address.AnyToken) {
			return pattern, false
		}
		rest = after
	}
	return rest, true
}
